// The servers that run during a conversion. They have this host's configuration, since extensions may need it, but no
// client can reach them, and they neither archive nor wait for a standby.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Layout } from '@koi/lib/services/major-upgrade';
import { replaceText } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { fatalMessagesIn } from '../core/harmless-text.ts';
import { FIXED, type ServerSettings } from '../core/server-settings.ts';
import type { LocalAddress } from '../server/local-session.ts';
import { postmasterOf } from '../server/postmaster.ts';
import { untranslatedVariables } from '../server/server-variables.ts';
import { argumentsOf } from '../steps/start-server.ts';
import { controlOf, STANDALONE_TASK, shutDown, type UpgradedHost } from './upgraded-host.ts';

/** The port of the private servers. It only names their socket, in a directory that only postgres can enter. */
export const PRIVATE_PORT = 50_432;

const START_MAX: Duration = 120_000;

/**
 * The environment for PostgreSQL's client programs, so that no default of a role or a database can end or refuse their
 * statements.
 */
export const NO_TIMEOUTS_ENVIRONMENT = {
  PGOPTIONS:
    '-c statement_timeout=0 -c lock_timeout=0 -c idle_session_timeout=0 -c default_transaction_read_only=off',
};

/**
 * Returns the directory for the sockets of the upgrade's temporary servers, and creates it if needed. Only postgres can
 * enter it.
 */
export function privateSocketDirectory({ run }: UpgradedHost): string {
  const directory = run.pathOf('upgrade');
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return directory;
}

/**
 * Returns the command-line settings for a temporary server of the upgrade, on the old or the new data, and writes its
 * pg_hba.conf. Standbys may replay what these servers write, so the settings that concern the WAL stay as they were.
 */
export async function privateSettings(host: UpgradedHost, layout: Layout): Promise<ServerSettings> {
  const rules = join(privateSocketDirectory(host), 'pg_hba.conf');
  replaceText(rules, 'local all postgres peer\n');
  const running = host.run.commandLine;
  const level = running.get('wal_level');
  return new Map([
    ['config_file', join(layout.configuration, 'postgresql.conf')],
    ['data_directory', layout.data],
    ['hba_file', rules],
    ['external_pid_file', join(privateSocketDirectory(host), 'pid')],
    ...FIXED,
    ...host.run.hostSettings,
    ...(level === undefined ? [] : [['wal_level', level] as const]),
    // The old data keep the WAL that the archive or a standby still lacks.
    ...(layout === host.old
      ? ([
          ...(await controlOf(host.old)).least,
          ['archive_command', ''],
          ['archive_library', ''],
          ['wal_keep_size', '1TB'],
        ] as const)
      : ([
          ['archive_mode', 'off'],
          // An extension's worker could write to the tables that the old data share.
          ['max_worker_processes', '0'],
        ] as const)),
    ['synchronous_standby_names', ''],
    ['logging_collector', 'off'],
    ['log_destination', 'stderr'],
    // The statements of a restore have passwords.
    ['log_statement', 'none'],
    ['log_min_error_statement', 'panic'],
    ['log_min_duration_statement', '-1'],
    ['lc_messages', 'C'],
    // A trial runs next to the real server.
    ['shared_buffers', '128MB'],
    ['huge_pages', 'off'],
  ]);
}

/**
 * Starts a temporary server on the new data, calls `work` with its private socket's address, stops it, and resolves
 * with the result of `work`. The server runs in pg_upgrade's mode, without background work.
 */
export async function withPrivateServer<Value>(
  host: UpgradedHost,
  work: (address: LocalAddress) => Promise<Value>,
): Promise<Value> {
  const { next } = host;
  const address = {
    sockets: privateSocketDirectory(host),
    port: PRIVATE_PORT,
    version: next.version,
  };
  const settings = new Map([
    ...(await privateSettings(host, next)),
    ['listen_addresses', ''],
    ['unix_socket_directories', address.sockets],
    ['port', `${PRIVATE_PORT}`],
    // koi syncs the whole file system afterwards.
    ['fsync', 'off'],
  ]);
  let hasEnded = false;
  const words = ['-b', ...argumentsOf(next.data, settings)];
  const environment = untranslatedVariables({ run: host.run, places: next });
  const running = runProgram(join(next.bin, 'postgres'), words, { environment }).finally(() => {
    hasEnded = true;
  });
  const isReady = () => postmasterOf(next.data)?.status === 'ready';
  await becomesTrue(() => hasEnded || isReady(), {
    limit: START_MAX,
    signal: STANDALONE_TASK.signal,
  });
  if (!isReady()) {
    await shutDown(next);
    const lines = fatalMessagesIn((await running).errors).join('; ');
    const remedy = `Install whatever is missing for version ${next.version}, or correct the current configuration`;
    throw new Error(`PostgreSQL ${next.version} failed to start: ${lines}\n${remedy}`);
  }
  try {
    return await work(address);
  } finally {
    await shutDown(next);
  }
}
