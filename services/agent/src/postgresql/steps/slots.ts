// Replication slots: those of clients, and with PostgreSQL 17 those of the standbys.

import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { namesIn, rareTextOf, removeDurably, replaceDurably } from '../../io/owned-files.ts';
import { logRule } from '../../io/rule-log.ts';
import { unlessAborted } from '../../io/waiting.ts';
import { quoted } from '../core/server-settings.ts';
import { isWalSlot } from '../core/wal-slots.ts';
import type { Instance } from '../server/instance.ts';

/** A primary lists in this file the slots that it had as a standby. */
export const STANDING_SLOTS = 'koi.slots';

const ANSWER_MAX: Duration = 2_000;

function dropSlotsSql(condition: string): string {
  return `select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active and ${condition}`;
}

/**
 * Returns the name of the slot that this server uses on its primary, or undefined if it uses none. Each standby needs
 * one with sync_replication_slots, by which logical slots follow the primary.
 */
export function ownSlot({ run }: Instance): string | undefined {
  return run.commandLine.get('primary_slot_name') || undefined;
}

/**
 * Creates this standby's replication slot, if it uses one, on the host that it is about to follow. A failure is only
 * logged, and a chore tries again.
 */
export async function claimSlot(instance: Instance, host: string, task: Task): Promise<void> {
  const slot = ownSlot(instance);
  if (slot === undefined) return;
  const name = quoted(slot);
  const claim = instance.withPeer(host, ANSWER_MAX, async (session) => {
    await session.run(dropSlotsSql(`slot_name = ${name} and wal_status = 'lost'`));
    await session.run(`select pg_create_physical_replication_slot(${name})
      where not exists (select from pg_replication_slots where slot_name = ${name})`);
  });
  const told = claim.catch((error) =>
    task.say(`cannot create the slot ${slot} on ${host} yet: ${messageOf(error)}`),
  );
  await unlessAborted(told, task.signal);
}

/**
 * Writes the names of this standby's slots to koi.slots before a promotion: they must survive its time as the primary.
 * Clients wait meanwhile, so an empty list is left to the chore lists-slots.
 */
export async function recordStandingSlots(instance: Instance): Promise<void> {
  const file = instance.inData(STANDING_SLOTS);
  const slots = namesIn(instance.inData('pg_replslot')).filter((name) => !isWalSlot(name));
  if (slots.length > 0 && !existsSync(file)) await replaceDurably(file, slots.join('\n'));
}

/**
 * Returns the names of the slots that this server had before its promotion. Undefined if it has not been the primary
 * since it last dropped its old slots.
 */
export function readStandingSlots(instance: Instance): readonly string[] | undefined {
  return rareTextOf(instance.inData(STANDING_SLOTS))?.split(/\s+/);
}

/** A slot that slot-rules.ts drops. */
export interface SpareSlot {
  readonly name: string;
  readonly rule: string;
}

/** Drops a replication slot of this server unless it is in use, and logs the rule that has decided so. */
export async function dropSlot(
  instance: Instance,
  { name, rule }: SpareSlot,
  task: Task,
): Promise<void> {
  logRule(task, rule, `drop ${name}`);
  await instance.local.run(dropSlotsSql('slot_name = $1'), [name]);
}

/**
 * Drops these slots of an old primary, and removes koi's list of its earlier slots. Their clients use the new primary
 * now, and a slot without a client keeps WAL.
 */
export async function dropOldSlots(
  instance: Instance,
  slots: readonly SpareSlot[],
  task: Task,
): Promise<void> {
  const master = instance.invocation.master?.name;
  for (const slot of slots) {
    await dropSlot(instance, slot, task);
    task.say(
      `dropped the old primary's replication slot ${slot.name}, which would have filled this disk. ` +
        `Unless ${master} has the same slot, its client needs a new one there, and may have missed changes`,
    );
  }
  await removeDurably(instance.inData(STANDING_SLOTS));
}

/**
 * Drops on the master the slot that this standby used before koi, unless it is in use. It would fill the master's disk.
 */
export async function dropFormerSlot(
  instance: Instance,
  master: string,
  slot: string,
  task: Task,
): Promise<void> {
  const statement = dropSlotsSql(`slot_type = 'physical' and slot_name = ${quoted(slot)}`);
  await instance.withPeer(master, ANSWER_MAX, (session) => session.run(statement));
  task.say(
    `dropping the replication slot ${slot} on ${master} unless it is in use. ` +
      'This standby used it before koi managed the server',
  );
  instance.run.setFlags({ formerSlot: undefined });
}
