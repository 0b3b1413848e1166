// Does the steps of a drill with PostgreSQL's own programs, as an administrator would.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Duration } from '@koi/lib/base/time';
import { BIN } from '../../postgresql/postgres-files.ts';
import type { DrillStep } from '../plan/drill.ts';
import type { TakeoverSite } from './takeover-site.ts';

const PROGRAM_MAX: Duration = 120_000;

const AS_POSTGRES = ['setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups', '--'];

/** More WAL than the application writes during a drill, so the drilled server seems to be ahead. */
const TRIAL_ROWS = "insert into job select repeat('x', 850) from generate_series(1, 1000)";

function empty(directory: string, except?: string): void {
  for (const name of readdirSync(directory))
    if (name !== except) rmSync(join(directory, name), { recursive: true });
}

/** Call it while the server runs: a start by hand repeats the options of that start. */
export function stepsOn(
  site: TakeoverSite,
  host: string,
  primary: string,
): Readonly<Record<DrillStep, () => unknown>> {
  const [data, backup] = [site.pathOf(host, 'data'), site.pathOf(host, 'backup')];
  const signal = join(data, 'standby.signal');
  const options = readFileSync(join(data, 'postmaster.opts'), 'utf8').replace(/^\S+/, '').trim();
  const passfile = site.pathOf('passfile');
  const source = `host=${site.network.addressOf(primary)} user=koi dbname=postgres passfile=${passfile}`;
  const run = (...words: readonly string[]) => {
    const [program = '', ...parameters] = [...site.network.enter(host), ...AS_POSTGRES, ...words];
    return promisify(execFile)(program, parameters, { cwd: '/', timeout: PROGRAM_MAX });
  };
  const control = (...words: readonly string[]) => run(`${BIN}/pg_ctl`, '-D', data, ...words);
  const write = (on: string, rows: string) => site.ask(on, 'set synchronous_commit = local', rows);
  return {
    'back-up': () => run(`${BIN}/pg_basebackup`, '-d', source, '-D', backup, '-c', 'fast'),
    promote: () => control('promote'),
    write: () => write(host, TRIAL_ROWS),
    stop: () => control('stop'),
    crash: () => control('stop', '-m', 'immediate'),
    start: () => control('start', '-l', site.pathOf(host, 'log'), '-o', options),
    async rewind() {
      await run(`${BIN}/pg_rewind`, '-D', data, '--source-server', source);
      // The rewound server is consistent only after the primary's next record, and the application may be waiting.
      await write(primary, "insert into job values ('meanwhile')");
    },
    'empty-wal': () => empty(join(data, 'pg_wal')),
    async restore() {
      // pg_wal is a link to another disk.
      empty(data, 'pg_wal');
      const names = readdirSync(backup).filter((name) => name !== 'pg_wal');
      await run('cp', '-a', ...names.map((name) => join(backup, name)), data);
      await run('cp', '-a', `${backup}/pg_wal/.`, `${data}/pg_wal/`);
    },
    'add-signal': () => run('touch', signal),
    'remove-signal': () => rmSync(signal),
  };
}
