// The hidden commands with which a host packs, compares, takes and reloads a database's configuration. A parcel goes
// from one host's standard output to another's input, since it has passwords.
import { text } from 'node:stream/consumers';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { type CopiedService, Parcel } from '@koi/lib/services/configuration-copy';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askAgent, replaceAsRoot } from './agent-step.ts';
import { installedServices, passwordOf, plannedService } from './copied-services.ts';
import { startNamesOf, startNotes } from './start-inventory.ts';

interface TakeOptions {
  readonly new?: boolean;
  readonly keep?: boolean;
  readonly expect?: string;
}

function printJson({ terminal }: CommandRun, value: unknown): undefined {
  terminal.out(`${JSON.stringify(value)}\n`);
}

function printLines({ terminal }: CommandRun, lines: readonly string[]): undefined {
  for (const line of lines) terminal.out(`${escapeControlCharacters(line)}\n`);
}

async function serviceNamed(session: CommandRun, name: string): Promise<CopiedService> {
  const [service] = await installedServices(session, name);
  if (service !== undefined) return service;
  throw refused(
    `this host has no database service named ${name}`,
    'run `koi-setup copy-services` to install it',
  );
}

/**
 * Reads the primary's parcel from standard input, and lets the agent's program take a step with it. Returns undefined
 * if the service has no files. A new standby has no settings of its own yet, and uses the primary's.
 */
async function useParcel(session: CommandRun, step: 'compare' | 'take', options: TakeOptions) {
  const parcel = parseMessage(Parcel, await text(process.stdin), "the primary's configuration");
  const isNew = options.new === true;
  if (parcel === null && isNew) return undefined;
  if (parcel === null)
    throw refused(
      'the primary does not have this service',
      'run `koi-setup copy-services` to install it',
    );
  const service = isNew ? parcel.service : await serviceNamed(session, parcel.service.name);
  const { source, startNames = [] } = parcel;
  const { findings, forRoot } = await askAgent({
    step,
    service,
    source,
    isNew,
    keepsFiles: options.keep === true,
    expected: options.expect,
  });
  const notes = [...findings.notes, ...startNotes(service, startNames)];
  return { service, findings: { ...findings, notes }, forRoot };
}

/** Runs `list-config`: prints, as JSON, the names of this host's services whose configuration koi copies. */
export const list: Run = async (session) =>
  printJson(
    session,
    (await installedServices(session)).map(({ name }) => name),
  );

/**
 * Runs `pack-config`: prints a service's settings and configuration files as JSON, or null if there is no such service.
 */
export const pack: Run = async (session, [name = '', serviceText]) => {
  const service = serviceText
    ? await plannedService(session, name, serviceText)
    : (await installedServices(session, name))[0];
  if (service === undefined) return printJson(session, null);
  const { source } = await askAgent({ step: 'pack', service });
  // For a planned service, `add-service` compares these itself.
  const startNames = serviceText ? [] : startNamesOf(service);
  return printJson(session, { service, source, startNames } satisfies Parcel);
};

/**
 * Runs `compare-config`: compares the primary's configuration on standard input with this host's, and prints the
 * findings as JSON.
 */
export const compare: Run<TakeOptions> = async (session, _, options) => {
  const answer = await useParcel(session, 'compare', options);
  return printJson(session, answer?.findings ?? {});
};

/**
 * Runs `take-config`: installs the primary's configuration from standard input on this host, and prints which files
 * have changed. Throws if the host cannot use it.
 */
export const take: Run<TakeOptions> = async (session, _, options) => {
  const answer = await useParcel(session, 'take', options);
  if (answer === undefined) return undefined;
  const { service, findings, forRoot } = answer;
  const { obstacles, lacking, differences, notes } = findings;
  const faults = options.new ? [...obstacles, ...lacking] : obstacles;
  if (faults.length > 0)
    throw refused(
      [`the configuration of ${service.name} cannot be applied on this host`, ...faults].join('\n'),
    );
  for (const change of forRoot) await replaceAsRoot(change, service);
  const written = differences.map(({ path }) => `changed ${path}`);
  return printLines(session, options.new ? [...written, ...notes] : written);
};

/**
 * Runs `reload-config`: makes a service's server on this host reload its configuration, and prints the agent's notes.
 */
export const reload: Run = async (session, [name = '']) => {
  const service = await serviceNamed(session, name);
  const { findings } = await askAgent({ step: 'reload', service, password: passwordOf(service) });
  return printLines(session, findings.notes);
};
