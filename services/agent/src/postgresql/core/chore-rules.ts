// PostgreSQL's small corrections. Each compares what should be with what the last observation has shown (A3).
import type { Duration } from '@koi/lib/base/time';
import type { Invocation, Master } from '../../core/facts/invocation.ts';
import { clusterIdentityIn } from '../../core/stored/stored-value.ts';
import type { Source } from '../../core/synchronous/facts/snapshot.ts';
import { decideSlot, type Slot, type SlotMove } from './slot-rules.ts';

/** A new copy that is not consistent after this time may need WAL that the primary has removed. */
const START_MAX: Duration = 30_000;

export interface ChoreFacts {
  readonly invocation: Invocation;
  /** `consistent`: it gives koi no session, but is a standby with consistent data. */
  readonly server: 'primary' | 'standby' | 'consistent' | 'silent';
  readonly upFor: Duration;
  readonly source: Source | undefined;
  readonly receiver: { readonly isStreaming: boolean } | undefined;
  /** This host has lately logged in to the master. */
  readonly reachesMaster: boolean;
  /** koi's lines in pg_hba.conf need an update. */
  readonly lacksRules: boolean;
  /** koi's settings need to be rewritten or reloaded. */
  readonly lacksSettings: boolean;
  /** Commits wait for the agent's stand-in standby, which is no longer needed. */
  readonly isStandInSpare: boolean;
  readonly roleCorrection: string | undefined;
  /** The standbys' connections whose role was dropped, although there is a role koi again. */
  readonly orphans: readonly number[];
  readonly hasStandbySignal: boolean;
  /** koi has saved the rows of unlogged tables here, when a cleanly stopped primary became a standby. */
  readonly hasSavedRows: boolean;
  readonly slots: readonly Slot[];
  /** The slots that the server had as a standby, if it has been the primary since. */
  readonly standing: readonly string[] | undefined;
  readonly usesSlot: boolean;
  /** The slot that this standby used before koi. */
  readonly formerSlot: string | undefined;
  readonly usesArchive: boolean;
  /**
   * Which WAL koi has to help archive: an old primary's `own`, a predecessor's that is `inherited` now, and WAL that
   * archive_command has `refused`. Undefined if the server has not reported its settings.
   */
  readonly unarchived: Readonly<Record<'own' | 'inherited' | 'refused', boolean>> | undefined;
  readonly isArchiving: boolean;
  readonly keepsUnarchived: boolean;
}

function isMaster({ server, invocation }: ChoreFacts): boolean {
  return server === 'primary' && invocation.isPromoted && invocation.value !== '';
}

/** The master, if this standby receives its WAL. */
function followedMaster({
  invocation: { master },
  receiver,
  source,
}: ChoreFacts): Master | undefined {
  return receiver?.isStreaming && source?.epoch === master?.epoch ? master : undefined;
}

/** Whether this standby follows a master that accepts writes. Until then, an old primary may be promoted again. */
function isReplaced(facts: ChoreFacts): boolean {
  const master = followedMaster(facts);
  const { epoch = 0 } = clusterIdentityIn(facts.invocation.value) ?? {};
  return master !== undefined && epoch >= (master.promotedIn ?? master.epoch);
}

/** Returns the slots that an old primary had as a standby, once it is replaced. */
function standingSlots(facts: ChoreFacts): readonly string[] | undefined {
  return isReplaced(facts) ? facts.standing : undefined;
}

/** Returns the slots for which the slot rules choose the move `wanted`, each with the rule's name. */
function spareSlots(facts: ChoreFacts, wanted: SlotMove) {
  const hosts = facts.usesSlot && followedMaster(facts) ? facts.invocation.members : [];
  const formerFollowers = hosts.map(({ name }) => name);
  return facts.slots.flatMap((slot) => {
    const { rule, move } = decideSlot({ slot, standing: standingSlots(facts), formerFollowers });
    return move === wanted ? [{ name: slot.name, rule }] : [];
  });
}

/**
 * When each chore is due: if its rule returns a truthy value, which becomes the argument of its work. If the work
 * fails, so does a check with the chore's name.
 */
export const CHORE_RULES = {
  'admits-peers': ({ lacksRules }) => lacksRules,
  'own-settings': ({ lacksSettings }) => lacksSettings,
  // Commits should not depend on the agent for longer than necessary (A6).
  'ends-the-stand-in': ({ isStandInSpare }) => isStandInSpare,
  'role-koi': (facts) => isMaster(facts) && facts.roleCorrection,
  // A restored dump may drop and create the role between two observations.
  'reconnects-standbys': (facts) => isMaster(facts) && facts.orphans.length > 0 && facts.orphans,
  // Without this file, the server would be a second primary after its next start by anybody but koi.
  'stays-a-standby': ({ server, invocation, hasStandbySignal }) =>
    server === 'standby' && !invocation.isPromoted && !hasStandbySignal,
  // This primary had no slots as a standby, or is the first one.
  'lists-slots': (facts) => isMaster(facts) && facts.standing === undefined,
  'drops-old-slots': (facts) => standingSlots(facts) && spareSlots(facts, 'drop-old'),
  'drops-unused-slots': (facts) => spareSlots(facts, 'drop-unused')[0],
  // They no longer fit the other data.
  'drops-saved-rows': (facts) => facts.hasSavedRows && (isMaster(facts) || isReplaced(facts)),
  'claims-its-slot': ({ server, receiver, reachesMaster, usesSlot, source }) => {
    const mayLackIt = usesSlot && server !== 'silent' && receiver === undefined;
    return mayLackIt && reachesMaster && source?.epoch !== undefined && source.host;
  },
  'drops-former-slot': (facts) => {
    const [master, slot] = [followedMaster(facts), facts.formerSlot];
    return master && slot !== undefined && { host: master.name, slot };
  },
  'uses-the-archive': ({ server, invocation, source, usesArchive, upFor }) => {
    const { master, isSealing, isPromoted } = invocation;
    if (isPromoted || usesArchive || upFor <= START_MAX) return false;
    // Consistent data need more WAL only while they follow the master. Before that they have to seal, and a server
    // that asks the archive cannot.
    const follows = master !== undefined && !isSealing && source?.epoch === master.epoch;
    return server === 'silent' || (server === 'consistent' && follows);
  },
  'archives-the-rest': (facts) => {
    const { isArchiving, unarchived } = facts;
    if (isArchiving) return undefined;
    // During a promotion the server has no history yet. After a very short one, it may follow again already.
    const hasRole = isMaster(facts) || followedMaster(facts) !== undefined;
    if (unarchived?.inherited && hasRole) return 'inherited';
    if (unarchived?.own && !isMaster(facts)) return 'own';
    return unarchived?.refused && hasRole && 'refused';
  },
  'releases-archived-wal': ({ keepsUnarchived, unarchived }) =>
    keepsUnarchived && unarchived?.own === false,
} satisfies Record<string, (facts: ChoreFacts) => unknown>;

export type ChoreName = keyof typeof CHORE_RULES;

/**
 * The chores whose failure is only a warning. `archives-the-rest` is not among them: people must hear of WAL that
 * misses the archive, and this warning would send no message.
 */
export const HOUSEKEEPING: readonly ChoreName[] = [
  'lists-slots',
  'drops-old-slots',
  'drops-unused-slots',
  'drops-former-slot',
  'drops-saved-rows',
  'releases-archived-wal',
];

/** What the work of each chore gets. */
export type ChoreArguments = {
  [Name in ChoreName]: Exclude<ReturnType<(typeof CHORE_RULES)[Name]>, false | undefined>;
};
