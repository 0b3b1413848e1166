// Runs pg_upgrade, and reports why it has failed.
import { readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { Layout } from '@koi/lib/services/major-upgrade';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { restoreErrorsIn } from '../core/upgrade-messages.ts';
import { toolVariables } from '../server/server-variables.ts';
import {
  NO_TIMEOUTS_ENVIRONMENT,
  PRIVATE_PORT,
  privateSettings,
  privateSocketDirectory,
} from './private-server.ts';
import type { UpgradedHost } from './upgraded-host.ts';

const LINES_MAX = 12;

/**
 * A harmless error: pg_upgrade learns that the old server runs by starting another one, which fails on its lock file.
 */
const EXPECTED = /"postmaster\.pid" already exists/;

async function optionsOf(host: UpgradedHost, layout: Layout): Promise<string> {
  const settings = await privateSettings(host, layout);
  return [...settings].map(([name, value]) => `-c ${name}=${value}`).join(' ');
}

/**
 * Returns the relevant lines of pg_upgrade's output files. Only these name the objects that it refuses and the errors
 * of its servers, and koi removes them next.
 */
function findingsIn(data: string): readonly string[] {
  const directory = join(data, 'pg_upgrade_output.d');
  if (namesIn(directory).length === 0) return [];
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    if (!/\.(txt|log)$/.test(name)) return [];
    const text = textOf(join(directory, name)) ?? '';
    const told = name.endsWith('.txt')
      ? text.split('\n').filter(Boolean)
      : restoreErrorsIn(text).filter((one) => !EXPECTED.test(one));
    return told.slice(0, LINES_MAX);
  });
}

/**
 * Runs `pg_upgrade --link`, and rejects with its findings if it fails. The mode `check` works next to the running
 * server, and changes nothing.
 */
export async function runPgUpgrade(host: UpgradedHost, mode: 'check' | 'convert'): Promise<void> {
  const { old, next, settings } = host;
  const words = [
    ...(mode === 'check' ? ['--check', `--old-port=${settings.port}`] : ['--no-sync']),
    ...['--link', `--jobs=${availableParallelism()}`, '--username=postgres'],
    ...[`--old-bindir=${old.bin}`, `--old-datadir=${old.data}`],
    ...[`--new-bindir=${next.bin}`, `--new-datadir=${next.data}`],
    `--new-port=${settings.port === PRIVATE_PORT ? PRIVATE_PORT + 1 : PRIVATE_PORT}`,
    `--old-options=${await optionsOf(host, old)}`,
    `--new-options=${await optionsOf(host, next)}`,
    // Without this option, it finds the socket of a running server by itself.
    ...(mode === 'check' ? [] : [`--socketdir=${privateSocketDirectory(host)}`]),
  ];
  const { succeeded, out, errors } = await runProgram(join(next.bin, 'pg_upgrade'), words, {
    directory: privateSocketDirectory(host),
    environment: { ...toolVariables({ run: host.run, places: next }), ...NO_TIMEOUTS_ENVIRONMENT },
  });
  if (succeeded) return;
  const said = `${out}\n${errors}`.split('\n').filter((line) => !/^(|-+|.*\sok\s*)$/.test(line));
  const lines = [...said.slice(-LINES_MAX), ...findingsIn(next.data)];
  const why = lines.map((one) => one.trim()).join('\n');
  throw new Error(`pg_upgrade failed:\n${why}`);
}
