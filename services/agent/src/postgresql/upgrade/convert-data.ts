// Converts the old primary's data. To koi's rules the result is the same database with more WAL in the same timeline,
// so positions never fall, and the next promotion takes a timeline that no archive has.
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import { createDurably, namesIn, writeSynced } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { segmentName } from '../core/wal-names.ts';
import { withLocal } from '../server/local-session.ts';
import { identityOf, writeOrigin } from '../server/origin-file.ts';
import { pidFileOf } from '../server/postmaster.ts';
import { textsFrom } from '../server/questions.ts';
import { STANDING_SLOTS } from '../steps/slots.ts';
import { writePatch } from './data-patch.ts';
import { shutdownCheckpointOf } from './freeze-data.ts';
import { moveWal, syncHost } from './next-data.ts';
import { runPgUpgrade } from './pg-upgrade.ts';
import { withPrivateServer } from './private-server.ts';
import { controlOf, type UpgradedHost } from './upgraded-host.ts';

const SLOT_DATABASES = textsFrom(
  `select distinct database from pg_replication_slots where slot_type = 'logical'`,
);

/**
 * Drops and recreates a database's logical slots. pg_upgrade has recreated them in the same way, after checking that
 * their clients have read everything.
 */
const RENEW_SLOTS = `do $$ declare slot record; begin
  for slot in select * from pg_replication_slots where database = current_database() loop
    perform pg_drop_replication_slot(slot.slot_name);
    perform pg_create_logical_replication_slot(slot.slot_name, slot.plugin, false, slot.two_phase, slot.failover);
  end loop; end $$`;

/** Moves the converted data back to the old timeline, since pg_upgrade starts at timeline 1 again. */
async function continueTimeline(host: UpgradedHost, timeline: number): Promise<void> {
  const { old, next } = host;
  const { checkpoint, segmentBytes } = await controlOf(next);
  const size = BigInt(segmentBytes);
  const first = segmentName(timeline, checkpoint.offset / size + 1n, size);
  await outputOf(join(next.bin, 'pg_resetwal'), ['--next-wal-file', first, next.data]);
  for (const name of namesIn(join(old.data, 'pg_wal')).filter((one) => one.endsWith('.history')))
    await copyFile(join(old.data, 'pg_wal', name), join(next.data, 'pg_wal', name));
  // pg_resetwal has removed the WAL of the slots, and has noted wal_level = minimal, with which no standby starts.
  await withPrivateServer(host, async (address) => {
    for (const database of await withLocal(address, 10_000, (one) => one.ask(SLOT_DATABASES)))
      await withLocal({ ...address, database }, 60_000, (one) => one.run(RENEW_SLOTS));
  });
}

/**
 * Converts the stopped primary's data with pg_upgrade, and writes the patch for the standbys. The new data start as a
 * standby until koi promotes them. Rejects if the old data have changed since their shutdown.
 */
export async function convertData(host: UpgradedHost, { end }: Upgrade): Promise<void> {
  const { old, next } = host;
  if (end === undefined || (await shutdownCheckpointOf(host)) !== end)
    throw new Error(`${old.data} has changed since the shutdown`);
  const { identity, checkpoint } = await controlOf(old);
  await createDurably(host.inWork('converting'));
  await rm(pidFileOf(old.data), { force: true });
  await runPgUpgrade(host, 'convert');
  await continueTimeline(host, checkpoint.history);
  const system = (await controlOf(next)).identity;
  await writeOrigin(next.data, system, identityOf(old.data, identity) ?? identity);
  // Only koi's promotion makes these data writable.
  await writeSynced(join(next.data, 'standby.signal'), '');
  await writePatch(host);
  await writeSynced(join(next.data, STANDING_SLOTS), '');
  await moveWal(host);
  await syncHost(host);
  await createDurably(host.inWork('complete'));
}
