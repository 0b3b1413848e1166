// Mutants that break how a switchover is given up (M15).
import { editorOf, type Mutant } from './mutant.ts';

const preparation = editorOf('services/runner/src/core/service/preparation.ts');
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
];
