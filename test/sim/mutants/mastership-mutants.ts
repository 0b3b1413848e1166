// Mutants that break the leader's rules for masters: leases, changes of the master, epochs and maintenance (M1 to M9,
// M12).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const assumedLease = editorOf(`${CORE}/choice/assumed-lease.ts`);
const leaseLengths = editorOf(`${CORE}/facts/lease-lengths.ts`);
const maintenanceChanges = editorOf(`${CORE}/mastership/maintenance-changes.ts`);
const selection = editorOf(`${CORE}/mastership/master-selection.ts`);
const vacantRole = editorOf(`${CORE}/choice/vacant-role.ts`);
const rebootedMaster = editorOf(`${CORE}/choice/rebooted-master.ts`);
const lastMaster = editorOf(`${CORE}/choice/last-master.ts`);
const publicRole = editorOf(`${CORE}/choice/public-role.ts`);
const orders = editorOf(`${CORE}/mastership/assignments.ts`);
const sentReports = editorOf('services/runner/src/core/lease/sent-reports.ts');

/** M8 without the wait for a holder that has not acknowledged the end of maintenance. */
const OWES_NOTHING = selection(
  `    if (draft.maintenanceAcknowledged < draft.maintenanceChange) {
      const anew`,
  `    if (draft.maintenanceAcknowledged < 0) {
      const anew`,
);

export const MASTERSHIP_MUTANTS: readonly Mutant[] = [
  {
    name: 'a host is called master as soon as it has the role',
    rule: 'M12',
    edits: [
      publicRole('now >= since + this.#calledFor * (1 + drift) && now < until', 'now < until'),
    ],
    story: 'one-host-is-called-master',
    promise: 'one host is called master',
  },
  {
    name: 'a report counts from its arrival',
    rule: 'M12',
    edits: [publicRole('entry.sentAfter + Math.min', 'entry.heardAt + Math.min')],
    story: 'a-late-report-names-no-master',
    promise: 'one host is called master',
  },
  {
    name: "a lease runs beyond the leader's own",
    rule: 'M1',
    edits: [
      leaseLengths(
        'Math.min(earnedLease(arrival, times), leaderLeaseEnd + delta(times) - heardAt)',
        'Math.min(earnedLease(arrival, times), times.masterLease)',
      ),
    ],
    story: 'a-leader-without-electors-leases-less',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a holder that hears no elector gets a full lease',
    rule: 'M1',
    edits: [leaseLengths('Math.min(earnedLease(arrival, times),', 'Math.min(times.masterLease,')],
    story: 'master-deaf',
    promise: { mustHold: 'the gap is at most 1400 ms' },
  },
  {
    name: 'the holder is counted out at once',
    rule: 'M2',
    edits: [
      selection(
        'if (isOver && !this.#assignments.renewable(entry, now)) {',
        'if (!this.#assignments.renewable(entry, now)) {',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'at most one promoted runner',
  },
  {
    name: 'the count ignores the drift of the clocks',
    rule: 'M2',
    edits: [
      assumedLease(
        'latest(this.countedOutAt, receivedAt + downWithin(duration, this.#times))',
        'latest(this.countedOutAt, receivedAt + duration + this.#times.demoteGrace)',
      ),
    ],
    story: 'the-count-outlasts-slow-clocks',
    promise: 'at most one promoted runner',
  },
  {
    name: 'the count leaves out demoteGrace',
    rule: 'M2',
    edits: [
      assumedLease(
        'latest(this.countedOutAt, receivedAt + downWithin(duration, this.#times))',
        'latest(this.countedOutAt, receivedAt + duration * (1 + this.#times.drift))',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'at most one promoted runner',
  },
  {
    name: "a new leader's count ignores the drift of the clocks",
    rule: 'M2',
    edits: [
      leaseLengths(
        'return downWithin(residue + delta(times), times);',
        'return residue + delta(times) + times.demoteGrace;',
      ),
    ],
    story: 'a-new-leader-counts-the-drift',
    promise: 'at most one promoted runner',
  },
  {
    name: "a new leader's count leaves out demoteGrace",
    rule: 'M2',
    edits: [
      leaseLengths(
        'return downWithin(residue + delta(times), times);',
        'return (residue + delta(times)) * (1 + times.drift);',
      ),
    ],
    story: 'residue-of-a-resigned-term',
    promise: 'at most one promoted runner',
  },
  {
    name: "a new leader's count leaves out Δ",
    rule: 'M2',
    edits: [
      leaseLengths(
        'return downWithin(residue + delta(times), times);',
        'return downWithin(residue, times);',
      ),
    ],
    story: 'residue-of-a-resigned-term',
    promise: 'at most one promoted runner',
  },
  {
    name: "a new leader's count leaves out the residue",
    rule: 'M2',
    edits: [
      leaseLengths(
        'return downWithin(residue + delta(times), times);',
        'return downWithin(delta(times), times);',
      ),
    ],
    story: 'residue-of-a-resigned-term',
    promise: 'at most one promoted runner',
  },
  {
    name: "a new leader's count leaves out its own residue",
    rule: 'M2',
    edits: [
      {
        file: `${CORE}/leadership/leadership.ts`,
        text: 'residue: Math.max(voter.residue(claim.term, now), ...residues),',
        instead: 'residue: Math.max(0, ...residues),',
      },
    ],
    story: 'residue-of-the-new-leader-itself',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a renewal shortens the bound',
    rule: 'M2',
    edits: [
      assumedLease(
        'latest(this.countedOutAt, receivedAt + downWithin(duration, this.#times))',
        'receivedAt + downWithin(duration, this.#times)',
      ),
    ],
    story: 'a-renewal-shortens-no-bound',
    promise: 'at most one promoted runner',
  },
  {
    name: 'if the charter names no holder, a new leader does not wait for one',
    rule: 'M2',
    edits: [
      {
        file: `${CORE}/choice/obstacle.ts`,
        text: 'if (input.now < input.countedOutAt) {',
        instead: 'if (input.now < 0) {',
      },
    ],
    story: 'all-disks-are-replaced',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a new leader waits although the role is vacant',
    rule: 'M2',
    edits: [selection('if (isVacant(this.ruleInput(now), term))', 'if (term < 0)')],
    story: 'a-new-leader-finds-the-role-vacant',
    promise: { mustHold: 'the gap is at most 3 s' },
  },
  {
    name: 'the role is vacant whenever the charter names no master',
    rule: 'M2',
    edits: [
      vacantRole('charter.epoch === 0', 'charter.epoch < 0'),
      vacantRole('holdsNothing(roster.get(name), term))', 'true)'),
    ],
    story: 'all-disks-are-replaced',
    promise: 'at most one promoted runner',
  },
  {
    name: 'the role is vacant although electors were given up',
    rule: 'M2',
    edits: [vacantRole('charter.epoch >= SKIPPED_EPOCHS', 'charter.epoch < 0')],
    story: 'a-survivor-knows-no-master',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a release ends the wait although electors were given up',
    rule: 'M2',
    edits: [assumedLease('mayLackMaster(charter) ? this.#unknownDownAt : LONG_AGO', 'LONG_AGO')],
    story: 'a-survivor-knows-an-earlier-master',
    promise: 'at most one promoted runner',
  },
  {
    name: 'an epoch is leased before it is committed',
    rule: 'M3',
    edits: [
      orders(
        `    const orders = this.#ordersFor(entry, charter, now);
    const lease = this.#lease(entry, charter, now);`,
        `    const orders = this.#ordersFor(entry, charter, now);
    const lease = this.#lease(entry, replication.draft, now);`,
      ),
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'an epoch is committed before it is leased',
  },
  {
    name: 'a new holder gets the old epoch',
    rule: 'M3',
    edits: [
      selection(
        'return Math.max(newestEpoch(charter), this.#roster.highestEpoch()) + 1;',
        'return Math.max(charter.epoch, this.#roster.highestEpoch(), 1);',
      ),
    ],
    story: 'master-host-dies',
    promise: 'epochs of different holders rise',
  },
  {
    name: 'a new epoch may be below one that a runner reports',
    rule: 'M3',
    edits: [
      selection(
        'return Math.max(newestEpoch(charter), this.#roster.highestEpoch()) + 1;',
        'return charter.epoch + 1;',
      ),
    ],
    story: 'all-disks-are-replaced',
    promise: 'epochs of different holders rise',
  },
  {
    name: 'a holder that must give up the role gets no renewals',
    rule: 'M5',
    edits: [
      orders(
        'if (!holding && this.reasonToGo(entry) !== undefined) return undefined;',
        'if (this.reasonToGo(entry) !== undefined) return undefined;',
      ),
    ],
    story: 'a-switchover-waits-for-the-old-master',
    promise: { mustHold: 'no lease of r-e ends' },
  },
  {
    name: 'a target is given up at the first objection',
    rule: 'M5',
    edits: [selection(' && now < this.#targetGivenUpAt) return;', ' && now < 0) return;')],
    story: 'switchover-target-silent-for-a-moment',
    promise: { mustHold: 'r-d is master at the end' },
  },
  {
    name: "any session is leased the holder's epoch",
    rule: 'M7',
    edits: [
      orders(
        'return entry.session === charter.masterSession || entry.report?.epoch === charter.epoch;',
        'return true;',
      ),
    ],
    story: 'a-second-runner-of-the-same-name',
    promise: 'at most one promoted runner',
  },
  {
    name: 'runners are told of maintenance before it is committed',
    rule: 'M8',
    edits: [
      orders(
        'const maintenance = { on: charter.maintenance, change: charter.maintenanceChange };',
        `const { maintenance: on, maintenanceChange: change } = this.#dependencies.replication.draft;
    const maintenance = { on, change };`,
      ),
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'maintenance is committed before it is told',
  },
  {
    name: 'the holder is counted out in maintenance',
    rule: 'M8',
    edits: [
      selection('    if (draft.maintenance) {\n', '    if (draft.manual && draft.maintenance) {\n'),
    ],
    story: 'maintenance-lasts-longer-than-any-lease',
    promise: { mustHold: 'r-e is never disturbed' },
    cover: {
      argument:
        'During maintenance its end is not acknowledged either, so the rule for that protects the holder. ' +
        'Kept because this rule also prevents the election of another host.',
      edits: [OWES_NOTHING],
    },
  },
  {
    name: 'a holder that has not acknowledged the end of maintenance is counted out by time',
    rule: 'M8',
    edits: [OWES_NOTHING],
    story: 'maintenance-counts-nobody-out',
    promise: 'at most one promoted runner',
  },
  {
    name: 'demoteGrace is not counted from the acknowledgement',
    rule: 'M8',
    edits: [maintenanceChanges('  assumedLease.acknowledged(now);\n', '')],
    story: 'the-end-of-maintenance-comes-late',
    promise: 'at most one promoted runner',
  },
  {
    name: 'reports that do not reach the leader are not relayed',
    rule: 'M9',
    edits: [
      {
        file: `${CORE}/conversation.ts`,
        text: 'if (!report.leaderUnheard || leaderState() !== undefined) return;',
        instead: 'if (report.number > 0) return;',
      },
    ],
    story: 'the-master-misses-the-leader-alone',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'a new session acknowledges the end of maintenance for the holder',
    rule: 'M8',
    edits: [maintenanceChanges('isHolder = mayHold(entry, draft) && ', 'isHolder = ')],
    story: 'a-second-runner-after-maintenance',
    promise: 'at most one promoted runner',
  },
  {
    name: 'the last master is not awaited after an outage of all hosts',
    rule: 'M18',
    edits: [lastMaster('|| isBack ||', '|| isBack || !isBack ||')],
    story: 'the-last-master-is-awaited',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a clone counts as a reboot of the master',
    rule: 'M8',
    edits: [rebootedMaster('boot.machine === masterBoot.machine && ', '')],
    story: 'a-second-runner-after-maintenance',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a rebooted master cannot acknowledge the end of maintenance',
    rule: 'M8',
    edits: [maintenanceChanges(' && !isDownAfterReboot(entry, draft)', '')],
    story: 'a-master-is-rebooted-in-maintenance',
    promise: { mustHold: 'r-c is master at the end' },
  },
  {
    name: 'the second of two reports at the same moment misses no reply',
    rule: 'M12',
    edits: [sentReports('Math.max(UNANSWERED_MIN, now - oldest)', 'now - oldest')],
    story: 'two-reports-at-the-same-moment',
    promise: 'one host is called master',
  },
];
