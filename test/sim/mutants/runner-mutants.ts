// Mutants that break koi-runner: leases and their end, releases, maintenance, and old messages that must be dropped
// (M1 to M8).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/runner/src/core';

const ownLease = editorOf(`${CORE}/lease/own-lease.ts`);
const lostLease = editorOf(`${CORE}/lost-lease/lost-lease-steps.ts`);
const supervision = editorOf(`${CORE}/service/supervision.ts`);
const priorityOrder = editorOf(`${CORE}/service/priority-order.ts`);
const reconnectPolicy = editorOf('lib/src/rpc/reconnect-policy.ts');

export const RUNNER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a stream that could not be opened is not dialled again',
    rule: 'M1',
    edits: [
      {
        file: 'lib/src/rpc/reconnect-policy.ts',
        text: 'waitMin: 0.25 * heartbeat,',
        instead: 'waitMin: 100_000 * heartbeat,',
      },
    ],
    story: 'leader-restarts',
    promise: { mustHold: 'all is well at the end' },
  },
  {
    name: 'a lease starts when it arrives',
    rule: 'M1',
    edits: [ownLease('const end = sentAt + lease.duration;', 'const end = now + lease.duration;')],
    story: 'a-lease-counts-from-the-report',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a runner forgets which epochs it has released',
    rule: 'M2',
    edits: [
      ownLease(
        "if (epoch <= this.#record.released) return 'this runner has already released that epoch';",
        '',
      ),
      ownLease(
        'if (!this.unreleased || this.#record.ended) return false;',
        'if (this.#record.epoch === 0 || this.#record.ended) return false;',
      ),
    ],
    story: 'an-order-in-flight-after-a-release',
    promise: 'at most one promoted runner',
  },
  {
    name: 'an epoch is released while something is promoted',
    rule: 'M2',
    edits: [
      ownLease('if (promoted || told === undefined) return;', 'if (told === undefined) return;'),
    ],
    story: 'a-switchover-waits-for-the-old-master',
    promise: 'at most one promoted runner',
  },
  {
    name: 'an epoch whose lease has ended is obeyed again',
    rule: 'M2',
    edits: [
      ownLease(
        "if (epoch === this.#record.epoch && this.#record.ended)\n      return 'its lease has already expired here';",
        '',
      ),
      ownLease(
        'if (end <= this.#record.leaseEnd) return;',
        `this.#record.ended = end <= now;
      if (!this.#record.ended) this.#record.killAt = NEVER;
      if (end <= this.#record.leaseEnd) return;`,
      ),
    ],
    story: 'a-lease-that-ended-is-over',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a runner never notices the end of its lease',
    rule: 'M4',
    edits: [
      ownLease(
        'if (!this.#leaseMatters || now < this.#record.leaseEnd) return false;',
        'if (now >= 0) return false;',
      ),
      ownLease(
        'return now < this.#record.leaseEnd || this.#record.maintenance.on;',
        'return true;',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'a lost lease is down within demoteGrace',
    cover: {
      argument:
        'The deadman demotes if the runner does not. Kept because the deadman is for a runner that cannot act, ' +
        'and starts later.',
      edits: [
        {
          file: `${CORE}/record-keeper.ts`,
          text: '{ epoch, end: demoteAt, demoteGrace, maintenance }',
          instead: '{ epoch, end: demoteAt, demoteGrace, maintenance: maintenance || epoch > 0 }',
        },
      ],
    },
  },
  {
    name: 'a service that hangs at the end of a lease is not killed',
    rule: 'M4',
    edits: [
      lostLease(
        'const killAt = demoteAt + KILL_SHARE * lease.demoteGrace;',
        'const killAt = NEVER;',
      ),
    ],
    story: 'the-master-is-cut-off-and-hangs',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a lower term is obeyed',
    rule: 'M7',
    edits: [ownLease('if (assignment.term < this.#term) return false;', '')],
    story: 'a-late-order-of-an-old-leader',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'an older assignment is obeyed',
    rule: 'M7',
    edits: [
      ownLease(
        'if (assignment.term === this.#term && assignment.sequence <= this.#sequence) return false;',
        '',
      ),
    ],
    story: 'a-late-order-of-the-same-leader',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'scripts run in maintenance',
    rule: 'M8',
    edits: [
      {
        file: `${CORE}/orders.ts`,
        text: "if (ownLease.record.maintenance.on) return 'demotions';",
        instead: '',
      },
    ],
    story: 'maintenance-lasts-longer-than-any-lease',
    promise: 'in maintenance no script runs',
  },
  {
    name: 'a failure is forgotten before its service is killed',
    rule: 'M4',
    edits: [
      supervision(
        "({ state, killing }) => state === 'failing' || killing",
        "({ state }) => state === 'failing'",
      ),
    ],
    story: 'a-failure-outlasts-its-kill',
    promise: { mustHold: 'r-e runs failed once' },
    cover: {
      argument:
        'A master does not recover before it has released its role (F10). ' +
        'Kept for hosts without a lease, and for maintenance.',
      edits: [editorOf(`${CORE}/runner-parts.ts`)(' && !owesRole', '')],
    },
  },
  {
    name: 'after maintenance a service counts as running before its status',
    rule: 'M8',
    edits: [priorityOrder('const up = lower.up && proven &&', 'const up = lower.up &&')],
    story: 'a-start-times-out-in-maintenance',
    promise: { mustHold: 'r-d runs start once' },
  },
  {
    name: 'the waits before dialling again do not follow the heartbeat',
    rule: 'M1',
    edits: [
      reconnectPolicy('attemptMax: 2.5 * heartbeat,', 'attemptMax: 500,'),
      reconnectPolicy('waitMin: 0.25 * heartbeat,', 'waitMin: 50,'),
      reconnectPolicy('waitMax: Math.min(2.5 * heartbeat, WAIT_MAX),', 'waitMax: 500,'),
    ],
    story: 'a-short-cut-at-fast-times',
    promise: { mustHold: 'r-f is never disturbed' },
  },
  {
    name: "a caller's name is held for as long as a slow stream is kept",
    rule: 'P7',
    edits: [reconnectPolicy('nameHeldFor: 3 * heartbeat,', 'nameHeldFor: 1_500,')],
    story: 'a-woken-elector-accepts-its-leader',
    promise: { mustHold: 'at most 1 terms' },
  },
];
