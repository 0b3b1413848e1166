// Mutants of the rules for the failures of single services (F1 to F10).
import { editorOf, type Mutant } from './mutant.ts';

const containment = editorOf('services/runner/src/core/service/containment.ts');
const checks = editorOf('services/runner/src/core/service/application-checks.ts');
const kills = editorOf('services/runner/src/core/service/kills.ts');
const restarts = editorOf('services/runner/src/core/service/restarts.ts');
const service = editorOf('services/runner/src/core/service/service.ts');
const supervision = editorOf('services/runner/src/core/service/supervision.ts');
const order = editorOf('services/runner/src/core/service/priority-order.ts');
const held = editorOf('services/runner/src/core/service/held-failures.ts');
const permission = editorOf('services/runner/src/core/service/permission.ts');
const suspension = editorOf('services/runner/src/core/service/suspension.ts');
const parts = editorOf('services/runner/src/core/runner-parts.ts');
const resumption = editorOf('services/elector/src/core/choice/resumption.ts');

const HAS_MOVED = { mustHold: 'r-b is master at the end' };
const HAS_CONTINUED = { mustHold: 'the database of r-c has continued at the end' };

export const CONTAINMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a host forgets that its check has failed as master',
    rule: 'K2',
    edits: [
      checks('if (failsHost) check', 'if (false) check'),
      checks(
        'if (check.problem && now - check.failingSince',
        'if (false && now - check.failingSince',
      ),
    ],
    story: 'a-check-fails-on-all-hosts',
    promise: { mustHold: 'at most 2 epochs' },
  },
  {
    name: 'a service is never restarted in place',
    rule: 'F1',
    edits: [containment('restarts.count < allowed', 'false')],
    story: 'a-crashed-service-is-restarted-in-place',
    promise: { mustHold: 'at most 1 epoch' },
  },
  {
    name: 'the next koi-runner counts restarts anew',
    rule: 'F1',
    edits: [restarts('record = { stage, count,', 'record = { stage, count: 0,')],
    story: 'restarts-are-used-up',
    promise: HAS_MOVED,
  },
  {
    name: 'a host fails for a service without failover',
    rule: 'F2',
    edits: [containment('if (!service.isOptional) {', 'if (true) {')],
    story: 'a-broken-deployment-moves-nothing',
    promise: 'no host fails for a service without failover',
  },
  {
    name: 'the pauses between restarts do not grow',
    rule: 'F2',
    edits: [restarts('2 * this.#pause', '0')],
    story: 'a-broken-deployment-moves-nothing',
    promise: { mustHold: '"r-c: s2 is promoted" comes 2 s to 4 s after "behave r-c"' },
  },
  {
    name: 'services wait for a failed one without failover',
    rule: 'F2',
    edits: [order('!other.isLeftBehind && ', '')],
    story: 'nobody-waits-for-a-failed-application',
    promise: { mustHold: 's2 of r-b is promoted at the end' },
  },
  {
    name: 'a service is restarted during its kill',
    rule: 'F3',
    edits: [containment("state !== 'failing' && !killing", "state !== 'failing'")],
    story: 'a-restart-waits-for-the-kill',
    promise: 'no restart next to old processes',
  },
  {
    name: 'a repeated kill counts as ended',
    rule: 'F3',
    edits: [kills("this.request(service.name, 'it survived the last kill')", 'endKill(service)')],
    story: 'a-restart-waits-for-a-repeated-kill',
    promise: 'no restart next to old processes',
  },
  {
    name: 'a contained service does not count as promoted',
    rule: 'F3',
    edits: [
      supervision(
        'some(({ mayBeActive }) => mayBeActive)',
        'some((one) => one.mayBeActive && !one.isContained)',
      ),
    ],
    story: 'a-failed-application-holds-the-lease',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a service with data is restarted in place',
    rule: 'F3',
    edits: [service('this.hasData ? undefined : ', '')],
    story: 'a-service-with-data-is-not-restarted',
    promise: HAS_MOVED,
  },
  {
    name: 'a service that keeps crashing counts as sound in between',
    rule: 'F4',
    edits: [restarts('2 * Math.min(ran, RECURS_WITHIN)', '0')],
    story: 'a-service-keeps-crashing',
    promise: { mustHold: 's2 of r-c is reported as failing at the end' },
  },
  {
    name: 'a new master fails before the old one follows it',
    rule: 'F5',
    edits: [held('epoch === undefined || now >= this.#until', 'true')],
    story: 'the-old-master-takes-the-role-back',
    promise: { mustHold: 'at most 3 epochs' },
  },
  {
    name: 'a freeze waits for the application',
    rule: 'F6',
    edits: [permission('goesFirst || ', '')],
    story: 'a-slow-application-above-a-suspended-primary',
    promise: HAS_CONTINUED,
  },
  {
    name: 'an application that the deadman has killed ends the suspension',
    rule: 'F6',
    edits: [containment("failure.action === 'demote' || ", '')],
    story: 'a-slow-application-without-koi-runner',
    promise: HAS_CONTINUED,
  },
  {
    name: 'no primary is resumed next to Redis',
    rule: 'F6',
    edits: [resumption("commits === 'off' && state === 'started'", 'false')],
    story: 'redis-next-to-a-suspended-primary',
    promise: HAS_CONTINUED,
  },
  {
    name: 'a primary stays suspended although Redis has ended',
    rule: 'F6',
    edits: [suspension(' ?? lossOfNeighbour(all)', '')],
    story: 'redis-ends-next-to-a-suspended-primary',
    promise: { mustHold: 'the database of r-c is not frozen at the end' },
  },
  {
    name: 'the next koi-runner drops a restart on request',
    rule: 'F7',
    edits: [restarts('record = { stage, count,', "record = { stage: 'none', count,")],
    story: 'a-service-is-restarted-on-request',
    promise: { mustHold: 'r-c runs stop once' },
  },
  {
    name: 'a restart that hangs ends the count',
    rule: 'F1',
    edits: [containment("service.restarts.stage === 'failed'", 'false')],
    story: 'a-restart-that-hangs-is-no-calm-time',
    promise: HAS_MOVED,
  },
  {
    name: 'a service is restarted although it cannot be promoted',
    rule: 'F1',
    edits: [containment("allowed && service.complaint === ''", 'allowed')],
    story: 'a-service-with-a-wrong-file-crashes',
    promise: HAS_MOVED,
  },
  {
    name: 'a restart on request hides a held failure',
    rule: 'F7',
    edits: [containment(' || service.isFailureHeld', '')],
    story: 'a-restart-is-ordered-for-a-held-failure',
    promise: HAS_MOVED,
  },
  {
    name: 'the status in a pause runs at once',
    rule: 'F2',
    edits: [containment('service.status.due = false;', '')],
    story: 'a-failed-service-stays-up',
    promise: { mustHold: 'r-c runs demote once' },
  },
  {
    name: 'a failed master recovers before it has released its role',
    rule: 'F10',
    edits: [parts(' && !owesRole', '')],
    story: 'a-failed-master-demotes-slowly',
    promise: HAS_MOVED,
  },
];
