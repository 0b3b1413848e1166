// Mutants that break how a switchover is given up (M15) or undone (M19).
import { editorOf, type Mutant } from './mutant.ts';

const preparation = editorOf('services/runner/src/core/service/preparation.ts');
const trial = editorOf('services/elector/src/core/choice/switchover-trial.ts');
const fullDisk = editorOf('services/elector/src/core/choice/full-disk.ts');
const orders = editorOf('services/elector/src/core/mastership/order-verdicts.ts');
const parts = editorOf('services/runner/src/core/runner-parts.ts');
const planned = editorOf('services/elector/src/core/mastership/leader-switchover.ts');

export const SWITCHOVER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a master demotes although its service has declined the switchover',
    rule: 'M15',
    edits: [preparation('const isHeld = this.declined !== undefined ||', 'const isHeld =')],
    story: 'a-master-declines-a-switchover',
    promise: { mustHold: 'r-a never runs before-switchover' },
  },
  {
    name: 'a master steps down for a successor that is not ready',
    rule: 'M15',
    edits: [preparation('switchover.waits && !isAnnounced', 'switchover.waits && isAnnounced')],
    story: 'the-successor-dies-while-the-master-prepares',
    promise: { mustHold: 'r-c never runs demote' },
  },
  {
    name: 'a switchover continues although its successor has become slow',
    rule: 'M15',
    edits: [preparation('undefined && !isAnnounced &&', 'undefined && isAnnounced &&')],
    story: 'the-successor-gets-slow-in-a-switchover',
    promise: { mustHold: 'r-c never runs demote' },
  },
  {
    name: 'the leader gives up for a slow successor without asking the master',
    rule: 'M15',
    edits: [
      planned(
        '    const { declinedSwitchover: declined } = holder.report;',
        `    if (holder.report.state === 'master' && this.orders.objection) return this.orders.objection;
    const { declinedSwitchover: declined } = holder.report;`,
      ),
    ],
    story: 'the-successor-gets-slow-too-late',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a forced switchover is given up',
    rule: 'M15',
    edits: [planned(' || forced) return', ') return'), planned('forced ? undefined : ', '')],
    story: 'a-forced-switchover-is-not-given-up',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a failed switchover stays',
    rule: 'M19',
    edits: [trial('RESTART_TIME: Duration = 5_000', 'RESTART_TIME: Duration = 500_000')],
    story: 'a-failed-switchover-goes-back',
    promise: { mustHold: 'r-c is master at the end' },
  },
  {
    name: 'a master with a full disk keeps its role',
    rule: 'M20',
    edits: [fullDisk('FULL_MIN: Duration = 15_000', 'FULL_MIN: Duration = 1_500_000')],
    story: 'a-full-disk-moves-the-role-once',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a full disk moves the role back and forth',
    rule: 'M20',
    edits: [fullDisk('RETURN_AFTER: Duration = 3_600_000', 'RETURN_AFTER: Duration = 0')],
    story: 'a-full-disk-moves-the-role-once',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a disk that is full for a moment moves the role',
    rule: 'M20',
    edits: [fullDisk('FULL_MIN: Duration = 15_000', 'FULL_MIN: Duration = 1_000')],
    story: 'two-full-disks-move-nothing',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a forced switchover goes back',
    rule: 'M19',
    edits: [orders('forced ? undefined : hostToReturnTo(input)', 'hostToReturnTo(input)')],
    story: 'a-forced-switchover-stays',
    promise: { mustHold: 'at most 2 epochs' },
  },
  {
    name: 'the role goes back and forth',
    rule: 'M19',
    edits: [trial('forced: false, returnTo: undefined', 'forced: false, returnTo: master')],
    story: 'a-switchover-goes-back-only-once',
    promise: 'only a switchover is undone, and only once',
  },
  {
    name: 'the trial of a new master never ends',
    rule: 'M19',
    edits: [trial('PROVEN_AFTER: Duration = 10_000', 'PROVEN_AFTER: Duration = 1_000_000')],
    story: 'a-late-failure-undoes-no-switchover',
    promise: { mustHold: 'at most 2 epochs' },
  },
  {
    name: 'a host forgets the failure of its trial',
    rule: 'M19',
    edits: [parts('if (this.isOnTrial) this', 'if (this.isOnTrial && now < 0) this')],
    story: 'a-host-remembers-its-failed-switchover',
    promise: { mustHold: 'at most 3 epochs' },
  },
];
