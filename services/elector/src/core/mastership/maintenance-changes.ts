// M8: keeps the charter's counts of maintenance changes and the master's boot in step with what the runners report.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Instant } from '@koi/lib/base/time';
import { isDownAfterReboot } from '../choice/rebooted-master.ts';
import type { RosterEntry } from '../choice/roster.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';
import { mayHold } from './assignments.ts';

/**
 * Records in the charter that the master has acknowledged the end of maintenance, if this runner's report shows that.
 * From then on the master can be counted out by time again.
 */
export function noteAcknowledgement(
  { options, replication, assumedLease, timeline }: MastershipDependencies,
  entry: RosterEntry,
  now: Instant,
): void {
  const { draft } = replication;
  const { report } = entry;
  if (report === undefined || entry.name !== draft.master || draft.maintenance) return;
  // M7: a new session may not know which services are promoted. P1: with other times, demoteGrace differs.
  const isHolder = mayHold(entry, draft) && entry.digest === options.timesDigest;
  if (!isHolder && !isDownAfterReboot(entry, draft)) return;
  if (draft.maintenanceAcknowledged >= draft.maintenanceChange) return;
  if (report.maintenance || report.maintenanceChange < draft.maintenanceChange) return;
  assumedLease.acknowledged(now);
  const text = `${entry.name} has confirmed the end of maintenance`;
  const rule = CHANGE.maintenanceAcknowledged;
  timeline.note({ subject: entry.name, rule, text }, now);
  const acknowledged = { maintenanceAcknowledged: draft.maintenanceChange };
  timeline.propose(acknowledged, undefined, now);
}

/**
 * Records the master's boot if it differs from the one in the charter. That can happen within one epoch, which may last
 * for years: koi may be upgraded, or a network card added.
 */
export function noteMasterBoot(
  { replication: { draft }, timeline }: MastershipDependencies,
  entry: RosterEntry,
  now: Instant,
): void {
  const masterBoot = entry.report?.boot;
  if (masterBoot === undefined || entry.name !== draft.master || !mayHold(entry, draft)) return;
  // The write must not delay an election.
  if (entry.report?.state !== 'master') return;
  if (!deepEqual(masterBoot, draft.masterBoot)) timeline.propose({ masterBoot }, undefined, now);
}

/**
 * Raises the charter's count of maintenance changes above that of all runners, if one reports a higher count. This can
 * happen after a majority of the electors was lost, and runners ignore lower counts.
 */
export function noteForgottenMaintenance(
  { replication, roster, timeline }: MastershipDependencies,
  now: Instant,
): void {
  const { draft } = replication;
  const highest = roster.highestMaintenanceChange();
  if (highest <= draft.maintenanceChange) return;
  timeline.propose({ maintenanceChange: highest + 1 }, undefined, now);
}
