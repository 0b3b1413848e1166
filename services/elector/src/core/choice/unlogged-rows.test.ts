// Tests that an election favours the last master while only it may have the rows of unlogged tables (M18).
import type { Report } from '@koi/lib/protocol/report';
import test from 'ava';
import type { Charter } from '../facts/charter.ts';
import { obstacle } from './obstacle.ts';
import { having, LOST, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';
import { choose } from './rules.ts';
import { ROWS_WITHIN } from './unlogged-rows.ts';

const WARNING = { name: 'has-unlogged-rows', result: 'warning', text: '' } as const;
const WHOLE: Partial<Report> = { ...having(sealedAt('1.5')), state: 'standby', epoch: 0 };
const EMPTY = { ...WHOLE, ...having({ ...sealedAt('1.5'), checks: [WARNING] }) };
const STARTING = { state: 'live', epoch: 0, uptime: 1_000 } as const;

/** The last master was a, and b has the higher priority. */
function election(a: Told, b: Told = EMPTY, more: Partial<Charter> = {}) {
  const decisions = [{ rule: 'only-one', subject: 'a' }] as unknown as Charter['decisions'];
  const charter = { epoch: 1, decisions, inSync: [setOf(['a', 'b'])], ...more };
  return situation({ a: { ...a, priority: 1 }, b: { ...b, priority: 9 } }, charter);
}

test('M18: the last master is preferred only if it has the rows, and another host does not', (t) => {
  t.is(choose(election(WHOLE)).chosen?.name, 'a');
  t.is(choose(election(EMPTY)).chosen?.name, 'b');
  t.is(choose(election(WHOLE, WHOLE)).chosen?.name, 'b');
});

test('M18: an election waits briefly for a last master that is starting, and for no other', (t) => {
  t.is(obstacle(election(STARTING))?.rule, 'last-master-awaited');
  t.is(obstacle(election(STARTING, WHOLE)), undefined);
  t.is(obstacle(election(STARTING, EMPTY, { target: 'b' })), undefined);
  for (const change of [LOST, { uptime: ROWS_WITHIN }, { epoch: 1 }, { state: 'failed' } as const])
    t.is(obstacle(election({ ...STARTING, ...change })), undefined, JSON.stringify(change));
});
