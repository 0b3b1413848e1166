// Mutants that break a demotion after the end of a lease, which koi-runner and its deadman share (M4): the lock that
// decides between them, what the deadman is told, and the self-fence hook at the end.
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/runner/src/core';

const runner = editorOf(`${CORE}/runner.ts`);
const inputRouter = editorOf(`${CORE}/input-router.ts`);
const runnerParts = editorOf(`${CORE}/runner-parts.ts`);
const recordKeeper = editorOf(`${CORE}/record-keeper.ts`);
const supervision = editorOf(`${CORE}/service/supervision.ts`);
const lostLease = editorOf(`${CORE}/lost-lease/lost-lease-steps.ts`);
const killTransitions = editorOf(`${CORE}/service/kill-transitions.ts`);
const lostLeaseTimes = editorOf('lib/src/config/lost-lease-times.ts');

/** The runner demotes without asking for the lock. */
const UNCLAIMED = lostLease(
  'this.isLosing && this.#supervision.promoted && !this.#holds(this.#ownLease.record.epoch)',
  'false',
);

export const DEADMAN_MUTANTS: readonly Mutant[] = [
  {
    name: "the deadman's SIGTERM counts as a failure",
    rule: 'M4',
    edits: [inputRouter('promoted && lostLease.yieldsToDeadman', 'false')],
    story: 'the-deadman-ends-a-status',
    promise: { mustHold: 'nobody ever fails' },
  },
  {
    name: 'the runner demotes without the lock',
    rule: 'M4',
    edits: [
      UNCLAIMED,
      lostLease(
        'this.isLosing && this.#supervision.promoted && this.#lockedEpoch !== lease.epoch',
        'false',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'nothing runs beside a deadman that acts',
  },
  {
    name: 'a runner runs scripts although the deadman has the lock',
    rule: 'M4',
    edits: [lostLease("    if (this.#owner === 'deadman') return true;\n", ''), UNCLAIMED],
    story: 'the-deadman-is-quicker',
    promise: 'one script at a time',
  },
  {
    name: 'a runner kills services although the deadman has the lock',
    rule: 'M4',
    edits: [lostLease('    if (this.yieldsToDeadman) return [];\n', '')],
    story: 'the-deadman-kills-what-hangs',
    promise: 'nothing runs beside a deadman that acts',
  },
  {
    name: 'services are killed only after demoteGrace',
    rule: 'M4',
    edits: [
      lostLease(
        'const killAt = demoteAt + KILL_SHARE * lease.demoteGrace;',
        'const killAt = demoteAt + 1.1 * lease.demoteGrace;',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'the hook is not called',
    rule: 'M4',
    edits: [lostLease('if (now >= lease.fenceAt) this.#fence(now);', '')],
    story: 'what-does-not-go-is-fenced',
    promise: { mustHold: 'the hook of r-e is called' },
  },
  {
    name: 'the hook is called before a late kill has had its time',
    rule: 'M4',
    edits: [lostLease('if (now >= fenceAt) this.#ownLease', 'if (now < 0) this.#ownLease')],
    story: 'found-long-past-its-lease',
    promise: { mustHold: 'the hook of r-d is never called' },
  },
  {
    name: 'the hook is called before the reports of a standstill are read',
    rule: 'M4',
    edits: [lostLease('Math.max(fenceAt, now + READING_SHARE * demoteGrace)', 'fenceAt')],
    story: 'a-late-report-costs-no-fence',
    promise: { mustHold: 'the hook of r-e is never called' },
  },
  {
    name: 'the deadman is not told of maintenance',
    rule: 'M8',
    edits: [
      recordKeeper(
        'end: demoteAt, demoteGrace, maintenance }',
        'end: demoteAt, demoteGrace, maintenance: maintenance && epoch === 0 }',
      ),
    ],
    story: 'the-deadman-rests-in-maintenance',
    promise: 'in maintenance no script runs',
  },
  {
    name: 'a runner kills the remains of a script while the deadman acts',
    rule: 'M4',
    edits: [
      supervision("if (orders.scripts !== 'none') this.kills.killDue();", 'this.kills.killDue();'),
    ],
    story: 'a-stop-that-the-deadman-kills',
    promise: 'nothing runs beside a deadman that acts',
  },
  {
    name: 'a runner that is told twice to stop kills services while the deadman acts',
    rule: 'M4',
    edits: [
      runnerParts(
        'return this.maintenance || this.lostLease.yieldsToDeadman;',
        'return this.maintenance;',
      ),
    ],
    story: 'the-end-leaves-the-deadman-alone',
    promise: 'nothing runs beside a deadman that acts',
  },
  {
    name: 'a runner that is told twice to stop ends the deadman too',
    rule: 'M4',
    edits: [runner(' || lostLease.yieldsToDeadman || supervision.promoted', '')],
    story: 'the-end-leaves-the-deadman-alone',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a runner that is told twice to stop ends the deadman although a mount is left',
    rule: 'M4',
    edits: [runner(' || supervision.promoted });', ' });')],
    story: 'a-hurried-end-leaves-no-mount',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a failed service counts as stopped when the deadman has demoted it',
    rule: 'M4',
    edits: [
      killTransitions(
        "service.remaining = stopping ? ['stop', ...left] : left;",
        'service.remaining = [];',
      ),
    ],
    story: 'the-deadman-demotes-a-failed-service',
    promise: 'priorities are honoured',
  },
  {
    name: 'a service whose stop has failed is not killed if the deadman has demoted it',
    rule: 'M4',
    edits: [
      killTransitions(
        "if (outcome !== 'demoted') service.killing = false;",
        'service.killing = false;',
      ),
    ],
    story: 'the-deadman-demotes-after-a-failed-stop',
    promise: 'priorities are honoured',
  },
  {
    name: 'the deadman replaces a stuck runner too late if demoteGrace is short',
    rule: 'M4',
    edits: [lostLeaseTimes('TAKEOVER_LEFT: Duration = 35;', 'TAKEOVER_LEFT: Duration = 0;')],
    story: 'a-runner-stuck-in-a-short-grace',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'services are promoted without a status after a deadman that left no result',
    rule: 'M4',
    edits: [
      lostLease(
        'if (this.#supervision.promoted) this.#supervision.requireProof();\n    else this.#margins',
        'if (!this.#supervision.promoted) this.#margins',
      ),
      lostLease(
        '      // Nobody knows what the deadman had done by then.\n      this.#supervision.requireProof();\n',
        '',
      ),
    ],
    story: 'a-deadman-leaves-no-result',
    promise: { mustHold: 'r-e runs promote once' },
  },
];
