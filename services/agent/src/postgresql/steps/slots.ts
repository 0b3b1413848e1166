// Replication slots: those of clients, and with PostgreSQL 17 those of the standbys.

import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { namesIn, rareTextOf, removeDurably, replaceDurably } from '../../io/owned-files.ts';
import { tellRule } from '../../io/rule-log.ts';
import { unlessAborted } from '../../io/waiting.ts';
import { quoted } from '../core/server-settings.ts';
import { isWalSlot } from '../core/wal-slots.ts';
import type { Instance } from '../server/instance.ts';

/** A primary lists in this file the slots that it had as a standby. */
export const STANDING_SLOTS = 'koi.slots';

const answerMax: Duration = 2_000;

function dropping(condition: string): string {
  return `select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active and ${condition}`;
}

/** With sync_replication_slots, logical slots follow the primary. Each standby then needs a slot of its own there. */
export function ownSlot({ run }: Instance): string | undefined {
  return run.commandLine.get('primary_slot_name') || undefined;
}

/** Creates this standby's slot on the host that it is about to follow. If that fails, the chore tries again. */
export async function claimSlot(instance: Instance, host: string, task: Task): Promise<void> {
  const slot = ownSlot(instance);
  if (slot === undefined) return;
  const name = quoted(slot);
  const claim = instance.withPeer(host, answerMax, async (session) => {
    await session.run(dropping(`slot_name = ${name} and wal_status = 'lost'`));
    await session.run(`select pg_create_physical_replication_slot(${name})
      where not exists (select from pg_replication_slots where slot_name = ${name})`);
  });
  const told = claim.catch((error) =>
    task.say(`cannot create the slot ${slot} on ${host} yet: ${messageOf(error)}`),
  );
  await unlessAborted(told, task.signal);
}

/**
 * Slots that this standby has now must survive its time as the primary. Clients wait meanwhile, so the chore
 * lists-slots writes an empty list later.
 */
export async function listStandingSlots(instance: Instance): Promise<void> {
  const file = instance.inData(STANDING_SLOTS);
  const slots = namesIn(instance.inData('pg_replslot')).filter((name) => !isWalSlot(name));
  if (slots.length > 0 && !existsSync(file)) await replaceDurably(file, slots.join('\n'));
}

/** Undefined if this server has not been the primary since it last dropped its old slots. */
export function readStandingSlots(instance: Instance): readonly string[] | undefined {
  return rareTextOf(instance.inData(STANDING_SLOTS))?.split(/\s+/);
}

/** A slot that slot-rules.ts drops. */
export interface SpareSlot {
  readonly name: string;
  readonly rule: string;
}

export async function dropSlot(
  instance: Instance,
  { name, rule }: SpareSlot,
  task: Task,
): Promise<void> {
  tellRule(task, rule, `drop ${name}`);
  await instance.local.run(dropping('slot_name = $1'), [name]);
}

/** The slots of an old primary: their clients use the new one now, and a slot without a client keeps WAL. */
export async function dropOldSlots(
  instance: Instance,
  slots: readonly SpareSlot[],
  task: Task,
): Promise<void> {
  const master = instance.invocation.master?.name;
  for (const slot of slots) {
    await dropSlot(instance, slot, task);
    task.say(
      `drops the replication slot ${slot.name} of the old primary, which would fill this disk: ` +
        `unless ${master} has it too, its client needs a new one there, and may have missed changes`,
    );
  }
  await removeDurably(instance.inData(STANDING_SLOTS));
}

/** The slot that this standby used before koi would fill the primary's disk. */
export async function dropFormerSlot(
  instance: Instance,
  master: string,
  slot: string,
  task: Task,
): Promise<void> {
  const statement = dropping(`slot_type = 'physical' and slot_name = ${quoted(slot)}`);
  await instance.withPeer(master, answerMax, (session) => session.run(statement));
  task.say(
    `drops the replication slot ${slot} on ${master} that this standby had before koi, unless it is in use`,
  );
  instance.run.setFlags({ formerSlot: undefined });
}
