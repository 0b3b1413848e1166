// Lets PostgreSQL judge a configuration. `postgres -C` reads neither pg_hba.conf nor libraries and certificates. So a
// server starts with a data directory that has only pg_control: it loads everything, and then ends by itself.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Duration } from '@koi/lib/base/time';
import type { Stage } from '../configuration/configured-server.ts';
import { lastValue } from '../configuration/core/configuration-tree.ts';
import { textOf } from '../io/owned-files.ts';
import { outputOf, runProgram } from '../io/programs.ts';
import { isOn } from './core/configuration-facts.ts';
import { FIXED, type ServerSettings } from './core/server-settings.ts';
import { trialMistakesIn } from './core/trial-verdict.ts';
import type { Places } from './server/places.ts';
import { untranslatedVariables } from './server/server-variables.ts';
import { argumentsOf } from './steps/start-server.ts';

const TRIAL_MAX: Duration = 60_000;

const MEGABYTE = 1024 * 1024;

const DIRECTORIES = [
  'global',
  'pg_wal/archive_status',
  'pg_wal/summaries',
  'pg_notify',
  'pg_dynshmem',
];

/** The server resolves these from its data directory. */
const TLS_FILES = {
  ssl_cert_file: 'server.crt',
  ssl_key_file: 'server.key',
  ssl_ca_file: '',
  ssl_crl_file: '',
  ssl_crl_dir: '',
  ssl_dh_params_file: '',
};

export interface TrialPlaces extends Places {
  /** The path of pg_ident.conf. */
  readonly mappings: string;
}

/** Creates the trial's data directory, with a valid pg_control but no WAL. */
async function makeData({ bin, version }: Places, data: string): Promise<void> {
  for (const name of DIRECTORIES) mkdirSync(join(data, name), { recursive: true, mode: 0o700 });
  writeFileSync(join(data, 'PG_VERSION'), `${version}\n`);
  writeFileSync(join(data, 'global/pg_control'), '');
  await outputOf(join(bin, 'pg_resetwal'), ['--force', '--wal-segsize=1', data]);
  rmSync(join(data, 'pg_wal'), { recursive: true });
}

function trialSettings(places: TrialPlaces, stage: Stage): ServerSettings {
  const { directory, tree, isNew, lacksFiles } = stage;
  const files = Object.entries(TLS_FILES).map(([name, usual]) => {
    const path = lastValue(tree, name) ?? usual;
    return [name, path && resolve(places.data, path)] as const;
  });
  const comesWithData = isNew && lastValue(tree, 'ssl_cert_file') === undefined;
  return new Map([
    ['config_file', join(directory, places.configuration, 'postgresql.conf')],
    ['data_directory', join(directory, places.data)],
    ['hba_file', join(directory, places.rules)],
    ['ident_file', join(directory, places.mappings)],
    ['external_pid_file', join(directory, 'pid')],
    ['unix_socket_directories', directory],
    ['listen_addresses', ''],
    ...FIXED,
    ...files,
    ...(lacksFiles || comesWithData ? [['ssl', 'off'] as const] : []),
    // As at each start under koi.
    ...(lastValue(tree, 'wal_level') === 'minimal' ? [['wal_level', 'replica'] as const] : []),
    ['logging_collector', 'off'],
    ['log_destination', 'stderr'],
    ['log_line_prefix', ''],
    ['log_min_messages', 'warning'],
    ['log_error_verbosity', 'default'],
    ['lc_messages', 'C'],
  ]);
}

type Start = (first: readonly string[], more?: ServerSettings) => ReturnType<typeof runProgram>;

/**
 * Returns a message if the configuration needs more memory or huge pages than this host has. The trial start cannot
 * show that: it runs next to the real server, and so with little memory.
 */
async function memoryFaults(start: Start, { tree }: Stage): Promise<readonly string[]> {
  const ask = async (name: string) => Number((await start(['-C', name])).out);
  const [needed, present] = [(await ask('shared_memory_size')) * MEGABYTE, totalmem()];
  const remedy = (name: string) => `set ${name} on this host, and add it to the "differs" setting`;
  if (needed > present)
    return [
      `the server needs ${formatBytes(needed)} of memory, but this host has only ${formatBytes(present)}: ` +
        remedy('shared_buffers'),
    ];
  if (!isOn(lastValue(tree, 'huge_pages'))) return [];
  const pages = await ask('shared_memory_size_in_huge_pages');
  const reserved = Number(
    /^HugePages_Total: *(\d+)/m.exec(textOf('/proc/meminfo') ?? '')?.[1] ?? 0,
  );
  if (pages <= reserved) return [];
  const fault = `the server needs ${pages} huge pages, but this host has ${reserved}`;
  return [`${fault}: raise the sysctl vm.nr_hugepages, or ${remedy('huge_pages')}`];
}

/**
 * Starts a throwaway server with the staged configuration files. Returns messages about what PostgreSQL refuses, or
 * about too little memory. An empty list means that the configuration is accepted.
 */
export async function tryConfiguration(
  places: TrialPlaces,
  stage: Stage,
): Promise<readonly string[]> {
  const data = join(stage.directory, places.data);
  await makeData(places, data);
  const settings = trialSettings(places, stage);
  const start: Start = (first, more = new Map()) =>
    runProgram(
      join(places.bin, 'postgres'),
      [...first, ...argumentsOf(data, new Map([...settings, ...more]))],
      { limit: TRIAL_MAX, environment: untranslatedVariables({ places: { ...places, data } }) },
    );
  const small = { shared_buffers: '16MB', huge_pages: 'off', max_worker_processes: '0' };
  const mistakes = trialMistakesIn((await start([], new Map(Object.entries(small)))).errors);
  if (mistakes.length === 0) return await memoryFaults(start, stage);
  const placed = mistakes.map((text) => {
    const line = stage.tree.lines.findLast(({ name }) => text.includes(`parameter "${name}"`));
    return line === undefined || /\bline \d/.test(text) ? text : `${line.place}: ${text}`;
  });
  return [`PostgreSQL rejects the configuration: ${placed.join('; ')}`];
}
