// Remove or keep: which replication slots koi drops. A slot is the only record of how far its client has read.
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { listed } from '../../core/rules/differences.ts';
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import { slotOf } from './server-settings.ts';
import { isWalSlot } from './wal-slots.ts';

export interface Slot {
  readonly name: string;
  readonly isActive: boolean;
  readonly isPhysical: boolean;
  /** It is PostgreSQL's copy of a slot of the primary. */
  readonly isSynced: boolean;
}

export interface SlotFacts {
  readonly slot: Slot;
  /** Only on an old primary whose successor accepts writes: the slots that it had before, as a standby. */
  readonly standing: readonly string[] | undefined;
  /** On a standby that follows the master and has a slot there: the hosts that may have followed it. */
  readonly formerFollowers: readonly string[];
}

export type SlotMove = 'keep' | 'drop-old' | 'drop-unused';

/**
 * Whether this is koi's slot for one of these hosts. The prefix is not enough: a user's slot may start with koi_, too.
 */
function isOfHost({ name, isPhysical }: Slot, hosts: readonly string[]): boolean {
  return isPhysical && hosts.map(slotOf).includes(name);
}

export const SLOT_RULES: readonly NamedRule<SlotFacts, SlotMove>[] = [
  {
    name: 'keep-a-slot-in-use',
    about:
      'A slot stays while a client uses it, PostgreSQL copies it from the primary, or it keeps WAL for a host.',
    move: ({ slot }) =>
      slot.isActive || slot.isSynced || isWalSlot(slot.name) ? 'keep' : undefined,
  },
  {
    name: 'drop-a-slot-of-the-old-primary',
    about: 'An old primary drops the slots that it got as the primary: they would fill its disk.',
    move: ({ slot, standing }) =>
      standing === undefined || standing.includes(slot.name) ? undefined : 'drop-old',
  },
  {
    name: 'drop-the-slot-of-a-former-follower',
    about: 'A standby drops the slot of a host that no longer follows it.',
    move: ({ slot, formerFollowers }) =>
      isOfHost(slot, formerFollowers) ? 'drop-unused' : undefined,
  },
  { name: 'keep-the-slot', about: 'Every other slot stays.', move: () => 'keep' },
];

/** Decides whether koi keeps or drops a replication slot. Returns the move and the rule's name. */
export function decideSlot(facts: SlotFacts) {
  return firstRule(SLOT_RULES, facts);
}

interface PrimarySlot
  extends Readonly<Record<'isIdlePhysical' | 'isLogical' | 'mayFollow' | 'holdsRows', boolean>> {
  readonly name: string;
}

export const HOW_SLOTS_ARE_COPIED =
  'PostgreSQL copies a slot only while its client is reading, and only to a standby that was started with ' +
  'sync_replication_slots = on. That can take a minute';

/** For each standby, the failover slots of which it has a usable copy. */
export type SlotCopies = ReadonlyMap<string, readonly string[]>;

/** Returns the standbys that lack a usable copy of one of these failover slots. */
export function hostsLacking(slots: readonly string[], copies: SlotCopies): readonly string[] {
  return [...copies.keys()].filter((host) =>
    slots.some((name) => !copies.get(host)?.includes(name)),
  );
}

/** Returns the warning about the first failover slot that a standby lacks, or undefined if they have all. */
export function uncopiedSlotWarning(
  slots: readonly string[],
  copies: SlotCopies,
): string | undefined {
  const slot = slots.find((name) => hostsLacking([name], copies).length > 0);
  if (slot === undefined) return undefined;
  const hosts = listed(hostsLacking([slot], copies), 4);
  return (
    `the failover slot ${slot} has no usable copy on ${hosts}, so a takeover there would drop it with its unread ` +
    `changes. ${HOW_SLOTS_ARE_COPIED}. Wait for the copy, drop the slot, ${howToAccept('logical-slots')}`
  );
}

/** Returns the warning about a primary's logical slots that no standby can copy, or undefined if there are none. */
export function lostSlotsWarning(slots: readonly PrimarySlot[]): string | undefined {
  const lost = slots.filter(({ isLogical, mayFollow }) => isLogical && !mayFollow);
  if (lost.length === 0) return undefined;
  const names = listed(
    lost.map(({ name }) => name),
    3,
  );
  return (
    `every switchover and failover drops the logical slot ${names} with its unread changes. ` +
    `Drop the slot, use the failover slots of PostgreSQL 17, ${howToAccept('logical-slots')}`
  );
}

/** Returns a warning if an unused slot of a primary holds back VACUUM. */
export function unusedSlotWarnings(slots: readonly PrimarySlot[]): readonly string[] {
  const holder = slots.find(({ isIdlePhysical, holdsRows }) => isIdlePhysical && holdsRows);
  if (holder === undefined) return [];
  return [`the unused slot ${holder.name} is holding back VACUUM: drop it if its client is gone`];
}
