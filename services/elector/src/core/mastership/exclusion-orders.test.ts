// Tests when the leader excludes a host or a key, and when it admits them again.
import { EXCLUSIONS_MAX } from '@koi/lib/protocol/exclusion';
import test from 'ava';
import { LOST, situation } from '../choice/rule-input.fixture.ts';
import { judgeExclusion } from './exclusion-orders.ts';

const NAME = { host: 'd', key: '' };
const KEY = { host: 'd', key: 'f'.repeat(64) };

test('P14: a silent host is excluded once, and its name and its keys are admitted separately', (t) => {
  const before = [situation({ d: LOST }, { exclusions: [NAME] })];
  t.like(judgeExclusion({ kind: 'exclude', ...KEY }, before), {
    change: { exclusions: [NAME, KEY] },
  });
  t.is(judgeExclusion({ kind: 'exclude', ...NAME }, before).kind, 'holds');
  t.is(judgeExclusion({ kind: 'admit', ...KEY }, before).kind, 'holds');
  const after = [situation({}, { exclusions: [NAME, KEY] })];
  t.like(judgeExclusion({ kind: 'admit', ...NAME }, after), { change: { exclusions: [KEY] } });
});

test('P14: a host that any group hears is not excluded', (t) => {
  const groups = [situation({}), situation({ d: {} })];
  for (const exclusion of [NAME, KEY])
    t.like(judgeExclusion({ kind: 'exclude', ...exclusion }, groups), { reason: 'RUNNER_IN_USE' });
});

test('P14: a dead master keeps its name, but its machine can be replaced', (t) => {
  const groups = [situation({ d: LOST }, { master: 'd' })];
  t.like(judgeExclusion({ kind: 'exclude', ...NAME }, groups), { reason: 'RUNNER_IN_USE' });
  t.is(judgeExclusion({ kind: 'exclude', ...KEY }, groups).kind, 'change');
});

test('P14: a full list refuses further exclusions, and drops none', (t) => {
  const exclusions = Array.from({ length: EXCLUSIONS_MAX }, (_, n) => ({ host: `h${n}`, key: '' }));
  const verdict = judgeExclusion({ kind: 'exclude', ...NAME }, [situation({}, { exclusions })]);
  t.like(verdict, { reason: 'TOO_MANY_EXCLUSIONS' });
});
