// Tests the rules by which the steps of MariaDB and MySQL refuse a promotion, or give up data.
import test from 'ava';
import { decideJoining, type JoiningFacts } from './joining-rules.ts';
import { decideFirstPrimary, decidePromotion, type PromotionFacts } from './promote-rules.ts';
import { decideStandbyFate, type StandbyFacts } from './standby-fate-rules.ts';

type Row<Facts> = readonly [changes: Partial<Facts>, rule: string, result: string];

function titleOf(table: string, [changes, rule]: Row<unknown>): string {
  return `MySQL's ${table}: ${rule} with ${JSON.stringify(changes, (_, value) => value ?? null)}`;
}

const PROMOTED: PromotionFacts = {
  server: 'MySQL',
  synchronousStandbys: { needed: 1, hosts: ['a', 'c'] },
  needsPosition: true,
};

const STUCK = { state: 'stuck', error: 'error 1062' } as const;

const PROMOTIONS: readonly Row<PromotionFacts>[] = [
  [{ synchronousStandbys: undefined }, 'commits-cannot-wait', 'refuse'],
  [{ synchronousStandbys: { needed: 2, hosts: ['a', 'c', 'd'] } }, 'commits-cannot-wait', 'refuse'],
  [{}, 'execute-the-relay-log', 'execute-relay-log'],
  [{ execution: { state: 'busy' } }, 'still-executing', 'refuse'],
  [{ execution: { state: 'busy' }, needsPosition: false }, 'still-executing', 'refuse'],
  [{ execution: STUCK }, 'keep-the-rest', 'refuse'],
  [{ execution: STUCK, needsPosition: false }, 'lose-the-rest', 'promote'],
  [{ execution: { state: 'done' } }, 'become-the-primary', 'promote'],
];

for (const row of PROMOTIONS) {
  test(titleOf('promotion', row), (t) => {
    const { rule, move } = decidePromotion({ ...PROMOTED, ...row[0] });
    t.deepEqual([rule, move.kind], row.slice(1));
  });
}

test("MySQL's promotion: a stuck standby advises only what brings writes back", (t) => {
  t.like(decidePromotion({ ...PROMOTED, execution: STUCK }).move, {
    why:
      'it cannot execute all transactions: error 1062. ' +
      'Fix the cause on this server, or skip that transaction: koi will retry within seconds',
  });
});

const FIRST = { wasReplica: false, hasDatabase: true, data: '/data', initialize: 'mysqld' };

const FIRST_PRIMARIES: readonly Row<typeof FIRST>[] = [
  [{ wasReplica: true }, 'first-host-is-a-replica', 'refuse'],
  [{ hasDatabase: false }, 'first-host-has-no-database', 'refuse'],
  [{}, 'become-the-first-primary', 'promote'],
];

for (const row of FIRST_PRIMARIES) {
  test(titleOf('first primary', row), (t) => {
    const { rule, move } = decideFirstPrimary({ ...FIRST, ...row[0] });
    t.deepEqual([rule, move.kind], row.slice(1));
  });
}

const FOLLOWING: StandbyFacts = {
  isContained: true,
  isPaused: false,
  repeatedError: undefined,
  needsRelayLog: false,
  receiveError: undefined,
  lacksLog: false,
  hasBacklog: false,
};

const FATES: readonly Row<StandbyFacts>[] = [
  [{ isContained: false, isPaused: true }, 'spare-a-paused-replica', 'follows'],
  [{ isContained: false }, 'has-other-changes', 'diverged'],
  [{ repeatedError: 'error 1062' }, 'fails-again', 'diverged'],
  [{ needsRelayLog: true, lacksLog: true }, 'use-the-own-relay-log', 'follows'],
  [{ lacksLog: true, receiveError: 'purged' }, 'primary-lacks-the-log', 'removed'],
  [{ receiveError: 'connection refused' }, 'can-follow', 'follows'],
  [{ hasBacklog: true }, 'can-follow', 'follows'],
  [{ isPaused: true }, 'can-follow', 'follows'],
];

for (const row of FATES) {
  test(titleOf('standby', row), (t) => {
    const { rule, move } = decideStandbyFate({ ...FOLLOWING, ...row[0] });
    t.deepEqual([rule, move.finding], row.slice(1));
  });
}

const WITH_SHOP: JoiningFacts = {
  data: '/data',
  isFirst: false,
  role: undefined,
  wasReplica: false,
  isHalfPlaced: false,
  databases: ['shop'],
};

const JOININGS: readonly Row<JoiningFacts>[] = [
  [{ isFirst: true, wasReplica: true }, 'refuse-a-replica-as-first-host', 'refuse'],
  [{ isFirst: true }, 'keep-the-data', 'keep'],
  [{ role: 'copied' }, 'keep-the-data', 'keep'],
  [{ wasReplica: true }, 'keep-a-replica', 'keep'],
  [{}, 'refuse-other-databases', 'refuse'],
  [{ databases: [] }, 'copy-the-primary', 'copy'],
  [{ isHalfPlaced: true }, 'copy-the-primary', 'copy'],
  [{ role: 'broken', wasReplica: true }, 'copy-the-primary', 'copy'],
];

for (const row of JOININGS) {
  test(titleOf('joining host', row), (t) => {
    const { rule, move } = decideJoining({ ...WITH_SHOP, ...row[0] });
    t.deepEqual([rule, move.kind], row.slice(1));
  });
}
