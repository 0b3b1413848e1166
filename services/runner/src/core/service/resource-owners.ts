// M17: decides which of two services of this host may run, if both name the same data, port, unit or address. Usually
// one is a copy of the other's directory. Only what koi has seen counts: the order of names and the dates of files say
// nothing about which one is the original.
import type { Bulletin } from '@koi/lib/protocol/bulletin';
import { type Clash, clashOf, isShareable, type Resource } from '@koi/lib/services/resource-clash';

/** A service that one of this host's groups supervises, according to the runner's record. */
export interface Holder {
  readonly name: string;
  readonly path: string;
  /** The resources named by the settings with which its scripts currently run. */
  readonly resources: readonly Resource[];
  readonly isInUse: boolean;
  readonly isOnProbation: boolean;
}

/** A service in the directory of one of this host's groups. */
export interface Claimant {
  readonly name: string;
  readonly path: string;
  readonly resources: readonly Resource[];
  /** Its entry in the record. Undefined if its group does not supervise it. */
  readonly holder: Holder | undefined;
  /** M6: whether it has processes from before the loss of the record. */
  readonly hasProcesses: boolean;
  /** K7: whether an earlier koi-runner has supervised it with these settings, according to the track record. */
  readonly isRemembered: boolean;
  /** M6: whether the record of its group is lost, and the track record has to stand in for it. */
  readonly isRecordLost: boolean;
  /** The bulletin of its group. Undefined until a leader is heard. */
  readonly bulletin: Bulletin | undefined;
}

export interface Ruling {
  /**
   * `refused`: none of its scripts runs. `unchanged`: it continues with its previous settings. `shared`: both have
   * run before, so both continue. `contested`: nothing shows which is the original, so neither runs.
   * `pending`: the same, until the leader is heard.
   */
  readonly kind: 'refused' | 'unchanged' | 'shared' | 'contested' | 'pending';
  readonly clash: Clash;
  readonly rival: Pick<Claimant, 'name' | 'path'>;
}

/** How well this host's record supports a claim. */
const STANDING = {
  none: 0,
  remembered: 1,
  hasProcesses: 2,
  supervised: 3,
  neverBegun: 4,
  holds: 5,
} as const;

function standingOf(claimant: Claimant, resource: Resource): number {
  const { holder, hasProcesses, isRemembered, isRecordLost } = claimant;
  if (holder === undefined && hasProcesses) return STANDING.hasProcesses;
  if (holder === undefined)
    return isRemembered && isRecordLost ? STANDING.remembered : STANDING.none;
  if (clashOf(holder.resources, [resource]) === undefined) return STANDING.supervised;
  return holder.isOnProbation && !holder.isInUse ? STANDING.neverBegun : STANDING.holds;
}

/**
 * What is known of a service. Each fact outweighs all lesser ones together. This host's memory counts for little, since
 * the cluster may have changed while the host was off.
 */
const EVIDENCE = { home: 1, memory: 2, worksOnMaster: 4, value: 8, inSyncSet: 16 } as const;

function evidenceOf(
  { name, isRemembered }: Claimant,
  { inSync, values, proven, homes }: Bulletin,
): number {
  return (
    (inSync.some(({ service }) => service === name) ? EVIDENCE.inSyncSet : 0) +
    (values.some(({ service }) => service === name) ? EVIDENCE.value : 0) +
    (proven.includes(name) ? EVIDENCE.worksOnMaster : 0) +
    (isRemembered ? EVIDENCE.memory : 0) +
    (homes?.own.includes(name) ? EVIDENCE.home : 0)
  );
}

/** The directory of a service's group. */
function folderOf({ path }: Claimant): string {
  return path.slice(0, path.lastIndexOf('/'));
}

type Outcome = 'wins' | 'loses' | 'shared' | 'contested' | 'pending';

/** Returns how a clash ends for the first of two services. */
function outcomeOf(one: Claimant, rival: Claimant, clash: Clash): Outcome {
  const [own, other] = [standingOf(one, clash[1]), standingOf(rival, clash[0])];
  if (own !== other) return own > other ? 'wins' : 'loses';
  // Both are running, and stopping either would also stop the other one's resource.
  if (own === STANDING.holds) return 'shared';
  if (one.bulletin === undefined || rival.bulletin === undefined) return 'pending';
  const [known, rivals] = [evidenceOf(one, one.bulletin), evidenceOf(rival, rival.bulletin)];
  if (known !== rivals) return known > rivals ? 'wins' : 'loses';
  // Existing configurations may have such pairs, such as two equal workers. In one group they cannot have two masters.
  const isSafe = known >= EVIDENCE.worksOnMaster || folderOf(one) === folderOf(rival);
  return isSafe && isShareable(clash) ? 'shared' : 'contested';
}

/** Whether a service is running with earlier settings, which it can keep. Its name alone counts as one resource. */
function hasPreviousSettings({ holder }: Claimant): boolean {
  return holder?.isInUse === true && holder.resources.length > 1;
}

/**
 * Returns a ruling for each service of the directories that may not simply run. `holders`: the services in the records
 * of all groups, also those that have left their directory.
 */
export function ruleOnClashes(
  claimants: readonly Claimant[],
  holders: readonly Holder[],
): ReadonlyMap<Claimant, Ruling> {
  const rulings = new Map<Claimant, Ruling>();
  let disputes = claimants.flatMap((one) =>
    claimants.flatMap((rival) => {
      const clash = one === rival ? undefined : clashOf(one.resources, rival.resources);
      return clash ? { one, rival, clash, outcome: outcomeOf(one, rival, clash) } : [];
    }),
  );
  // A service that has lost one clash cannot win another.
  for (const _ of claimants) {
    const losses = disputes.filter(({ outcome }) => outcome === 'loses');
    const final = losses.filter(({ rival }) => !losses.some(({ one }) => one === rival));
    if (losses.length === 0) break;
    for (const { one, rival, clash } of final.length > 0 ? final : losses)
      rulings.set(one, { kind: hasPreviousSettings(one) ? 'unchanged' : 'refused', clash, rival });
    disputes = disputes.filter(({ one, rival }) => !rulings.has(one) && !rulings.has(rival));
  }
  for (const kind of ['pending', 'contested', 'shared'] as const) {
    for (const { one, rival, clash, outcome } of disputes) {
      if (outcome !== kind || rulings.has(one)) continue;
      const isKept = kind !== 'shared' && hasPreviousSettings(one);
      rulings.set(one, { kind: isKept ? 'unchanged' : kind, clash, rival });
    }
  }
  for (const one of claimants) {
    const ruling = rulings.has(one) ? undefined : waitForStop(one, holders, claimants);
    if (ruling !== undefined) rulings.set(one, ruling);
  }
  return rulings;
}

/**
 * Refuses a new service while another one still runs with a resource that its directory no longer names, as after a
 * rename. M16 does that for a service of the same name.
 */
function waitForStop(
  { name, resources, holder }: Claimant,
  holders: readonly Holder[],
  claimants: readonly Claimant[],
): Ruling | undefined {
  if (holder !== undefined) return undefined;
  for (const rival of holders) {
    const clash = rival.isInUse && rival.name !== name && clashOf(resources, rival.resources);
    if (!clash) continue;
    const named = claimants.find((one) => one.holder === rival)?.resources ?? [];
    if (clashOf(resources, named) === undefined) return { kind: 'refused', clash, rival };
  }
  return undefined;
}
