// Mutants that break the takeover by a new koi-runner process: what it reads from the old process's record, when that
// record is written, and how a daemon detaches (M6).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/runner/src/core';

const ownLease = editorOf(`${CORE}/lease/own-lease.ts`);
const lostRecord = editorOf(`${CORE}/lease/lost-record.ts`);
const service = editorOf(`${CORE}/service/service.ts`);
const runner = editorOf(`${CORE}/runner.ts`);
const inputRouter = editorOf(`${CORE}/input-router.ts`);
const recordKeeper = editorOf(`${CORE}/record-keeper.ts`);
const runnerOrders = editorOf(`${CORE}/orders.ts`);
const record = editorOf(`${CORE}/facts/record.ts`);
const transition = editorOf(`${CORE}/service/transition.ts`);
const supervision = editorOf(`${CORE}/service/supervision.ts`);
const scheduler = editorOf(`${CORE}/service/script-scheduler.ts`);
const permission = editorOf(`${CORE}/service/permission.ts`);
const orders = editorOf('services/elector/src/core/mastership/assignments.ts');

export const ADOPTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'a new process does not know the lease',
    rule: 'M6',
    edits: [
      ownLease(
        '{ ...found, demoteGrace:',
        '{ ...found, leaseEnd: LOST_RECORD.lease.leaseEnd, demoteGrace:',
      ),
    ],
    story: 'adopted-within-its-lease',
    promise: 'a process that has heard no leader disturbs nothing',
  },
  {
    name: 'a new process knows the recorded lease without its renewals',
    rule: 'M6',
    edits: [
      record(
        'if (renewal.epoch !== lease.epoch) return record;',
        'if (lease.epoch > 0) return record;',
      ),
    ],
    story: 'adopted-within-its-lease',
    promise: 'a process that has heard no leader disturbs nothing',
  },
  {
    name: 'an adopted lease starts again with its full length',
    rule: 'M6',
    edits: [
      record(
        'Math.max(renewal.end, lease.leaseEnd)',
        'Math.max(renewal.end, lease.leaseEnd) + 1_600',
      ),
    ],
    story: 'adopted-and-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a new process does not know the epoch',
    rule: 'M6',
    edits: [ownLease('{ ...found, demoteGrace:', '{ ...found, epoch: 0, demoteGrace:')],
    story: 'adopted-and-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a new process does not know of maintenance',
    rule: 'M6',
    edits: [
      ownLease(
        '{ ...found, demoteGrace:',
        '{ ...found, maintenance: LOST_RECORD.lease.maintenance, demoteGrace:',
      ),
    ],
    story: 'the-deadman-rests-in-maintenance',
    promise: 'a process that has heard no leader disturbs nothing',
  },
  {
    name: 'a new process does not know of an unfinished demotion',
    rule: 'M6',
    edits: [scheduler('this.goingDown = found?.goingDown ?? false;', 'this.goingDown = false;')],
    story: 'a-demotion-outlives-its-daemon',
    promise: { mustHold: 'nobody is master at the end' },
  },
  {
    name: 'any script may run before a leader is heard',
    rule: 'M6',
    edits: [
      runnerOrders(
        "return ownLease.heard || shutdown.begun ? 'all' : 'demotions';",
        "return 'all';",
      ),
    ],
    story: 'adopted-and-cut-off',
    promise: 'a process that has heard no leader disturbs nothing',
  },
  {
    name: 'an adopted service counts as not promoted',
    rule: 'M6',
    edits: [
      service('Object.assign(this, seen);', 'Object.assign(this, seen, { promoted: false });'),
    ],
    story: 'adopted-and-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a new process ignores the recorded services',
    rule: 'M6',
    edits: [
      supervision(
        'this.#list = new ServiceList(this.#say, found?.services);',
        'this.#list = new ServiceList(this.#say);',
      ),
    ],
    story: 'adopted-and-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a new process ignores a running script',
    rule: 'M6',
    edits: [
      service(
        'if (running !== undefined) this.running = { ...running, processId: 0, cutting: false };',
        '',
      ),
    ],
    story: 'killed-in-a-promote',
    promise: { mustHold: 'r-e is master at the end' },
  },
  {
    name: 'a demote counts as successful although no process saw its end',
    rule: 'M6',
    edits: [
      transition(
        `      next: 'promoted',
      ceiling: 'started',
      reason: 'the result of its demote script is unknown: demoting it again',`,
        `      next: 'started',
      promoted: false,
      reason: 'the result of its demote script is unknown',`,
      ),
    ],
    story: 'killed-before-its-demote',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a service is started before its first status',
    rule: 'M6',
    edits: [service('return rises && !this.proven ? undefined : step;', 'return step;')],
    story: 'without-a-record-status-decides',
    promise: 'what runs is not started again',
    cover: {
      argument:
        'After a lost record, services count as promoted until their status. Kept for first starts, without a record.',
      edits: [
        lostRecord('for (const service of this.#supervision.services) service.suspect();', ''),
      ],
    },
  },
  {
    name: 'a backup is standby before its first status',
    rule: 'M6',
    edits: [service('const seen = this.proven || this.promoted;', 'const seen = true;')],
    story: 'a-restarted-backup-whose-status-hangs',
    promise: { mustHold: 'the gap is at most 2950 ms' },
  },
  {
    name: 'a service that survives its kill is not stopped until a leader is heard',
    rule: 'M6',
    edits: [
      permission(
        "  if (action === 'demote') return true;\n",
        "  if (action.length > 0) return action === 'demote';\n",
      ),
    ],
    story: 'found-long-past-its-lease',
    promise: { mustHold: 'the hook of r-d is never called' },
  },
  {
    name: 'a script starts before it is recorded',
    rule: 'M6',
    edits: [runner('return [...kept, ...this.#effects];', 'return [...this.#effects, ...kept];')],
    story: 'killed-before-its-record',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a report acknowledges a change before the deadman knows of it',
    rule: 'M6',
    edits: [
      runner(
        'return [...kept, ...this.#effects];',
        `return [
      ...kept.filter(({ kind }) => kind !== 'lease'),
      ...this.#effects,
      ...kept.filter(({ kind }) => kind === 'lease'),
    ];`,
      ),
    ],
    story: 'killed-before-the-end-of-maintenance-is-kept',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a renewal is not recorded',
    rule: 'M6',
    edits: [
      recordKeeper(
        'if (!deepEqual(update, this.#keptLease)',
        "if (!deepEqual(update, this.#keptLease, new Set(['end']))",
      ),
    ],
    story: 'adopted-within-its-lease',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'a new session gets an assignment before its first report',
    rule: 'M6',
    edits: [orders('if (isAnew && entry.report === undefined) return;', '')],
    story: 'adopted-within-its-lease',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'an epoch is leased only to the session for which it was committed',
    rule: 'M7',
    edits: [
      orders(
        'return entry.session === charter.masterSession || entry.report?.epoch === charter.epoch;',
        'return entry.session === charter.masterSession;',
      ),
    ],
    story: 'adopted-within-its-lease',
    promise: { mustHold: 'r-e is never disturbed' },
  },
  {
    name: 'a runner that is told to detach stops everything',
    rule: 'M6',
    edits: [
      inputRouter(
        '    detach: () => {\n',
        '    detach: (_input, now) => {\n      if (now >= 0) return this.#onStop(now);\n',
      ),
    ],
    story: 'detached-and-back',
    promise: 'who was told to detach touches nothing',
  },
  {
    name: 'a runner that is told to detach continues to work',
    rule: 'M6',
    edits: [
      runner('    if (shutdown.detached) {\n', '    if (shutdown.detached && this.#exited) {\n'),
    ],
    story: 'detached-and-not-back',
    promise: 'who was told to detach touches nothing',
    cover: {
      argument:
        'A detaching daemon does not start scripts in its last step either. Kept because no script may start ' +
        'that is missing from the record of that step.',
      edits: [
        runnerOrders(
          "if (shutdown.detached || lostLease.yieldsToDeadman) return 'none';",
          "if (lostLease.yieldsToDeadman) return 'none';",
        ),
      ],
    },
  },
];
