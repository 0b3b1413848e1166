// Reads one entry of the services directory: its name, its scripts, and the reasons why they may not or cannot be run.

import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { access, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../base/caught-error.ts';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { groupOfFolder } from '../base/group-name.ts';
import { objectionToServiceName } from '../base/name-pattern.ts';
import { ACTIONS, type Action, COMMON_ACTIONS, EXTRA_ACTIONS } from '../base/service-action.ts';
import { objectionsToPath, type PathStatusCache, whyNotExecutable } from '../config/path-safety.ts';
import { scriptFlaw } from '../config/script-check.ts';
import { SERVICE_FILE, type ServiceSettings } from '../settings/service-file.ts';
import { comparedFor } from './compared-units.ts';
import type { KnownSettings, SettingsInForce } from './known-settings.ts';
import { ABSENT, readFingerprint, withoutModes } from './script-fingerprint.ts';
import type { ServiceDefinition } from './service-description.ts';
import { actionsOf, type FolderEntry, scriptFile } from './service-place.ts';

const OBJECTIONS_SHOWN_MAX = 3;

const PRIORITY_FORM = 'a priority is one or two digits followed by a hyphen, as in 90-web';

/** The scripts that take a service down. Another host's promotion may have to wait for them. */
const TAKEDOWN_SCRIPTS: readonly Action[] = ['demote', 'stop'];

/** A user's script in the place of one of these may do anything, and does not expect a frozen server. */
const CHANGES_OF_ROLE: readonly Action[] = ['promote', 'demote', 'stop'];

interface AgentFiles {
  readonly files: readonly string[];
  readonly print: string;
}

/** One reading of the directory, with the results that all entries share. */
export interface FolderReading {
  readonly directory: string;
  readonly settings: KnownSettings;
  readonly seen: PathStatusCache;
  readonly agents: Map<string, Promise<AgentFiles>>;
  readonly interpreters: Map<string, Promise<string>>;
  /** The scripts that are not in the listing of their directory. Most services lack some, and errors are costly. */
  readonly absent: Set<string>;
  readonly problems: string[];
}

/** Splits the name of an entry: "10-web" is web with priority 10. */
export function parseName(entry: string): Pick<ServiceDefinition, 'name' | 'priority'> {
  const [, digits, name] = /^(\d{1,2})-(.+)$/.exec(entry) ?? [];
  if (digits === undefined || name === undefined) return { name: entry, priority: undefined };
  return { name, priority: Number(digits) };
}

/**
 * Returns why an entry of the services directory is ignored because of its name, or '' if it is not. Editors and
 * package managers leave such files behind.
 */
export function whyNameIsIgnored(entry: string): string {
  if (entry.includes('.')) return 'it has a dot in its name';
  if (entry.endsWith('~')) return 'its name ends in ~';
  if (entry.startsWith('#') && entry.endsWith('#')) return 'its name starts and ends with #';
  return objectionToServiceName(entry);
}

/**
 * Reads one entry of the services directory, a directory or an executable, as a service. Returns undefined for a
 * group's directory and for an ignored entry; the reason for ignoring it is added to `reading.problems`.
 */
export async function readEntry(
  entry: string,
  reading: FolderReading,
  path = join(reading.directory, entry),
): Promise<FolderEntry | undefined> {
  if (groupOfFolder(entry) !== undefined) return undefined;
  let objection = whyNameIsIgnored(entry);
  try {
    if (objection === '') {
      const found = await stat(path);
      const name = parseName(entry);
      if (/^(\d{3,}-|\d+_)./.test(entry))
        reading.problems.push(
          `${escapeControlCharacters(entry)} has no valid priority, ` +
            `so it has no place in the order of the services: ${PRIORITY_FORM}`,
        );
      if (found.isDirectory()) return { ...name, ...(await readDirectory(path, reading)) };
      if (found.isFile() && (found.mode & 0o111) !== 0) {
        await access(path, constants.X_OK);
        const place = { kind: 'executable', file: path } as const;
        const unsafe = await objectionToScripts([path], reading);
        return {
          ...name,
          disabled: false,
          fingerprint: await readFingerprint(path),
          place,
          ...unsafe,
        };
      }
      // Often this is a note for people, and not a mistake.
      objection = 'it is neither a directory nor executable';
    }
  } catch (error) {
    const found = await stat(path).catch(() => undefined);
    const why = found?.isDirectory() === true ? '' : whyNotExecutable(path);
    objection = why === '' ? messageOf(error) : `it ${why}`;
  }
  reading.problems.push(`${escapeControlCharacters(entry)} is ignored: ${objection}`);
  return undefined;
}

/**
 * Checks that a service's scripts can be run. Returns the entry, with a reason not to promote it if demote or stop
 * cannot; other flaws are added to `problems`. A service with an objection is skipped: its scripts are not run anyway.
 */
export async function withScriptFlaws(
  entry: FolderEntry,
  { absent, interpreters, problems }: FolderReading,
): Promise<FolderEntry> {
  const { objection, place, noWayDown: mistake } = entry;
  if (objection !== undefined) return entry;
  const directory = place.kind === 'executable' ? dirname(place.file) : place.directory;
  const actions = actionsOf(place).filter((action) => !absent.has(scriptFile(place, action)));
  const flaws = await Promise.all(
    actions.map((action) => scriptFlaw(scriptFile(place, action), directory, interpreters)),
  );
  const down = flaws.find(
    (flaw, index) => flaw !== '' && TAKEDOWN_SCRIPTS.includes(actions[index] ?? 'start'),
  );
  // The reason why a service is not promoted is logged when it would be promoted.
  problems.push(...new Set(flaws.filter((flaw) => flaw !== '' && flaw !== down)));
  if (down === undefined) return entry;
  const noWayDown = `it will not be promoted, because koi could not take it down again: ${down}`;
  return { ...entry, noWayDown: mistake === undefined ? noWayDown : `${noWayDown}; ${mistake}` };
}

/** Reads a service with a directory, with or without a koi-service.yaml. */
async function readDirectory(
  path: string,
  reading: FolderReading,
): Promise<Omit<FolderEntry, 'name' | 'priority'>> {
  const own = new Set(await readdir(path));
  const disabled =
    own.has('disabled') && (await readFingerprint(join(path, 'disabled'))) !== ABSENT;
  const inForce = await reading.settings.of(path);
  const { agent: folder = '', variables = {}, restart, isIdleStandby } = inForce?.settings ?? {};
  const agent = await agentIn(folder, reading);
  // The scripts that a local agent has lost still count: koi-runner has their copies.
  const { isLocalAgent, localActions } = inForce?.settings ?? {};
  const offered =
    localActions ?? ACTIONS.filter((action) => agent.files.includes(join(folder, action)));
  const shared = offered.filter((action) => !own.has(action));
  const settings = inForce && {
    agent: folder,
    ...(isLocalAgent && { isLocalAgent }),
    shared,
    variables,
    ...(restart && { restart, isIdleStandby }),
  };
  const place = { kind: 'directory', directory: path, ...(settings && { settings }) } as const;
  const actions = actionsOf(place);
  const isListed = (action: Action) => own.has(action) || shared.includes(action);
  for (const action of actions) if (!isListed(action)) reading.absent.add(join(path, action));
  const scripts = actions.filter(isListed).map((action) => scriptFile(place, action));
  const prints = await Promise.all(
    actions.map((action) =>
      isListed(action) ? readFingerprint(scriptFile(place, action)) : ABSENT,
    ),
  );
  const there = new Set([...shared, ...actions.filter((_, index) => prints[index] !== ABSENT)]);
  const files = inForce === undefined ? [] : [join(path, SERVICE_FILE), ...agent.files];
  const unsafe = await objectionToScripts([path, ...scripts, ...files], reading);
  if (inForce && unsafe.objection === undefined) reading.settings.keep(path, inForce);
  const remark = inForce === undefined ? misnamedFile(path, own) : undefined;
  if (remark !== undefined) reading.problems.push(remark);
  const inSuspension = partInSuspension(inForce?.settings?.suspension, own);
  return {
    disabled,
    fingerprint: [...prints, inForce?.print, agent.print].join(' ').trimEnd(),
    missing: COMMON_ACTIONS.filter((action) => !there.has(action)),
    place,
    ...(inForce && { extra: EXTRA_ACTIONS.filter((action) => there.has(action)) }),
    ...(inForce && settingsInForce(inForce)),
    ...(remark && { remark }),
    ...(inSuspension && { inSuspension }),
    ...unsafe,
  };
}

/** S1: returns a service's part in a suspension, given that of its agent and the file names in its own directory. */
function partInSuspension(
  ofAgent: ServiceSettings['suspension'],
  own: ReadonlySet<string>,
): ServiceDefinition['inSuspension'] {
  if (!CHANGES_OF_ROLE.some((action) => own.has(action))) return ofAgent;
  return ofAgent === 'frozen' ? 'replaced' : undefined;
}

/** Returns a warning about a file that was probably meant as the missing koi-service.yaml, or undefined. */
function misnamedFile(path: string, names: ReadonlySet<string>): string | undefined {
  const isMeant = (name: string) =>
    /^koi.?serv[a-z]*(\.|$)|\.ya?ml$/i.test(name) && !/\.(sh|sw.)$/.test(name);
  const hasScripts = ACTIONS.some((action) => names.has(action));
  // A service with scripts may have files in YAML of its own.
  const name = [...names].find((one) => isMeant(one) && (!hasScripts || /^koi/i.test(one)));
  return (
    name && `${join(path, escapeControlCharacters(name))} is ignored: rename it to ${SERVICE_FILE}`
  );
}

/** The settings in force from its koi-service.yaml, and the mistakes in it. */
function settingsInForce(found: SettingsInForce): Partial<ServiceDefinition> {
  const { settings, mistake, isAgentWrong } = found;
  const wrong = `because its ${isAgentWrong ? 'agent' : SERVICE_FILE} is invalid`;
  if (settings === undefined)
    return { objection: `its scripts will not be run, ${wrong}: ${mistake}` };
  const { status, timeouts, digests, onFailure } = settings;
  const same = comparedFor(settings);
  const inForce = {
    status,
    timeouts,
    ...(digests && { digests }),
    ...(onFailure && { onFailure }),
    ...(same && { same }),
  };
  if (mistake === '') return inForce;
  const noWayDown = `it will not be promoted, ${wrong}, and the previous settings stay in effect: ${mistake}`;
  return { ...inForce, noWayDown };
}

/** All files of an agent, since its scripts may read them, and a fingerprint that changes with them. */
function agentIn(folder: string, { agents }: FolderReading): Promise<AgentFiles> {
  return agents.getOrInsertComputed(folder, () => readAgentFiles(folder));
}

async function readAgentFiles(folder: string): Promise<AgentFiles> {
  if (folder === '') return { files: [], print: '' };
  const names = await readdir(folder, { recursive: true }).catch((): string[] => []);
  const files = names.toSorted().map((name) => join(folder, name));
  const prints = withoutModes((await Promise.all(files.map(readFingerprint))).join(' '));
  return { files, print: createHash('sha256').update(prints).digest('hex').slice(0, 16) };
}

/**
 * Why these scripts may not be run: if others could change them, root would run the code of others. Other files in
 * the directory of the service are not checked.
 */
async function objectionToScripts(
  scripts: readonly string[],
  { seen }: FolderReading,
): Promise<{ readonly objection?: string }> {
  const found = new Set<string>();
  for (const script of scripts) {
    for (const one of await objectionsToPath(script, {}, seen)) found.add(one);
  }
  if (found.size === 0) return {};
  const told = [...found].slice(0, OBJECTIONS_SHOWN_MAX).join('; ');
  const more = found.size - OBJECTIONS_SHOWN_MAX;
  const rest = more > 0 ? ` (and ${more} more)` : '';
  return {
    objection: `its scripts will not be run, because other users could change them: ${told}${rest}`,
  };
}
