// Moves the slots as wal-slots.ts plans. It is no chore: a takeover must not wait for it, and in maintenance a slot
// that stood still would keep all WAL.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../core/facts/check.ts';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import { inSyncOf } from '../../core/stored/stored-value.ts';
import { freeBytesIn } from '../../io/data-directory.ts';
import { now } from '../../io/waiting.ts';
import { archiveNeedsFrom } from '../core/archive-backlog.ts';
import {
  hostsLacking,
  lostSlotsWarning,
  type SlotCopies,
  uncopiedSlotWarning,
  unusedSlotWarnings,
} from '../core/slot-rules.ts';
import { lsnOf } from '../core/wal-names.ts';
import { planWalSlots, type SlotChange, walSlotOf } from '../core/wal-slots.ts';
import { storeBacklog } from '../server/backlog-file.ts';
import type { Instance } from '../server/instance.ts';
import { type Receivers, type ServerStatus, SLOTS } from '../server/questions.ts';
import { ownSlot } from './slots.ts';

/** The number of slots that stay free for backups, copies and subscribers. */
const SLOTS_OF_OTHERS = 2;

const CHANGE_MAX: Duration = 30_000;

const STATEMENTS: Readonly<Record<SlotChange['kind'], string>> = {
  create: 'select pg_create_physical_replication_slot($1, true)',
  advance: 'select pg_replication_slot_advance($1, $2)',
  drop: 'select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = $1 and not active',
};

/** What the other hosts have answered at their last login. */
interface Heard {
  /** The positions of the master's standbys. */
  readonly receivers: Receivers;
  readonly copies: SlotCopies;
}

export interface SlotFindings {
  /** The checks that warn about slots. */
  readonly checks: readonly Check[];
  /** The standbys that lack a copy of one of this primary's failover slots. */
  readonly lacking: readonly string[];
}

/** Creates, advances and drops the slots with which this server keeps WAL for the other hosts. */
export async function keepWal(
  instance: Instance,
  serverStatus: ServerStatus,
  heard: Heard,
  segmentBytes: number,
): Promise<SlotFindings> {
  const { invocation, run, settings } = instance;
  // koi-runner has not heard of the hosts, or there has been no primary yet.
  if (invocation.members.length === 0 || invocation.value === '')
    return { checks: [], lacking: [] };
  const { slots, most, checkpoint } = await instance.local.ask(SLOTS);
  const end = (serverStatus.isStandby ? serverStatus.replayed : serverStatus.flushed) ?? 0n;
  const receivers = serverStatus.isStandby
    ? [...heard.receivers, { name: invocation.master?.name, flushed: end }]
    : serverStatus.senders.filter(({ role }) => role === 'koi');
  // If the server was started without koi, nobody would advance the slots.
  const keepsWal =
    serverStatus.file === run.pathOf('postgresql.conf') && !isReadReplica(invocation);
  const others = invocation.members.filter(({ name }) => keepsWal && name !== invocation.host);
  const hosts = others.map(({ name }) => {
    const own = receivers.filter((one) => one.name === name || one.name === walSlotOf(name));
    const flushed = own.flatMap((one) => one.flushed ?? []).at(-1);
    return { name, flushed, isInSync: inSyncOf(invocation).members.includes(name) };
  });
  // With sync_replication_slots, each standby needs a further slot here after a promotion.
  const promised = serverStatus.isStandby && ownSlot(instance) !== undefined ? hosts.length : 0;
  const spareSlots = most - slots.length - promised - SLOTS_OF_OTHERS;
  const freeBytes = BigInt(freeBytesIn(instance.inData('pg_wal')));
  const { changes, warnings } = planWalSlots({
    host: invocation.host,
    keepsWal,
    hosts,
    slots,
    end,
    checkpoint,
    unarchived: archiveNeedsFrom(run.flags, serverStatus.isStandby, BigInt(segmentBytes)),
    freeBytes,
    spareSlots,
  });
  if (!serverStatus.isStandby) warnings.push(...unusedSlotWarnings(slots));
  // On a full disk, the slots must still advance.
  await storeBacklog(instance, serverStatus.isStandby).catch((error) =>
    warnings.push(`koi cannot record which WAL has not been archived yet: ${messageOf(error)}`),
  );
  // A failure must not hide the slots that a step-down would drop.
  await changeSlots(instance, changes).catch((error) =>
    warnings.push(cannotKeepWal(messageOf(error))),
  );
  const mayLose = serverStatus.isStandby || settings.mayLose.includes('logical-slots');
  const guarded = mayLose ? [] : slots;
  const following = guarded
    .filter(({ mayFollow, start }) => mayFollow && start !== null)
    .map(({ name }) => name);
  const loss = lostSlotsWarning(guarded) ?? uncopiedSlotWarning(following, heard.copies);
  const checks = [
    checkOf('replication-slots', 'warning', warnings.join('. ') || undefined, now()),
    checkOf('keeps-logical-slots', 'warning', loss, now(), 'step-down'),
  ].filter(({ result }) => result !== 'passed');
  return { checks, lacking: hostsLacking(following, heard.copies) };
}

/** Returns the checks for a `keepWal` that has failed or hangs. A primary may then have slots that koi has not seen. */
export function unseenSlotChecks(
  { settings }: Instance,
  isPrimary: boolean,
  why: string,
): readonly Check[] {
  const upkeep = checkOf('replication-slots', 'warning', cannotKeepWal(why), now());
  if (!isPrimary || settings.mayLose.includes('logical-slots')) return [upkeep];
  const text = `koi cannot look for logical slots: ${why}. Correct that, ${howToAccept('logical-slots')}`;
  return [upkeep, checkOf('keeps-logical-slots', 'warning', text, now(), 'step-down')];
}

function cannotKeepWal(why: string): string {
  return `koi cannot keep WAL for the other hosts: ${why}`;
}

async function changeSlots(instance: Instance, changes: readonly SlotChange[]): Promise<void> {
  if (changes.length === 0) return;
  // These statements wait for the disk, and the status queries must not wait behind them.
  await instance.withServer(CHANGE_MAX, async (session) => {
    for (const change of changes) {
      const { kind, slot } = change;
      await session.run(STATEMENTS[kind], kind === 'advance' ? [slot, lsnOf(change.to)] : [slot]);
      if (kind === 'drop')
        instance.agent.log(`dropped the replication slot ${slot}: ${change.why}`);
    }
  });
}
