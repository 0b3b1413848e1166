// Writes the two files that koi-deadman needs for demoting services. `lease` has
// the end of the lease and the deadlines after it. `watch` has the promoted services and their demote and stop
// scripts. A root shell reads both, so every value is quoted. The next koi-runner and the wrappers of its
// scripts read `lease` too, and koi-watchdog reads both.
import { quotePath } from '@koi/lib/base/quote-path';
import type { Duration } from '@koi/lib/base/time';
import { deadmanTimes } from '@koi/lib/config/lost-lease-times';
import type { LeaseUpdate } from '../../core/facts/effect.ts';
import { cgroupMount } from '../process/cgroup-place.ts';
import type { ServiceTree } from '../process/process-tree.ts';
import type { Removal } from '../script/script-plan.ts';
import type { ScriptPlan } from '../script/script-wrapper.ts';
import type { FenceHook } from './fence.ts';

/**
 * Returns the content of koi-deadman's file `lease`: epoch, end, maintenance and the deadman's time limits. `lease.end`
 * must be in milliseconds since the host's boot.
 */
export function leaseText(lease: LeaseUpdate, heartbeat: Duration, hasWatchdog = false): string {
  const { epoch, end, demoteGrace, maintenance } = lease;
  const times = Object.entries(deadmanTimes({ demoteGrace, heartbeat, hasWatchdog }));
  const told = times.map(([name, time]) => `[${name}]=${time}`);
  return `${epoch} ${end} ${maintenance ? 1 : 0}\ntimes=(${told.join(' ')})\n`;
}

/** A service that is promoted, or may be. */
export interface WatchedService {
  readonly name: string;
  /** Undefined if it is demoted independently of the others. */
  readonly priority: number | undefined;
  readonly demote: ScriptPlan;
  readonly stop: ScriptPlan;
  readonly removal?: Removal | undefined;
  readonly tree: ServiceTree;
  /**
   * A file with the paths of further cgroups of the service, one per line, relative to `cgroupMount`. Absent if
   * it cannot have any.
   */
  readonly named?: string;
  /** Whether a kill of its cgroups ends all that it does as master. */
  readonly hasOnlyProcesses?: boolean;
  /** L1: whether it has never been promoted here, so that a failed stop leaves nothing behind. */
  readonly isOnlyAssumed?: boolean;
}

/** The arrays that koi-deadman reads, with a word for each service. */
const COLUMNS: Readonly<Record<string, (service: WatchedService) => string>> = {
  // Encoded, so that it is a single word in a result.
  id: ({ name }) => encodeURIComponent(name),
  needle: ({ name }) => orderNeedle(name),
  priority: ({ priority }) => String(priority ?? ''),
  cgroup: ({ tree }) => (tree.kind === 'cgroup' ? tree.directory : ''),
  named: ({ named }) => named ?? '',
  only_processes: ({ hasOnlyProcesses }) => (hasOnlyProcesses ? '1' : ''),
  only_assumed: ({ isOnlyAssumed }) => (isOnlyAssumed ? '1' : ''),
  service_entry: ({ removal }) => removal?.entry ?? '',
  groups: ({ tree }) => (tree.kind === 'groups' ? tree.file : ''),
};

/** The arrays that exist once for the demote script and once for the stop script. */
const SCRIPT_COLUMNS: Readonly<Record<string, (script: ScriptPlan) => string>> = {
  file: ({ file }) => file,
  directory: ({ directory }) => directory,
  argument: ({ parameters }) => parameters[0] ?? '',
  optional: ({ kind }) => (kind === 'directory' ? '1' : '0'),
  output: ({ output }) => output,
};

const ACTIONS = ['demote', 'stop'] as const;

const ALL_COLUMNS = [
  ...Object.entries(COLUMNS),
  ...ACTIONS.flatMap((action) =>
    Object.entries(SCRIPT_COLUMNS).map(
      ([name, word]) => [`${action}_${name}`, (one: WatchedService) => word(one[action])] as const,
    ),
  ),
  ...ACTIONS.flatMap((action) =>
    Object.entries(SCRIPT_COLUMNS).map(([name, word]) => {
      const ofRemoved = (one: WatchedService) => word({ ...one[action], ...one.removal?.[action] });
      return [`removed_${action}_${name}`, ofRemoved] as const;
    }),
  ),
];

/**
 * Returns the content of koi-deadman's file `watch`: bash assignments with the fence hook, and with the promoted
 * services and their demote and stop scripts, in the order of demotion.
 */
export function watchText(
  services: readonly WatchedService[],
  fence: FenceHook | undefined,
): string {
  const ordered = services.toSorted(byDemotion);
  const lines = [
    // Until it has to act, koi-deadman reads only this line.
    `# ${ordered.length} promoted`,
    `fence=${quotePath(fence?.file ?? '')}`,
    `fence_environment=${environmentText(fence?.environment ?? {})}`,
    `cgroup_mount=${quotePath(cgroupMount() ?? '/dev/null')}`,
  ];
  const rows = ordered.map(rowOf);
  for (const [column, [name]] of ALL_COLUMNS.entries())
    lines.push(`${name}=(${rows.map(({ words }) => words[column]).join(' ')})`);
  for (const [index, row] of rows.entries())
    for (const action of ACTIONS) lines.push(`${action}_environment_${index}=${row[action]}`);
  return `${lines.join('\n')}\n`;
}

/** A service's word in each column, and the environments of its scripts, all quoted. */
interface Row {
  readonly words: readonly string[];
  readonly demote: string;
  readonly stop: string;
}

/** Caches the rows, because each promotion and demotion rewrites the file with all other services. */
const knownRows = new WeakMap<WatchedService, Row>();

function rowOf(service: WatchedService): Row {
  const row = knownRows.get(service) ?? {
    words: ALL_COLUMNS.map(([, word]) => quotePath(word(service))),
    demote: environmentText(service.demote.environment),
    stop: environmentText(service.stop.environment),
  };
  knownRows.set(service, row);
  return row;
}

/**
 * Returns the JSON fragment by which koi-deadman finds the running scripts of this service. It occurs in their `order`
 * files, and in no others.
 */
export function orderNeedle(name: string): string {
  return `"service":${JSON.stringify(name)}`;
}

// From high to low priority. Services without priority come first, because they wait for no other.
function byDemotion(one: WatchedService, other: WatchedService): number {
  const left = one.priority ?? Number.POSITIVE_INFINITY;
  const right = other.priority ?? Number.POSITIVE_INFINITY;
  if (left !== right) return left > right ? -1 : 1;
  return one.name < other.name ? -1 : 1;
}

function environmentText(environment: Readonly<Record<string, string>>): string {
  return arrayText(Object.entries(environment).map(([name, value]) => `${name}=${value}`));
}

function arrayText(words: readonly string[]): string {
  return `(${words.map(quotePath).join(' ')})`;
}
