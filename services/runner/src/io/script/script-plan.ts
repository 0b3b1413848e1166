// Prepares the scripts of services: finds the file of each, and builds its environment. The environment does not depend
// on the one in which the daemon was started.
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Config, ElectorEntry } from '@koi/lib/config/config';
import { electorHosts } from '@koi/lib/config/config-address';
import { canStart, SCRIPT_PATH } from '@koi/lib/config/script-check';
import {
  clientAddressesOf,
  groupAddressesOf,
  serverPortsOf,
} from '@koi/lib/services/client-addresses';
import { isUnchanged } from '@koi/lib/services/script-fingerprint';
import type { ServicePlace } from '@koi/lib/services/service-description';
import { type FolderEntry, scriptFile, scriptFingerprintIn } from '@koi/lib/services/service-place';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import { isDatabase } from '@koi/lib/settings/databases';
import { FALLBACK } from '@koi/lib/settings/local-agent';
import type { ScriptEnvironment } from '../../core/facts/effect.ts';
import type { Action } from '../../core/facts/service-definition.ts';
import type { ProcessTrees } from '../process/process-tree.ts';
import type { ScriptCopies } from './script-copies.ts';
import type { ServiceOutput } from './script-output.ts';
import type { ScriptReportFiles } from './script-report-files.ts';
import type { ScriptPlan } from './script-wrapper.ts';

/** The scripts that take a service down. Without them, the service might stay active as a second master. */
const TAKEDOWN_ACTIONS: ReadonlySet<Action> = new Set(['demote', 'stop', 'failed']);

export interface ScriptPlanOptions {
  readonly cluster: string;
  /** This host's configured name. */
  readonly node: string;
  /** The service group. Undefined: the services are in no group. */
  readonly group?: string | undefined;
  /** The working directory of services that are a single executable. */
  readonly workingDirectory: string;
  /** The electors in koi.yaml. */
  readonly electors?: readonly Pick<ElectorEntry, 'name' | 'address'>[] | undefined;
  /** The certificates in koi.yaml, which the agent `files` uses too. */
  readonly tls?: Config['tls'] | undefined;
}

/** The places to which scripts write their output, and their reports to koi besides exit codes. */
export interface ScriptPlaces {
  readonly output: Pick<ServiceOutput, 'fifoOf'>;
  readonly reportFiles: Pick<ScriptReportFiles, 'directoryOf'>;
  readonly copies?: Pick<ScriptCopies, 'copyOf' | 'agentCopyOf'>;
  readonly trees?: Pick<ProcessTrees, 'treeOf'>;
}

export class ScriptPlans {
  readonly #workingDirectory: string;
  readonly #node: string;
  readonly #isGroup: boolean;
  readonly #own: ScriptPlaces;
  /** The part of the environment that all scripts share. */
  readonly #environment: Readonly<Record<string, string>>;
  readonly #certificates: Readonly<Record<string, string>>;
  readonly #places = new Map<string, FolderEntry>();
  #entries: readonly FolderEntry[] = [];
  /** The variables that tell a database of its group's addresses. */
  #addresses: Readonly<Record<string, string>> = {};

  constructor(options: ScriptPlanOptions, own: ScriptPlaces) {
    const { cluster, node, group, workingDirectory, electors = [], tls } = options;
    this.#certificates =
      typeof tls === 'object'
        ? { KOI_TLS_CA: tls.ca, KOI_TLS_CERTIFICATE: tls.certificate, KOI_TLS_KEY: tls.key }
        : {};
    this.#workingDirectory = workingDirectory;
    this.#node = node;
    this.#isGroup = group !== undefined;
    this.#own = own;
    this.#environment = {
      PATH: SCRIPT_PATH,
      HOME: homedir(),
      LANG: 'C.UTF-8',
      KOI_CLUSTER: cluster,
      KOI_NODE: node,
      ...(group !== undefined && { KOI_GROUP: group }),
      KOI_ELECTORS: electorHosts(electors)
        .map(({ name, host }) => `${name}=${host}`)
        .join(' '),
    };
  }

  /**
   * Stores the current locations of the services, and returns the names of the added and the absent ones. Absent
   * services keep their last location, because their old scripts still have to stop them.
   */
  place(entries: readonly FolderEntry[]) {
    const names = new Set(entries.map(({ name }) => name));
    const added = [...names].filter((name) => !this.#places.has(name));
    const absent = [...this.#places.keys()].filter((name) => !names.has(name));
    for (const entry of entries) this.#places.set(entry.name, entry);
    this.#entries = entries;
    this.#addresses = {
      ...listVariable('KOI_CLIENT_ADDRESSES', clientAddressesOf(entries, this.#node)),
      ...listVariable('KOI_GROUP_ADDRESSES', groupAddressesOf(entries, this.#node)),
    };
    return { added, absent };
  }

  /** Why a script must not be run. Empty: it may be run. */
  objectionTo(service: string, action: Action): string {
    const entry = this.#places.get(service);
    if (entry?.objection === undefined) return '';
    if (entry.descends !== true || !TAKEDOWN_ACTIONS.has(action)) return entry.objection;
    // Another user may have changed the script since the services directory was read.
    const isOwn = isUnchanged(scriptFile(entry.place, action), scriptFingerprintIn(entry, action));
    return isOwn ? '' : entry.objection;
  }

  /** How to run a script now. Undefined: the service is unknown. */
  planOf(service: string, action: Action, environment: ScriptEnvironment): ScriptPlan | undefined {
    const { inSuspension } = this.#places.get(service) ?? {};
    const place = this.#placeOf(service, environment.held);
    if (place === undefined) return undefined;
    const settings = place.kind === 'directory' ? place.settings : undefined;
    const agentName = agentNameOf(settings ?? { agent: '' });
    const needsCgroup = inSuspension === 'frozen' || agentName === 'command' || agentName === 'ocf';
    const tree = needsCgroup ? this.#own.trees?.treeOf(service) : undefined;
    const isTakedown = TAKEDOWN_ACTIONS.has(action) || action === 'before-demote';
    const isRemoved = isTakedown && !existsSync(entryOf(place));
    const usual = isRemoved
      ? this.#scriptOfRemoved(service, place, action)
      : scriptAt(place, action, this.#workingDirectory);
    const isLocal = settings?.isLocalAgent === true && settings.shared.includes(action);
    const { script, agent = settings?.agent ?? '' }: AgentScript = isLocal
      ? this.#scriptOfLocalAgent(service, action, usual)
      : { script: usual };
    return {
      ...(this.objectionTo(service, action) === '' ? script : REFUSED),
      output: this.#own.output.fifoOf(service, action),
      environment: {
        ...this.#environment,
        KOI_SERVICE: service,
        KOI_ACTION: action,
        KOI_TELL: this.#own.reportFiles.directoryOf(service),
        ...scriptVariablesOf(environment, service),
        ...(settings &&
          agentName === 'virtual-ip' &&
          listVariable('KOI_SERVER_PORTS', serverPortsOf(this.#entries, settings))),
        ...(isDatabase(agentName) && { ...this.#addresses, ...sourcesVariable(environment) }),
        ...(agentName === 'files' && this.#certificates),
        ...(isRemoved && { KOI_IS_REMOVED: '1' }),
        ...(tree?.kind === 'cgroup' && { KOI_CGROUP: tree.directory }),
        // From the service's koi-service.yaml.
        KOI_AGENT: agent,
        ...settings?.variables,
      },
    };
  }

  /** K1: returns the directory and the environment for the command of a service's check. */
  checkPlaceOf(service: string): Pick<ScriptPlan, 'directory' | 'environment'> {
    const { place } = this.#places.get(service) ?? {};
    const directory = place?.kind === 'directory' ? place.directory : '/';
    return { directory, environment: { ...this.#environment, KOI_SERVICE: service } };
  }

  /** Returns what koi-deadman runs if a service is removed or moved after its plan was made. */
  removalOf(service: string, held: ScriptEnvironment['held']): Removal | undefined {
    const place = this.#placeOf(service, held);
    if (place === undefined || this.#places.get(service)?.objection !== undefined) return undefined;
    return {
      entry: entryOf(place),
      demote: this.#scriptOfRemoved(service, place, 'demote'),
      stop: this.#scriptOfRemoved(service, place, 'stop'),
    };
  }

  #placeOf(service: string, held: ScriptEnvironment['held']): ServicePlace | undefined {
    const found = this.#places.get(service)?.place;
    return held && found?.kind === 'directory' ? { ...found, settings: held } : found;
  }

  /**
   * Returns the script of a local agent, or its copy if the original is gone or cannot be run. `agent`: the directory
   * of that copy.
   */
  #scriptOfLocalAgent(service: string, action: Action, usual: ScriptPlace): AgentScript {
    // The frequent status relies on the last reading of the services directory, since a disk may hang.
    const isTrusted = action === 'status' && this.#places.get(service)?.noWayDown === undefined;
    const copyOf = (file: string) => this.#own.copies?.agentCopyOf(service, file);
    const needed = isTrusted ? [] : [usual.file, join(dirname(usual.file), FALLBACK)];
    const isBroken = needed.some((file) => copyOf(file) !== undefined && !canStart(file));
    const copy = isBroken ? copyOf(usual.file) : undefined;
    if (copy !== undefined) {
      const script = { ...usual, file: '/bin/sh', parameters: [copy.starter] };
      return { script, agent: copy.directory };
    }
    // koi-deadman runs this plan later. If the script is gone by then, that must not count as a success.
    return { script: TAKEDOWN_ACTIONS.has(action) ? { ...usual, kind: 'executable' } : usual };
  }

  /** Returns the script that takes a removed service down: its agent's, or the copy of its own. */
  #scriptOfRemoved(service: string, place: ServicePlace, action: Action): ScriptPlace {
    const script = scriptAt(place, action, this.#workingDirectory);
    if (place.kind === 'directory' && place.settings?.shared.includes(action))
      return { ...script, directory: '/' };
    const copy = this.#own.copies?.copyOf(service, script.file);
    if (copy !== undefined) {
      // A group's working directory is its own, which may go with the service.
      const { directory } = place.kind === 'directory' || this.#isGroup ? copy : script;
      return { kind: 'executable', directory, file: '/bin/sh', parameters: [copy.starter] };
    }
    // A demote script that the service never had counts as successful. Without a stop script its processes are killed.
    const isMissing = this.#places.get(service)?.missing?.includes(action) === true;
    return isMissing && action === 'demote' ? { ...script, directory: '/' } : script;
  }
}

/** Returns a variable with these words, or no variable if there are none. */
function listVariable(name: string, words: readonly string[]): Readonly<Record<string, string>> {
  return words.length === 0 ? {} : { [name]: words.join(' ') };
}

/** Returns the variable that tells a database from which addresses the hosts connect. */
function sourcesVariable({ members = [] }: ScriptEnvironment): Readonly<Record<string, string>> {
  const words = members.flatMap(({ name, sources = [] }) => sources.map((one) => `${name}=${one}`));
  return listVariable('KOI_MEMBER_SOURCES', words);
}

type ScriptPlace = Pick<ScriptPlan, 'kind' | 'directory' | 'file' | 'parameters'>;

/** The scripts that take a service down once its `entry` has left the services directory. */
export interface Removal {
  readonly entry: string;
  readonly demote: ScriptPlace;
  readonly stop: ScriptPlace;
}

function entryOf(place: ServicePlace): string {
  return place.kind === 'directory' ? place.directory : place.file;
}

interface AgentScript {
  readonly script: ScriptPlace;
  readonly agent?: string;
}

/**
 * Replaces a script that must not be run. This file does not exist, so the script fails for koi-runner and koi-deadman,
 * and they continue with the next step.
 */
const REFUSED: ScriptPlace = {
  kind: 'executable',
  directory: '/',
  file: '/dev/null/not-run',
  parameters: [],
};

function scriptAt(place: ServicePlace, action: Action, workingDirectory: string): ScriptPlace {
  const { kind } = place;
  const file = scriptFile(place, action);
  return kind === 'executable'
    ? { kind, directory: workingDirectory, file, parameters: [action] }
    : { kind, directory: place.directory, file, parameters: [] };
}

/**
 * Converts the core's data for a script into its KOI_… environment variables. `service` selects the standbys that count
 * as healthy.
 */
export function scriptVariablesOf(
  told: ScriptEnvironment,
  service = '',
): Readonly<Record<string, string>> {
  const { promoted, state, epoch, master, masterEpoch, reason, members = [] } = told;
  const { time, isTimeSet = false, value = '', kept = false, seal = false, inSync } = told;
  const healthy = members
    .filter((one) => one.healthyStandby || one.healthyIn?.includes(service))
    .map(({ name }) => name);
  return {
    KOI_IS_PROMOTED: promoted ? '1' : '0',
    KOI_STATE: state,
    KOI_EPOCH: String(epoch),
    KOI_MASTER: master ?? '',
    KOI_MASTER_ADDRESS: members.find(({ name }) => name === master)?.address ?? '',
    KOI_MASTER_EPOCH: String(masterEpoch ?? ''),
    ...(told.masterPromotedIn && { KOI_MASTER_PROMOTED_IN: String(told.masterPromotedIn) }),
    ...(told.masterPromoted && { KOI_MASTER_PROMOTED: told.masterPromoted.join('\n') }),
    KOI_MEMBERS: members.map(({ name, address }) => `${name}=${address}`).join(' '),
    ...(healthy.length > 0 && { KOI_HEALTHY_STANDBYS: healthy.join(' ') }),
    KOI_REASON: reason ?? '',
    ...(told.suspendFor && { KOI_SUSPEND_FOR: String(Math.round(told.suspendFor)) }),
    ...(told.resumes && { KOI_RESUME: '1' }),
    KOI_SUCCESSOR: told.successor ?? '',
    ...(told.isSwitchingOver && { KOI_SWITCHOVER: '1' }),
    ...(told.mayStepDown && { KOI_MAY_STEP_DOWN: '1' }),
    ...(told.beginsMaintenance && { KOI_BEGINS_MAINTENANCE: '1' }),
    KOI_TIME: time === undefined ? '' : String(Math.round(time)),
    ...(isTimeSet && { KOI_TIME_SET: '1' }),
    ...(told.isHurried && { KOI_HURRY: '1' }),
    KOI_VALUE: value,
    KOI_KEPT: kept ? '1' : '0',
    KOI_SEAL: seal ? '1' : '0',
    ...(told.lastPromotion && { KOI_LAST_PROMOTION: String(told.lastPromotion) }),
    KOI_IN_SYNC_NUMBER: String(inSync?.number ?? ''),
    KOI_IN_SYNC: (inSync?.members ?? []).join(' '),
    KOI_IN_SYNC_NEXT: (inSync?.next ?? []).join(' '),
    KOI_IN_SYNC_COMMITS: inSync?.commits ?? '',
    KOI_DATA_NEEDED: inSync?.needed?.data ?? '',
    KOI_DATA_HOST: inSync?.needed?.host ?? '',
  };
}
