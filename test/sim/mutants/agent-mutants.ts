// Mutants of the database agent's decisions. Most of them need an administrator's mistake to do harm.
import { agent, common, type Mutant } from './mutant.ts';

const standbyRules = common('rules/synchronous-standbys.ts');
const follow = common('rules/follow-rules.ts');
const primary = common('rules/primary-rules.ts');
const promote = common('rules/promote-rules.ts');
const readiness = common('rules/readiness.ts');
const situation = common('facts/agent-situation.ts');

const LOSS = 'no confirmed commit is lost';

const postgres = agent('postgresql/core/decisions.ts');
const FORGETS_THE_PROMOTION = postgres('promote: [\n    CONTINUE_THE_PROMOTION,', 'promote: [');

export const AGENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a repeated promotion declines the history that it has begun',
    rule: 'A6',
    edits: [
      promote(
        "history === present && resumesChange(situation, 'primary')",
        "history < 0 && resumesChange(situation, 'primary')",
      ),
    ],
    story: 'the-agents-die-in-a-mysql-switchover',
    promise: { mustHold: 'at most 2 epochs' },
  },
  {
    name: 'a repeated call does not continue the promotion',
    rule: 'A11',
    edits: [FORGETS_THE_PROMOTION],
    story: 'a-promotion-is-interrupted',
    promise: { mustHold: 'nobody ever fails' },
  },
  {
    name: 'a repeated call declines while its server becomes a primary',
    rule: 'A11',
    edits: [
      FORGETS_THE_PROMOTION,
      agent('core/loop/agent-loop.ts')(
        '!this.#decisions.mayTakeWrites(snapshot, invocation)',
        'snapshot',
      ),
      postgres('status: [\n    PROMOTION_UNDER_WAY,', 'status: ['),
    ],
    story: 'a-promotion-is-interrupted',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a standby without a session neither seals nor follows',
    rule: 'T3',
    edits: [
      agent('postgresql/core/decisions.ts')(
        'withoutSession(SESSIONLESS_RULES)',
        'withoutSession(SESSIONLESS_RULES.slice(0, 1))',
      ),
    ],
    story: 'no-server-opens-a-session',
    promise: { mustHold: 'somebody is master at the end' },
  },
  {
    name: 'a primary does not notice that commits have stopped waiting',
    rule: 'A3',
    edits: [
      primary(
        'if (areSynchronousStandbysInForce(situation)) return undefined;',
        'const isReset = situation.server.synchronousStandbys?.needed === 0 && situation.inSync.next.length === 0;\n' +
          'if (isReset || areSynchronousStandbysInForce(situation)) return undefined;',
      ),
    ],
    story: 'the-settings-of-a-primary-are-reset',
    promise: LOSS,
  },
  {
    name: 'a configuration with a mistake is no failed check',
    rule: 'A4',
    edits: [readiness('    ...situation.checks,\n', '')],
    story: 'a-standby-has-a-mistake-in-its-configuration',
    promise: { mustHold: 'the leader does not say READY at the end' },
  },
  {
    name: 'a login that fails is no failed check',
    rule: 'A4',
    edits: [readiness('(answers(situation) ? loginResult(situation) : undefined)', 'undefined')],
    story: 'a-standby-has-another-password',
    promise: { mustHold: 'the leader does not say READY at the end' },
  },
  {
    name: 'a foreign receiver counts as the standby whose name it has',
    rule: 'A8',
    edits: [standbyRules('needed: needed + impostors.length', 'needed')],
    story: 'a-foreign-receiver-has-the-name-of-a-standby',
    promise: LOSS,
  },
  {
    name: 'what a server has written after a promotion by hand counts',
    rule: 'A8',
    edits: [
      situation(
        'const { state, role, history } = data.mark;',
        'const { state, role, history } = data.mark;\nif (data.isThere) return false;',
      ),
    ],
    story: 'a-standby-is-promoted-by-hand',
    promise: LOSS,
    cover: {
      argument:
        'A foreign timeline is noticed at the seal too (D3), but only in PostgreSQL, and nobody takes over.',
      edits: [agent('postgresql/core/standby-rules.ts')('!server.hadTimelineAtStart', 'true')],
    },
  },
  {
    name: 'a standby follows a master although it has other changes',
    rule: 'A8',
    edits: [
      follow(
        "if (finding === 'follows' || finding === 'removed')",
        "if (finding === 'follows' || finding === 'removed' || String(finding) === 'diverged')",
      ),
      common('rules/standby-rules.ts')(
        "if (finding === 'diverged') return",
        "if (String(finding) === '') return",
      ),
    ],
    story: 'an-old-primary-has-other-records',
    promise: LOSS,
  },
  {
    name: 'commits wait for the present members alone while others are proposed',
    rule: 'D2',
    edits: [standbyRules('next.length > 0 ? next : members', 'members')],
    story: 'a-standby-joins-a-busy-primary',
    promise: LOSS,
  },
  {
    name: 'a host is promoted without the commits that it lacks',
    rule: 'D4',
    edits: [
      promote(
        'needed === undefined || hasNeeded(situation, needed)',
        'needed === undefined || situation.now > 0',
      ),
    ],
    story: 'the-next-master-fetches-commits',
    promise: LOSS,
  },
  {
    name: 'only a promotion stores the value of its history',
    rule: 'M10',
    edits: [
      primary('isLost && database !== undefined ? { database, history, epoch } : stored', 'stored'),
    ],
    story: 'killed-in-the-first-promotion-of-a-database',
    promise: { mustHold: 'the leader says READY at the end' },
  },
  {
    name: 'a standby seals without the commits that a power cut took',
    rule: 'D3',
    edits: [
      agent('mysql/core/rules.ts')(
        'const host = awaitedSource(situation);',
        'const host = situation.now < 0 ? awaitedSource(situation) : undefined;',
      ),
    ],
    story: 'a-power-cut-takes-the-relay-log',
    promise: LOSS,
  },
  {
    name: 'a fourth host joins although the server waits for only one standby',
    rule: 'D1',
    edits: [agent('mysql/core/decisions.ts')('inSyncMax: 3,', 'inSyncMax: 4,')],
    story: 'four-hosts-of-mysql',
    promise: { mustHold: 'the leader says READY at the end' },
  },
  {
    name: 'a replay that a takeover has to wait for may stand still for a minute',
    rule: 'A4',
    edits: [
      readiness(
        'dbms.stepsAwaitReplay && stillFor >= AWAITED_REPLAY_STILL_MAX',
        'dbms.stepsAwaitReplay && stillFor >= REPLAY_STILL_MAX + AWAITED_REPLAY_STILL_MAX',
      ),
    ],
    story: 'a-statement-holds-up-the-replay',
    promise: { mustHold: 'the leader does not say READY at the end' },
  },
  {
    name: 'a standby whose promotion was cut short tells its position as the end of the log',
    rule: 'D5',
    edits: [
      agent('mysql/core/rules.ts')(
        'if (outcome === undefined && !wasPrimary) return undefined;',
        '',
      ),
    ],
    story: 'a-standby-is-demoted-before-its-promotion',
    promise: LOSS,
  },
  {
    name: 'master-changed waits for a master until a host that has declined is elected again',
    rule: 'D3',
    edits: [follow("'master-changed' ? 1_000 : 500", "'master-changed' ? 2_000 : 500")],
    story: 'a-standby-waits-for-a-master-that-declines',
    promise: { mustHold: 'r-d is master at the end' },
  },
];
