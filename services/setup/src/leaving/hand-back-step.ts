// `koi-setup hand-back-step REQUEST`: one step of a hand-back on this host. Each can be taken twice.
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import {
  HANDED_BACK,
  type HandBackAnswer,
  HandBackNote,
  HandBackRequest,
  type Handover,
  type HostService,
} from '@koi/lib/services/hand-back';
import { parseUpgradeJson } from '@koi/lib/services/major-upgrade';
import { agentFoldersOf, agentNameOf } from '@koi/lib/settings/agent-folders';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { configFailure, readConfig } from '@koi/lib/terminal/config-choice';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askAgent } from '../configuration/agent-step.ts';
import { installedServices } from '../configuration/copied-services.ts';
import { call, demand } from '../own-host/local-programs.ts';
import { serviceEntries } from '../own-host/service-entries.ts';
import { replaceFile } from '../pki/pki-directory.ts';
import { isSameHandover, type LeavingAgent, leavingAgentOf } from './departure-choice.ts';
import { DNS } from './dns-release.ts';
import { MARIADB, MYSQL } from './mysql-release.ts';
import { PGBOUNCER } from './pgbouncer-release.ts';
import { POSTGRESQL } from './postgresql-release.ts';
import { REDIS } from './redis-release.ts';
import type { Leaver, Release } from './service-release.ts';
import { SYSTEMD_UNIT, VIRTUAL_IP } from './unit-release.ts';

const RELEASES: Readonly<Record<LeavingAgent, Release>> = {
  'virtual-ip': VIRTUAL_IP,
  dns: DNS,
  postgresql: POSTGRESQL,
  mariadb: MARIADB,
  mysql: MYSQL,
  redis: REDIS,
  'systemd-unit': SYSTEMD_UNIT,
  pgbouncer: PGBOUNCER,
};

type Settings = Pick<HandBackNote, 'agent' | 'variables'>;
type Answer = Partial<HandBackAnswer>;

export const run: Run = async (session, [text = '']) => {
  const config = await readConfig(session);
  // Other users have to read the files and directories that this writes, whatever the mask of sudo is.
  process.umask(0o022);
  try {
    const answer = await take(
      session,
      parseUpgradeJson(HandBackRequest, text, 'the request'),
      config,
    );
    session.terminal.out(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    // An error of the file system is not a bug of koi.
    throw error instanceof Failure ? error : refused(messageOf(error));
  }
};

async function take(
  session: CommandRun,
  request: HandBackRequest,
  config: Config,
): Promise<Answer> {
  if (request.step === 'list') return { services: await listServices(config) };
  if ('handovers' in request)
    return await forEach(request.handovers, (one) =>
      inspect(session, one, config, request.step === 'note'),
    );
  const notes = request.services.map(requireNote);
  switch (request.step) {
    case 'withdraw':
      return withdraw(notes, config);
    case 'release':
      return await forEach(notes, (note) => release(note, config));
    case 'close':
      for (const note of notes) writeNote({ ...note, stage: 'closed' });
      return {};
    case 'follows': {
      const behind = notes.find(
        (note) => releaseOf(note).follows?.(leaverOf(note, config), note.findings) === false,
      );
      return behind
        ? { missing: `${behind.handover.service} does not follow ${behind.handover.primary}` }
        : {};
    }
  }
}

/** One service that fails must not keep the others down. Throws at the end, with all errors. */
async function forEach<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<readonly string[]>,
): Promise<Answer> {
  const notes: string[] = [];
  const errors: unknown[] = [];
  for (const item of items)
    await work(item).then(
      (said) => notes.push(...said),
      (error) => errors.push(error),
    );
  if (errors.length === 0) return { notes };
  const hints = errors.flatMap((error) => (error instanceof Failure ? error.hints : []));
  throw refused(errors.map(messageOf).join('\n'), ...hints);
}

function requireNote(service: string): HandBackNote {
  const note = readNote(service);
  if (note === undefined) throw refused(`${noteFileOf(service)} is missing`);
  return note;
}

function noteFileOf(service: string): string {
  return join(HANDED_BACK, service, 'note.json');
}

function readNote(service: string): HandBackNote | undefined {
  const file = noteFileOf(service);
  return existsSync(file)
    ? parseUpgradeJson(HandBackNote, readFileSync(file, 'utf8'), file)
    : undefined;
}

function allNotes(): readonly HandBackNote[] {
  return (existsSync(HANDED_BACK) ? readdirSync(HANDED_BACK) : []).flatMap(
    (name) => readNote(name) ?? [],
  );
}

function writeNote(note: HandBackNote): void {
  const { service } = note.handover;
  mkdirSync(join(HANDED_BACK, service), { recursive: true, mode: 0o700 });
  replaceFile(noteFileOf(service), `${JSON.stringify(note, null, 2)}\n`, 0o600);
  demand(['sync', '-f', HANDED_BACK]);
}

/** The paths of the entries in the services directory, by their names. */
function entriesOf({ runner: { servicesDirectory } }: Config): ReadonlyMap<string, string> {
  const entries = existsSync(servicesDirectory) ? serviceEntries(servicesDirectory) : [];
  return new Map(entries.map(({ name, path }) => [name, join(servicesDirectory, path)]));
}

async function settingsIn(entry: string, { runner }: Config): Promise<Settings> {
  const file = join(entry, SERVICE_FILE);
  if (!existsSync(file)) return { agent: '', variables: {} };
  const settings = await readServiceFile(file, agentFoldersOf(runner.servicesDirectory)).catch(
    (error) => {
      throw configFailure(file, error);
    },
  );
  return { agent: agentNameOf(settings), variables: { ...settings.variables } };
}

/** If the service is installed although it was released, koi has taken it again, and the note is about the past. */
function presentNote(service: string, isInstalled: boolean): HandBackNote | undefined {
  const note = readNote(service);
  return isInstalled && note?.stage !== 'noted' ? undefined : note;
}

async function listServices(config: Config): Promise<HostService[]> {
  const entries = entriesOf(config);
  const names = new Set([...entries.keys(), ...allNotes().map(({ handover }) => handover.service)]);
  const describe = async (name: string): Promise<HostService> => {
    const entry = entries.get(name);
    const note = presentNote(name, entry !== undefined);
    const settings = entry === undefined ? note : await settingsIn(entry, config);
    return {
      name,
      agent: settings?.agent ?? '',
      isInstalled: entry !== undefined,
      ...(settings?.agent === 'pgbouncer' && {
        pooled: settings.variables[variableOf({ name: 'service' })],
      }),
      ...(note && { note: { handover: note.handover, stage: note.stage } }),
    };
  };
  return await Promise.all([...names].map(describe));
}

function releaseOf({ agent }: Settings): Release {
  const known = leavingAgentOf(agent);
  if (known === undefined) throw refused(`systemd cannot run a service with the agent ${agent}`);
  return RELEASES[known];
}

function leaverOf(
  { handover, variables }: Pick<HandBackNote, 'handover' | 'variables'>,
  config: Config,
): Leaver {
  const standby = handover.keepsStandbys ? 'follower' : 'parked';
  return {
    ...handover,
    host: config.name,
    role: handover.primary === config.name ? 'primary' : standby,
    record: `/run/koi-${config.cluster}-${config.name}-${handover.service}`,
    otherUnits: allNotes()
      .filter((note) => note.handover.service !== handover.service)
      .flatMap(({ findings }) => findings.units),
    setting: (name) => variables[variableOf({ name })] ?? '',
  };
}

/** The running server has not read what people have changed since its start. copy-config has the same check. */
async function tryFiles(session: CommandRun, { service: name }: Leaver): Promise<void> {
  for (const service of await installedServices(session, name)) {
    const { source } = await askAgent({ step: 'pack', service });
    const { obstacles } = (await askAgent({ step: 'compare', service, source })).findings;
    if (obstacles.length > 0)
      throw refused(obstacles.map((text) => `${name} may not start again: ${text}`).join('\n'));
  }
}

/** After a boot in maintenance no server could be asked. So the findings for the same plan stay. */
async function inspect(
  session: CommandRun,
  handover: Handover,
  config: Config,
  writes: boolean,
): Promise<readonly string[]> {
  const entry = entriesOf(config).get(handover.service);
  let note = presentNote(handover.service, entry !== undefined);
  if (entry !== undefined && (note === undefined || !isSameHandover(note.handover, handover))) {
    const settings = await settingsIn(entry, config);
    const leaver = leaverOf({ ...settings, handover }, config);
    if (releaseOf(settings).needsTrial && leaver.role !== 'parked') await tryFiles(session, leaver);
    note = { ...settings, handover, stage: 'noted', findings: releaseOf(settings).inspect(leaver) };
    if (writes) await releaseOf(settings).prepare?.(leaver);
  }
  if (note === undefined) throw refused(`this host has no service ${handover.service}`);
  if (writes) writeNote({ ...note, handover });
  const { units } = note.findings;
  if (writes || units.length === 0 || handover.primary !== config.name) return [];
  return [`${handover.service}: its unit is ${units.join(', then ')}`];
}

function withdraw(notes: readonly HandBackNote[], config: Config): Answer {
  const services = notes.map(({ handover }) => handover.service);
  for (const [service, entry] of entriesOf(config)) {
    const kept = join(HANDED_BACK, service, basename(entry));
    if (services.includes(service))
      demand(['mv', '--no-target-directory', '--backup=numbered', entry, kept]);
  }
  demand(['sync', '-f', HANDED_BACK, config.runner.servicesDirectory]);
  // The rest only saves time. A busy runner may not answer, and after a boot in maintenance no server runs.
  const results = notes.flatMap((note) => {
    const leaver = leaverOf(note, config);
    return (leaver.role === 'primary' && releaseOf(note).endWaiting?.(leaver, note.findings)) || [];
  });
  const failed = [...results, call(['koi-admin', 'reconfigure', '--daemon', 'runner'])].filter(
    ({ succeeded }) => !succeeded,
  );
  return { notes: failed.map(({ errors }) => `this may take longer: ${errors.split('\n')[0]}`) };
}

async function release(note: HandBackNote, config: Config): Promise<readonly string[]> {
  const leaver = leaverOf(note, config);
  if (entriesOf(config).has(leaver.service))
    throw refused(`${leaver.service} is in the services directory again`);
  // An agent that takes the service again would believe that it has started the server.
  const record = basename(leaver.record);
  const records = readdirSync('/run').filter(
    (name) => name === record || name.startsWith(`${record}.`),
  );
  demand(['rm', '-rf', '--one-file-system', ...records.map((name) => join('/run', name))]);
  const notes = await releaseOf(note).release(leaver, note.findings);
  writeNote({ ...note, stage: 'released' });
  return notes;
}
