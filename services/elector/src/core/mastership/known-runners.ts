// Keeps the charter's list of runners: adds new ones, and removes those that have been silent for long.
import { describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { RosterEntry } from '../choice/roster.ts';
import { isRemoved } from '../facts/charter.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';

/**
 * Updates the charter's list of runners: adds those that have newly reported, and removes those that have been silent
 * for `forgetAfter`.
 */
export function reviewRunners(dependencies: MastershipDependencies, now: Instant): void {
  const { options, roster, timeline } = dependencies;
  const { draft } = dependencies.replication;
  // Each elector has the last report of a removed runner, and its stream may be open still.
  const isGone = (entry: RosterEntry) => isRemoved(entry.name, draft) && !roster.heard(entry, now);
  for (const { name } of roster.all().filter(isGone)) roster.forget(name);
  const unknown = roster
    .all()
    .filter((entry) => !isGone(entry))
    .filter((entry) => entry.report !== undefined && !draft.runners.includes(entry.name))
    // If an earlier leader forgot a runner, an old report does not bring it back.
    .filter((entry) => now < entry.heardAt + options.forgetAfter)
    .map((entry) => entry.name);
  const forgotten = draft.runners.filter((name) => now >= forgetAt(name, dependencies));
  if (unknown.length === 0 && forgotten.length === 0) return;
  for (const name of forgotten) {
    roster.forget(name);
    const silence = describeDuration(options.forgetAfter);
    const text = `${name} was removed from the list of runners: it has not responded for ${silence}`;
    timeline.note({ subject: name, rule: CHANGE.forgotten, text }, now);
  }
  const kept = (name: string) => !forgotten.includes(name);
  const runners = [...draft.runners.filter(kept), ...unknown].sort();
  timeline.propose({ runners, stopped: draft.stopped.filter(kept) }, undefined, now);
}

/** Returns when a runner will be removed from the charter if it stays silent. `NEVER` for the master and the target. */
export function forgetAt(name: string, dependencies: MastershipDependencies): Instant {
  const { options, roster, replication, startedAt } = dependencies;
  const { draft } = replication;
  if (name === draft.master || name === draft.target) return NEVER;
  const heardAt = roster.get(name)?.heardAt ?? startedAt;
  return Math.max(heardAt, startedAt) + options.forgetAfter;
}
