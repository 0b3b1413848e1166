// `koi-setup hand-back-step REQUEST`: one step of a hand-back on this host. Each can be taken twice.

import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Config } from '@koi/lib/config/config';
import {
  HANDED_BACK,
  type HandBackAnswer,
  HandBackNote,
  HandBackRequest,
  type Handover,
  type HostService,
} from '@koi/lib/services/hand-back';
import { agentFoldersOf, agentNameOf } from '@koi/lib/settings/agent-folders';
import { type AgentTraits, readTraits } from '@koi/lib/settings/agent-traits';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { configFailure, readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';
import { guardedJobs } from '../own-host/master-only-jobs.ts';
import { serviceEntries } from '../own-host/service-entries.ts';
import { canLeave, isSameHandover, releaseOf } from './departure-choice.ts';
import type { LeavingService } from './service-release.ts';

type Settings = Pick<HandBackNote, 'agent' | 'variables'> & {
  readonly declared?: AgentTraits['hand-back'];
};
type Answer = Partial<HandBackAnswer>;

/**
 * Runs the hidden command `hand-back-step`: carries out one JSON request on this host, and prints its answer as JSON.
 */
export const run: Run = async (session, [text = '']) => {
  const config = await readConfig(session);
  // Other users have to read the files and directories that this writes, whatever the mask of sudo is.
  process.umask(0o022);
  try {
    const answer = await take(parseMessage(HandBackRequest, text, 'the request', misused), config);
    session.terminal.out(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    // An error of the file system is not a bug of koi.
    throw error instanceof Failure ? error : refused(messageOf(error));
  }
};

async function take(request: HandBackRequest, config: Config): Promise<Answer> {
  if (request.step === 'list') return { services: await listServices(config) };
  if (request.step === 'jobs') return { guardedJobs: guardedJobs() };
  if ('handovers' in request)
    return await forEach(request.handovers, (one) => inspect(one, config, request.step === 'note'));
  const notes = request.services.map(requireNote);
  switch (request.step) {
    case 'withdraw':
      return await withdraw(notes, config);
    case 'release':
      return await releaseAll(notes, config);
    case 'close':
      for (const note of notes) await writeNote({ ...note, stage: 'closed' });
      return {};
    case 'follows':
      for (const note of notes) {
        const { service, primary } = note.handover;
        const why = await releaseOf(note).whyNotFollowing?.(leaverOf(note, config), note.findings);
        if (why !== undefined)
          return { missing: `${service} is not replicating from ${primary}: ${why}` };
      }
      return {};
  }
}

/**
 * Runs `work` for each item, and collects the notes. It throws only at the end, with all errors: one service that fails
 * must not keep the others down.
 */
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
    ? parseMessage(HandBackNote, readFileSync(file, 'utf8'), file)
    : undefined;
}

function allNotes(): readonly HandBackNote[] {
  return (existsSync(HANDED_BACK) ? readdirSync(HANDED_BACK) : []).flatMap(
    (name) => readNote(name) ?? [],
  );
}

async function writeNote(note: HandBackNote): Promise<void> {
  const { service } = note.handover;
  mkdirSync(join(HANDED_BACK, service), { recursive: true, mode: 0o700 });
  await replaceFile(noteFileOf(service), `${JSON.stringify(note, null, 2)}\n`, { mode: 0o600 });
  flushFileSystemsNow(HANDED_BACK);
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
  const declared =
    settings.agent === '' ? undefined : (await readTraits(settings.agent))['hand-back'];
  return { agent: agentNameOf(settings), variables: { ...settings.variables }, declared };
}

/**
 * Returns the service's note, or undefined if it is missing or outdated. It is outdated if koi has taken a released
 * service again.
 */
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
    const settings: Settings | undefined =
      entry === undefined ? note : await settingsIn(entry, config);
    return {
      name,
      agent: settings?.agent ?? '',
      isInstalled: entry !== undefined,
      ...(settings?.declared && { declaresUnits: true }),
      ...(hasRole(settings?.agent, 'pooler') && {
        pooled: settings?.variables[variableOf({ name: 'service' })],
      }),
      ...(note && { note: { handover: note.handover, stage: note.stage } }),
    };
  };
  return await Promise.all([...names].map(describe));
}

function leaverOf(
  { handover, variables }: Pick<HandBackNote, 'handover' | 'variables'>,
  config: Config,
): LeavingService {
  const standby = handover.keepsStandbys ? 'follower' : 'parked';
  return {
    ...handover,
    cluster: config.cluster,
    host: config.name,
    role: handover.primary === config.name ? 'primary' : standby,
    record: `/run/koi-${config.cluster}-${config.name}-${handover.service}`,
    otherUnits: allNotes()
      .filter(
        (note) => note.handover.service !== handover.service && !hasRole(note.agent, 'address'),
      )
      .flatMap(({ findings }) => findings.units),
    variables,
    setting: (name) => variables[variableOf({ name })] ?? '',
  };
}

/**
 * Checks that systemd can take a service on this host, and returns remarks. With `writes`, it also prepares the primary
 * and stores the note. Stored findings for the same plan are reused: after a boot in maintenance no server could be
 * asked.
 */
async function inspect(
  handover: Handover,
  config: Config,
  writes: boolean,
): Promise<readonly string[]> {
  const entry = entriesOf(config).get(handover.service);
  let note = presentNote(handover.service, entry !== undefined);
  if (entry !== undefined && (note === undefined || !isSameHandover(note.handover, handover))) {
    const { declared, ...settings } = await settingsIn(entry, config);
    if (!canLeave({ ...settings, declaresUnits: declared !== undefined }))
      throw refused(`a service with the agent ${settings.agent} cannot be handed back to systemd`);
    const leaver = leaverOf({ ...settings, handover }, config);
    const findings = await releaseOf(settings).inspect(leaver, declared);
    note = { ...settings, handover, stage: 'noted', findings };
    if (writes && leaver.role === 'primary') await releaseOf(settings).prepare?.(leaver);
  }
  if (note === undefined) throw refused(`this host has no service named ${handover.service}`);
  if (writes) await writeNote({ ...note, handover });
  const { units } = note.findings;
  if (writes || units.length === 0 || handover.primary !== config.name) return [];
  return [`${handover.service}: its systemd unit is ${units.join(', then ')}`];
}

/**
 * Moves the services out of the services directory, ends the primaries' waits for standbys, and notifies the runner.
 */
async function withdraw(notes: readonly HandBackNote[], config: Config): Promise<Answer> {
  const services = notes.map(({ handover }) => handover.service);
  for (const [service, entry] of entriesOf(config)) {
    const kept = join(HANDED_BACK, service, basename(entry));
    if (services.includes(service))
      runOrThrow(['mv', '--no-target-directory', '--backup=numbered', entry, kept]);
  }
  flushFileSystemsNow(HANDED_BACK, config.runner.servicesDirectory);
  // The rest only saves time. A busy runner may not answer, and after a boot in maintenance no server runs.
  const causes: string[] = [];
  for (const note of notes.filter(({ handover }) => handover.primary === config.name)) {
    const ending = releaseOf(note).endWaiting?.(leaverOf(note, config), note.findings);
    await ending?.catch((error) => causes.push(messageOf(error)));
  }
  const { succeeded, errors } = tryProgram(['koi-admin', 'reconfigure', '--daemon', 'runner']);
  if (!succeeded) causes.push(errors);
  return { notes: causes.map((cause) => `this may take longer: ${cause.split('\n')[0]}`) };
}

/**
 * Gives the services to systemd, and notes them as released. Clients wait for each start, so all other work comes after
 * the last one.
 */
async function releaseAll(notes: readonly HandBackNote[], config: Config): Promise<Answer> {
  const starts = new Map<HandBackNote, Promise<readonly string[]>>();
  for (const note of notes) {
    starts.set(note, release(note, config));
    const results = await Promise.allSettled(starts.values());
    // The services that follow may keep their data on the volume.
    if (hasRole(note.agent, 'volume') && results.at(-1)?.status === 'rejected') break;
  }
  const answer = await forEach([...starts], async ([note, start]) => {
    const said = await start;
    const more = await releaseOf(note).finish?.(leaverOf(note, config), note.findings);
    await writeNote({ ...note, stage: 'released' });
    return [...said, ...(more ?? [])];
  });
  // Otherwise the verdict stays DOWN until the runner next reads the notes.
  tryProgram(['koi-admin', 'reconfigure', '--daemon', 'runner']);
  return answer;
}

async function release(note: HandBackNote, config: Config): Promise<readonly string[]> {
  const leaver = leaverOf(note, config);
  if (entriesOf(config).has(leaver.service))
    throw refused(`${leaver.service} has reappeared in the services directory`);
  // Remove the agent's records. Otherwise an agent that takes the service again would believe that it has started the
  // server.
  const record = basename(leaver.record);
  const records = readdirSync('/run').filter(
    (name) => name === record || name.startsWith(`${record}.`),
  );
  runOrThrow(['rm', '-rf', '--one-file-system', ...records.map((name) => join('/run', name))]);
  return await releaseOf(note).release(leaver, note.findings);
}
