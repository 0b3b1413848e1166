// Mutants of the rules by which a lost lease suspends a primary (S1 to S6), and a standby leaves before it stops (D14).
import { editorOf, type Mutant } from './mutant.ts';

const suspension = editorOf('services/runner/src/core/service/suspension.ts');
const service = editorOf('services/runner/src/core/service/service.ts');
const scheduler = editorOf('services/runner/src/core/service/script-scheduler.ts');
const replicas = editorOf('services/runner/src/core/service/replicas.ts');
const resumption = editorOf('services/elector/src/core/choice/resumption.ts');
const selection = editorOf('services/elector/src/core/mastership/master-selection.ts');
const keeper = editorOf('services/elector/src/core/mastership/in-sync-keeper.ts');
const following = editorOf('services/agent/src/core/synchronous/rules/follow-rules.ts');
const leaving = editorOf('services/elector/src/core/choice/leaving-members.ts');

const HAS_CONTINUED = { mustHold: 'the database of r-c has continued at the end' };
const HAS_NOT_CONTINUED = { mustHold: 'the database of r-c has not continued at the end' };
const IS_NOT_FROZEN = { mustHold: 'the database of r-c is not frozen at the end' };
const KILLED = '"r-c: its database is killed while frozen" comes within';

const RUNNER_IGNORES_SUCCESSOR = suspension('service.epoch < resumableFrom', 'false');

export const SUSPENSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'a primary is suspended above a service of the user',
    rule: 'S1',
    edits: [suspension('below !== undefined', 'false')],
    story: 'a-service-below-the-database',
    promise: HAS_NOT_CONTINUED,
  },
  {
    name: 'a primary is suspended next to other data',
    rule: 'S1',
    edits: [suspension("data !== ''", 'false')],
    story: 'a-suspended-primary-next-to-other-data',
    promise: HAS_NOT_CONTINUED,
  },
  {
    name: 'the deadman is not told that it may suspend',
    rule: 'S1',
    edits: [service('...(this.suspendFor && { suspendFor: this.suspendFor }),', '')],
    story: 'the-switch-is-away-without-koi-runner',
    promise: HAS_CONTINUED,
  },
  {
    name: 'a suspended primary continues without a lease',
    rule: 'S3',
    edits: [service("this.aim === 'promoted' ? RESUME : undefined", 'RESUME')],
    story: 'a-suspended-primary-has-a-successor',
    promise: { mustHold: `${KILLED} 1 s of "mend all"` },
  },
  {
    name: "another host's election leaves a primary resumable",
    rule: 'S3',
    edits: [
      selection('isResumed ? promotionEpoch(draft) : undefined', 'promotionEpoch(draft) || 1'),
    ],
    story: 'a-suspended-primary-outlives-its-successor',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'the leader resumes a primary that has had a successor',
    rule: 'S3',
    edits: [resumption('report.epoch < from || ', '')],
    story: 'a-suspended-primary-outlives-its-successor',
    promise: 'no confirmed commit is lost',
    cover: {
      argument:
        'The runner kills such a primary at the first assignment. The rule saves an election without seals.',
      edits: [RUNNER_IGNORES_SUCCESSOR],
    },
  },
  {
    name: 'a resumption forgets when the primary was promoted',
    rule: 'S3',
    edits: [selection('isResumed ? promotionEpoch(draft) : undefined', 'undefined')],
    story: 'the-switch-is-away-twice',
    promise: HAS_CONTINUED,
  },
  {
    name: 'a primary is resumed after a lost majority',
    rule: 'S3',
    edits: [resumption(' || mayLackMaster(charter)', '')],
    story: 'a-suspended-primary-after-a-lost-majority',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a primary stays suspended next to its successor',
    rule: 'S4',
    edits: [RUNNER_IGNORES_SUCCESSOR],
    story: 'a-suspended-primary-outlives-its-successor',
    promise: { mustHold: 'somebody is master at the end' },
  },
  {
    name: "a primary stays suspended against an administrator's order",
    rule: 'S4',
    edits: [resumption('charter.manual || ', '')],
    story: 'a-suspended-primary-is-not-wanted',
    promise: IS_NOT_FROZEN,
  },
  {
    name: 'a primary stays suspended after its time',
    rule: 'S4',
    edits: [
      suspension(' ?? lateness(orders.suspension, now)', ''),
      suspension('isWaiting ?', 'false ?'),
    ],
    story: 'a-suspended-primary-waits-in-vain',
    promise: { mustHold: `${KILLED} 5100 ms of "r-c: its database is frozen"` },
  },
  {
    name: 'a primary stays suspended at a shutdown',
    rule: 'S4',
    edits: [suspension("level === 'stopped' || ", '')],
    story: 'a-suspended-primary-is-shut-down',
    promise: IS_NOT_FROZEN,
  },
  {
    name: 'a primary stays suspended although the leader would not resume it',
    rule: 'S4',
    edits: [suspension('if (resumableFrom === undefined) return', 'if (false) return')],
    story: 'a-suspended-primary-is-not-wanted',
    promise: IS_NOT_FROZEN,
  },
  {
    name: 'a standby takes a resumed primary for a new one',
    rule: 'S6',
    edits: [following('epoch >= master.promotedIn', 'false')],
    story: 'a-resumption-ends-no-report',
    promise: { mustHold: 'the report on r-a runs at the end' },
  },
  {
    name: 'a report from before the suspension shrinks the set',
    rule: 'S6',
    edits: [replicas("action === 'promote'", 'false')],
    story: 'a-resumed-primary-is-slow-to-report',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a leader that is cut off shrinks the set',
    rule: 'S6',
    edits: [keeper(' || !peers.hearsMajority(now)', '')],
    story: 'a-cut-off-leader-keeps-the-set',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a standby stops while commits wait for it',
    rule: 'D14',
    edits: [scheduler('this.#leaving.isWaiting', 'false')],
    story: 'a-standby-leaves-before-it-stops',
    promise: { mustHold: 'no commit waits for r-d at the end' },
  },
  {
    name: 'a standby stops before the primary knows the new set',
    rule: 'D14',
    edits: [leaving('isLeaving(report, service) && told?.inForce !== number', 'false')],
    story: 'a-standby-leaves-before-it-stops',
    promise: { mustHold: 'no commit waits for r-d at the end' },
  },
  {
    name: 'a standby leaves the set of a dead master',
    rule: 'D14',
    edits: [keeper('toldAt <= since', 'false')],
    story: 'a-loss-is-refused-for-a-stopped-host',
    promise: { mustHold: 'r-e is master at the end' },
  },
];
