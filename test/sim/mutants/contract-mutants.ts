// Mutants that break the exchange between koi and the services: declined promotions, data and kept values (M10), and
// when scripts run and how statuses count (M11).
import { editorOf, type Mutant } from './mutant.ts';

const RUNNER = 'services/runner/src/core';
const ELECTOR = 'services/elector/src/core';

const runner = editorOf(`${RUNNER}/runner.ts`);
const inputRouter = editorOf(`${RUNNER}/input-router.ts`);
const options = editorOf(`${RUNNER}/facts/options.ts`);
const declining = editorOf(`${RUNNER}/lease/declining.ts`);
const permission = editorOf(`${RUNNER}/service/permission.ts`);
const scriptOutcome = editorOf(`${RUNNER}/service/script-outcome.ts`);
const service = editorOf(`${RUNNER}/service/service.ts`);
const scriptTransitions = editorOf(`${RUNNER}/service/script-transitions.ts`);
const statusSchedule = editorOf(`${RUNNER}/service/status-schedule.ts`);
const scheduler = editorOf(`${RUNNER}/service/script-scheduler.ts`);
const preferences = editorOf(`${ELECTOR}/choice/preferences.ts`);
const repeatedDeclines = editorOf(`${ELECTOR}/choice/repeated-declines.ts`);
const obstacle = editorOf(`${ELECTOR}/choice/obstacle.ts`);
const dataQuestion = editorOf(`${ELECTOR}/choice/data-question.ts`);
const assignments = editorOf(`${ELECTOR}/mastership/assignments.ts`);
const mastership = editorOf(`${ELECTOR}/mastership/mastership.ts`);
const publisher = editorOf(`${ELECTOR}/mastership/bulletin-publisher.ts`);
const unprovenState = editorOf(`${RUNNER}/service/unproven-state.ts`);

/** A former master continues to report the value that it asked the cluster to keep. */
const HANDS_NOTHING_OVER = runner('if (!this.promoted) subscriber.handOver();', '');

const DECLINING_MUTANTS: readonly Mutant[] = [
  {
    name: 'a promote that declines counts as failed',
    rule: 'M10',
    edits: [scriptOutcome("  if (hasDeclined(action, end, reported)) return 'declined';\n", '')],
    story: 'a-promote-that-declines',
    promise: { mustHold: 'nobody ever fails' },
  },
  {
    name: 'a holder that has declined keeps the role',
    rule: 'M10',
    edits: [
      assignments('if (report.declined !== undefined) return', 'if (report.epoch < 0) return'),
      assignments("  if (report.mode === 'passive') return 'it became passive';\n", ''),
    ],
    story: 'a-promote-that-declines',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a host that has declined is not asked last',
    rule: 'M10',
    edits: [
      preferences(
        'compare: (a, b) => ageOf(a.report.sinceDeclined) - ageOf(b.report.sinceDeclined),',
        'compare: () => 0,',
      ),
    ],
    story: 'who-declined-is-asked-last',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a host that has declined is never asked again',
    rule: 'M10',
    edits: [
      declining(
        "return hasRole || now < this.#at + DECLINE_PAUSE ? this.#text : '';",
        'return this.#text;',
      ),
    ],
    story: 'all-decline',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a host that has declined is asked again at once',
    rule: 'M10',
    edits: [declining('DECLINE_PAUSE: Duration = 2_000;', 'DECLINE_PAUSE: Duration = 0;')],
    story: 'the-last-one-declines',
    promise: { mustHold: 'at most 5 epochs' },
  },
  {
    name: 'a host that declines again and again never rests',
    rule: 'M10',
    edits: [repeatedDeclines('DECLINE_REST: Duration = 6_000;', 'DECLINE_REST: Duration = 0;')],
    story: 'a-host-declines-again-and-again',
    promise: { mustHold: 'at most 14 epochs' },
  },
  {
    name: 'no news end the rest of a host that has declined',
    rule: 'M10',
    edits: [repeatedDeclines('circumstancesOf(entry, charter) === row.circumstances', 'true')],
    story: 'news-end-the-rest-after-declines',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a host that has declined rests although an administrator wants it',
    rule: 'M10',
    edits: [repeatedDeclines(' || name === charter.target', '')],
    story: 'an-order-ends-the-rest-after-declines',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a host that has declined gets no new lease after the end of the old one',
    rule: 'M10',
    edits: [
      declining(
        'lease.record.epoch === this.#epoch && lease.holding(now)',
        'lease.record.epoch === this.#epoch',
      ),
    ],
    story: 'a-decliner-loses-its-lease',
    promise: { mustHold: 'r-d is master at the end' },
  },
];

const DATA_MUTANTS: readonly Mutant[] = [
  {
    name: 'the choice of a master ignores the data',
    rule: 'M10',
    edits: [
      preferences('compare: (a, b) => compareData(a.report, b.report),', 'compare: () => 0,'),
    ],
    story: 'a-stale-copy-is-up-longest',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'hosts are not asked for their data before a choice',
    rule: 'M10',
    edits: [dataQuestion('    this.#asked += 1;\n', '')],
    // After a silent master, the request to seal (D3) brings new answers as well.
    story: 'a-choice-waits-for-the-data',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a choice does not wait for answers about the data',
    rule: 'M10',
    edits: [
      obstacle(
        'if (promoted === undefined) return awaitedData(input);',
        'if (promoted === undefined) return undefined;',
      ),
    ],
    story: 'a-choice-waits-for-the-data',
    promise: { mustHold: 'r-a is master at the end' },
  },
];

const VALUE_MUTANTS: readonly Mutant[] = [
  {
    name: 'runners do not receive the value that a master has kept',
    rule: 'M10',
    edits: [
      publisher(
        'return report?.bulletin === bulletin.number ? undefined : bulletin;',
        'return undefined;',
      ),
    ],
    story: 'a-value-outlives-its-master',
    promise: { mustHold: 's1 of r-b knows step-7 at the end' },
  },
  {
    name: "a backup's value is kept",
    rule: 'M10',
    edits: [
      mastership(
        'if (holds) this.#publisher.take(entry, now);',
        'this.#publisher.take(entry, now);',
      ),
    ],
    story: 'only-the-master-keeps-a-value',
    promise: { mustHold: 'the cluster keeps from-b of s1 at the end' },
    cover: {
      argument:
        'A backup does not report a value. Kept because the leader knows better which host is master now.',
      edits: [
        HANDS_NOTHING_OVER,
        inputRouter('else if (this.#parts.promoted) subscriber', 'else subscriber'),
      ],
    },
  },
  {
    name: 'a former master still reports the value that it wanted to keep',
    rule: 'M10',
    edits: [HANDS_NOTHING_OVER],
    story: 'a-value-that-came-too-late',
    promise: { mustHold: 'the cluster keeps new of s1 at the end' },
  },
  {
    name: "a runner's first assignment lacks the values",
    rule: 'M10',
    edits: [
      publisher(
        'return report?.bulletin === bulletin.number ?',
        'return report === undefined || report.bulletin === bulletin.number ?',
      ),
    ],
    story: 'the-first-host-has-an-empty-disk',
    promise: { mustHold: 'the leader says READY at the end' },
    cover: {
      argument:
        'With an in-sync set, a new session waits for a heartbeat, and has mostly reported by then (D13).',
      edits: [
        editorOf('services/elector/src/core/mastership/assignments.ts')(
          'if (this.#mayBeOutdatedFor(entry, charter)) return;',
          '',
        ),
      ],
    },
  },
];

const SCRIPT_MUTANTS: readonly Mutant[] = [
  {
    name: 'the first failed status counts, whatever fall is',
    rule: 'M11',
    edits: [statusSchedule('return this.#bad >= fall;', 'return this.#bad >= Math.min(1, fall);')],
    story: 'a-bad-status-that-passes',
    promise: { mustHold: 'nobody ever fails' },
  },
  {
    name: 'failed statuses count together although others between them succeeded',
    rule: 'M11',
    edits: [statusSchedule('    this.#bad = 0;\n    this.#good += 1;\n', '    this.#good += 1;\n')],
    story: 'a-bad-status-that-passes',
    promise: { mustHold: 'nobody ever fails' },
  },
  {
    name: 'with fall no failed status counts',
    rule: 'M11',
    edits: [statusSchedule('return this.#bad >= fall;', 'return fall === 1;')],
    story: 'three-bad-answers-in-a-row',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'one good status is enough, whatever rise is',
    rule: 'M11',
    edits: [
      statusSchedule('return this.#good >= rise;', 'return this.#good >= Math.min(1, rise);'),
    ],
    story: 'a-backup-proves-itself',
    promise: { mustHold: 'r-b is never promoted' },
  },
  {
    name: 'after a restart of koi-runner a backup needs new good statuses',
    rule: 'M11',
    edits: [scriptTransitions('isProved || wasPromotable ||', 'isProved ||')],
    story: 'a-restart-needs-no-new-proof',
    promise: { mustHold: 'the gap is at most 2950 ms' },
  },
  {
    name: 'a status that a service requests waits for the next round',
    rule: 'M11',
    edits: [inputRouter('this.#parts.supervision.demandStatusOf(service)', 'void service')],
    story: 'a-status-that-is-asked-for',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'before-demote does not run',
    rule: 'M11',
    edits: [permission('if (!holding || declined ||', 'if (holding || declined ||')],
    story: 'before-a-planned-demotion',
    promise: { mustHold: 'r-c runs before-demote once' },
  },
  {
    name: 'before-demote runs after a failure',
    rule: 'M11',
    edits: [permission("return reason === 'planned' || reason === 'shutdown';", 'return true;')],
    story: 'no-checkpoint-after-a-failure',
    promise: { mustHold: 'r-c never runs before-demote' },
  },
  {
    name: 'before-demote runs although another service has declined',
    rule: 'M11',
    edits: [permission('if (!holding || declined ||', 'if (!holding ||')],
    story: 'one-of-two-declines',
    promise: { mustHold: 'r-c never runs before-demote' },
  },
  {
    name: 'before-demote has no timeout',
    rule: 'M11',
    edits: [options("'before-demote': 10_000,", "'before-demote': 10_000_000,")],
    story: 'a-checkpoint-that-hangs',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'before-demote continues after the end of the lease',
    rule: 'M4',
    edits: [
      permission(
        "return isPlanned(orders) ? undefined : 'it must be taken down immediately';",
        'return undefined;',
      ),
    ],
    story: 'a-lease-ends-during-a-checkpoint',
    promise: { mustHold: "r-c is down within 300 ms of its lease's end" },
  },
  {
    name: 'master-changed runs again for the same master',
    rule: 'M11',
    edits: [
      scheduler("    if (action === 'master-changed') service.knownMaster = orders.follows;\n", ''),
    ],
    story: 'backups-hear-of-a-new-master',
    promise: { mustHold: 'r-a runs master-changed twice' },
  },
  {
    name: 'a new process runs master-changed again for the same master',
    rule: 'M11',
    edits: [service('      ...(this.knownMaster && { knownMaster: this.knownMaster }),\n', '')],
    story: 'backups-hear-of-a-new-master',
    promise: { mustHold: 'r-a runs master-changed twice' },
  },
  {
    name: 'a bad status that does not count yet proves that a service runs',
    rule: 'M11',
    edits: [scriptTransitions('    service.proven = wasProven;\n', '')],
    story: 'a-start-times-out-in-maintenance',
    promise: { mustHold: 'r-d runs start once' },
  },
  {
    name: 'master-changed proves that a service runs',
    rule: 'M11',
    edits: [unprovenState("  'master-changed',\n", '')],
    story: 'a-start-times-out-in-maintenance',
    promise: { mustHold: 'r-d runs start once' },
  },
  {
    name: 'a service is promotable although its only status since maintenance was bad',
    rule: 'M11',
    edits: [
      scriptTransitions("if (before === 'started' || !wasProven)", "if (before === 'started')"),
    ],
    story: 'a-bad-answer-after-maintenance',
    promise: { mustHold: 'r-d is master at the end' },
    cover: {
      argument:
        'A demoted service does not count as ready before a good status either. Kept because it also holds while ' +
        'the service is still promoted.',
      edits: [service('const seen = this.proven || this.promoted;', 'const seen = true;')],
    },
  },
  {
    name: 'before-demote runs again and again after an interrupted promote',
    rule: 'M11',
    edits: [
      service(
        "if (this.aim === 'promoted') this.isPrepared",
        "if (level === 'promoted') this.isPrepared",
      ),
    ],
    story: 'a-promote-is-cut-short-and-wanted-again',
    promise: { mustHold: 'r-e runs before-demote once' },
  },
];

export const CONTRACT_MUTANTS: readonly Mutant[] = [
  ...DECLINING_MUTANTS,
  ...DATA_MUTANTS,
  ...VALUE_MUTANTS,
  ...SCRIPT_MUTANTS,
];
