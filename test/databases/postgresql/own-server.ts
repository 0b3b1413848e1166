// Creates servers as an administrator has them before koi is installed.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { BIN, VERSION } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';

/** Creates an empty database without data checksums on a host, and starts its server. */
export function makeServer(trial: PostgresTrial, host: Host): void {
  const options = ['-N', '-A', 'peer', ...(Number(VERSION) >= 18 ? ['--no-data-checksums'] : [])];
  run(trial, host, 'initdb', ...options, join(trial.files.folder, host, 'data'));
  beginServer(trial, host);
}

/** Makes a host's server a standby of another one by hand, with a replication slot, and starts it. */
export function copyServer(trial: PostgresTrial, from: Host, to: Host): void {
  const source = `host=${trial.network.addressOf(from)} user=copier`;
  const options = ['-R', '-C', '-S', to, '-c', 'fast', '-d', source];
  run(trial, to, 'pg_basebackup', ...options, '-D', join(trial.files.folder, to, 'data'));
  beginServer(trial, to);
}

/** Starts a server with the data of a host. */
export function beginServer(trial: PostgresTrial, host: Host): void {
  const place = join(trial.files.folder, host);
  const settings = {
    config_file: `${place}/configuration/postgresql.conf`,
    hba_file: `${place}/configuration/pg_hba.conf`,
    ident_file: '',
  };
  const options = Object.entries(settings).map(([name, value]) => `-c ${name}=${value}`);
  const words = [`-k ${place}/sockets`, ...options].join(' ');
  run(
    trial,
    host,
    'pg_ctl',
    '-w',
    '-D',
    `${place}/data`,
    '-l',
    `${place}/log`,
    '-o',
    words,
    'start',
  );
}

/** Runs one of PostgreSQL's programs on a host, as postgres. */
export function run(
  trial: PostgresTrial,
  host: Host,
  program: string,
  ...parameters: string[]
): void {
  const [command = '', ...words] = [
    ...trial.network.enter(host),
    'runuser',
    '-u',
    'postgres',
    '--',
    `${BIN}/${program}`,
    ...parameters,
  ];
  const { status } = spawnSync(command, words, { cwd: '/', stdio: 'ignore' });
  if (status !== 0) throw new Error(`failed on ${host}: ${program} ${parameters.join(' ')}`);
}
