// Each server keeps WAL for each other host, since it may be the next primary. It does so with a slot that the agent
// advances. No standby connects to that slot: so it holds back no VACUUM, and no takeover depends on it.
import { formatBytes } from '@koi/lib/base/byte-size';
import { slotOf } from './server-settings.ts';

/** No name of `slotOf` starts like this. */
const PREFIX = 'koi__wal_';

/** PostgreSQL cuts longer names. */
const NAME_MAX = 63;

/** The smallest advance of a slot. The server removes only whole segments, which usually have this size. */
const STEP = 16n << 20n;

/** How much WAL a slot may keep for a rewind, or without a warning. It is PostgreSQL's default for max_wal_size. */
const USUAL_WAL_BYTES = 1n << 30n;

/** Returns the name of the slot with which other servers keep WAL for this host. No standby connects to that slot. */
export function walSlotOf(host: string): string {
  return slotOf(host).replace('koi_', PREFIX).slice(0, NAME_MAX);
}

/** Whether this is the name of a slot with which koi keeps WAL for another host. */
export function isWalSlot(name: string): boolean {
  return name.startsWith(PREFIX);
}

export interface WalFacts {
  /** This host. A snapshot of another one's data has a slot for it. */
  readonly host: string;
  /** False for a read replica, and for a server that somebody has started without koi. */
  readonly keepsWal: boolean;
  /** The other hosts that koi has not forgotten. `flushed` is undefined while one does not follow the primary. */
  readonly hosts: readonly {
    readonly name: string;
    readonly isInSync: boolean;
    readonly flushed: bigint | undefined;
  }[];
  /** `start` is null if the slot is lost, or has never been used. */
  readonly slots: readonly {
    readonly name: string;
    readonly start: bigint | null;
    readonly isIdlePhysical: boolean;
  }[];
  /** No slot advances further: on a standby it is the position of the replay. */
  readonly end: bigint;
  /** The last checkpoint: where its replay begins, and its own record. */
  readonly checkpoint: { readonly redo: bigint; readonly record: bigint };
  /** From here on, the archive may lack the WAL of other hosts. */
  readonly unarchived: bigint | undefined;
  readonly freeBytes: bigint;
  /** How many further slots koi may take. Negative if it has to give some back. */
  readonly spareSlots: number;
}

export type SlotChange =
  | { readonly kind: 'create'; readonly slot: string }
  | { readonly kind: 'advance'; readonly slot: string; readonly to: bigint }
  | { readonly kind: 'drop'; readonly slot: string; readonly why: string };

function least(...positions: readonly bigint[]): bigint {
  return positions.reduce((one, other) => (one < other ? one : other));
}

/**
 * Returns how far a slot may advance whose host has reached `reached`. A rewind begins at the last checkpoint that both
 * hosts have, and a new primary archives what the old one has left. Both give way before the disk fills.
 */
function neededFrom(reached: bigint, { checkpoint, unarchived, end, freeBytes }: WalFacts): bigint {
  const shared = reached > checkpoint.record ? checkpoint.redo : 0n;
  const forRewind = reached - least(reached - shared, USUAL_WAL_BYTES);
  const wanted = least(forRewind, unarchived ?? forRewind);
  return least(reached, end - least(end - wanted, freeBytes / 2n));
}

/**
 * Returns which slots to create, advance or drop, so that this server keeps the WAL that other hosts need without
 * filling its disk. Also returns warnings for the administrator.
 */
export function planWalSlots(facts: WalFacts) {
  const { keepsWal, hosts, slots, end, freeBytes, spareSlots } = facts;
  const changes: SlotChange[] = [];
  const warnings: string[] = [];
  let spare = spareSlots;
  const drop = (slot: string, why: string) => {
    changes.push({ kind: 'drop', slot, why });
    spare += 1;
  };
  const idle = slots.filter(({ isIdlePhysical }) => isIdlePhysical);
  // With sync_replication_slots a host has a second slot, which it creates again when it returns.
  for (const { name: second, start } of idle) {
    const host = hosts.find(({ name }) => slotOf(name) === second);
    // Of a forgotten host, only its other slot shows that this one is koi's.
    const isOwn =
      host ?? idle.find(({ name }) => isWalSlot(name) && name.replace(PREFIX, 'koi_') === second);
    if (start && isOwn && !host?.isInSync) drop(second, 'it would hold back VACUUM');
  }
  // koi forgets a host after half an hour, and its repair may take longer. So only the limits end its slot.
  const flushedFor = (slot: string) => hosts.find(({ name }) => walSlotOf(name) === slot)?.flushed;
  const isAway = ({ name }: { name: string }) => Number(flushedFor(name) === undefined);
  const own = idle.filter(({ name }) => isWalSlot(name));
  for (const { name: slot, start } of own.toSorted((one, other) => isAway(one) - isAway(other))) {
    const flushed = flushedFor(slot) ?? start ?? end;
    const reached = least(flushed, end);
    const to = neededFrom(reached, facts);
    if (!keepsWal || slot === walSlotOf(facts.host))
      drop(slot, 'this server does not keep WAL for that host');
    else if (start === null) drop(slot, 'PostgreSQL has invalidated it');
    else if (end - reached > freeBytes)
      drop(slot, 'its WAL takes up more space than is left on the disk');
    else if (spare < 0) drop(slot, 'max_replication_slots has almost been reached');
    else if (to - start >= STEP) changes.push({ kind: 'advance', slot, to });
    else if (flushedFor(slot) === undefined && end - start > USUAL_WAL_BYTES)
      warnings.push(
        `a slot is retaining ${formatBytes(end - start)} of WAL for an absent host. ` +
          `If that host is gone for good, run this on each server: select pg_drop_replication_slot('${slot}')`,
      );
  }
  for (const { name, isInSync, flushed } of hosts) {
    const slot = walSlotOf(name);
    // A host that is away needs older WAL than a new slot would keep.
    const isOfUse = flushed === undefined ? isInSync : end - flushed <= freeBytes;
    if (!isOfUse || freeBytes < STEP || slots.some((one) => one.name === slot)) continue;
    if (spare > 0) changes.push({ kind: 'create', slot });
    else
      warnings.push(
        `there is no free replication slot to keep WAL for ${name}: raise max_replication_slots`,
      );
    spare -= 1;
  }
  return { changes, warnings };
}
