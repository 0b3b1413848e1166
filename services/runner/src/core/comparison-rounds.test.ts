// Tests when a host compares its packages and paths, and what it claims from old or missing results (K6).
import { LONG_AGO } from '@koi/lib/base/time';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import {
  type ComparedCheck,
  type ComparisonFindings,
  ComparisonRounds,
} from './comparison-rounds.ts';
import { definition, Trial } from './runner-core.fixture.ts';

const LACKS = {
  name: 'same-files',
  result: 'failed',
  text: 'it lacks /etc/x',
  prevents: 'serving',
} as const;
const PASSES = { name: 'same-files', result: 'passed', text: '' } as const;
const NEW: ComparisonFindings = {
  own: [],
  compared: undefined,
  problem: '',
  addedAt: 0,
  surveyedAt: 0,
  fetchedAt: LONG_AGO,
};

function standbyOf(master: string | undefined): ComparisonRounds {
  const rounds = new ComparisonRounds('b');
  rounds.noteMaster(master, 0);
  return rounds;
}

test('K6: a first comparison is awaited for a minute, and then koi says why there is none', (t) => {
  const rounds = standbyOf('a');
  t.like(rounds.checksOf(NEW, 59_000).standby, [{ result: 'failed', untried: true }]);
  const { standby } = rounds.checksOf({ ...NEW, own: [LACKS], surveyedAt: 60_000 }, 61_000);
  t.like(standby, [LACKS, { name: 'comparison', result: 'warning' }]);
  t.regex(standby[1]?.text ?? '', /the master a, which has not sent/);
});

test('K6: a master with koi 0.3.0, which lists no units, holds a standby up only briefly', (t) => {
  const findings = { ...NEW, hasOnlyUnits: true };
  t.like(standbyOf('a').checksOf(findings, 9_000).standby, [{ untried: true }]);
  for (const now of [11_000, 80_000])
    t.deepEqual(standbyOf('a').checksOf(findings, now).standby, []);
});

test('K6: nothing is awaited without a master, and the last findings stay for the election', (t) => {
  t.deepEqual(standbyOf(undefined).checksOf(NEW, 1_000).standby, []);
  t.deepEqual(standbyOf(undefined).checksOf({ ...NEW, compared: [LACKS] }, 1_000).standby, [LACKS]);
});

test('K6: a master warns of what it lacked when it took over', (t) => {
  const findings = { ...NEW, own: [PASSES] };
  const checksAfter = (compared: readonly ComparedCheck[]) =>
    standbyOf('b').checksOf(findings, 1_000, { host: 'a', compared }).master;
  t.deepEqual(checksAfter([{ ...LACKS, result: 'warning' }]), [PASSES]);
  t.like(checksAfter([LACKS]), [{ name: 'same-files', result: 'warning' }]);
  const withRemedy = { ...LACKS, cause: LACKS.text, text: `${LACKS.text}. Run copy-config` };
  t.regex(checksAfter([withRemedy])[0]?.text ?? '', /taken over from a .*: it lacks .etc.x$/);
  const ofEarlierRelease = { ...withRemedy, cause: undefined };
  t.regex(checksAfter([ofEarlierRelease])[0]?.text ?? '', /do not copy .* recover`$/);
});

test("K6: a master names its predecessor if its files differed, but not for a package's version", (t) => {
  const unlikeAfter = (check: Check) =>
    standbyOf('b').checksOf(NEW, 1_000, { host: 'a', compared: [check] }).unlikeHost;
  t.is(unlikeAfter(LACKS), 'a');
  t.is(unlikeAfter({ ...LACKS, result: 'warning' }), 'a');
  t.is(unlikeAfter({ ...LACKS, name: 'same-packages', result: 'warning' }), undefined);
});

test('K6: an old survey or an old manifest gets a warning', (t) => {
  const findings = { ...NEW, compared: [PASSES], surveyedAt: 100_000, fetchedAt: 100_000 };
  const warningOf = (change: Partial<ComparisonFindings>) =>
    standbyOf('a').checksOf({ ...findings, ...change }, 120_000).standby[1]?.text ?? '';
  t.is(warningOf({}), '');
  t.regex(warningOf({ surveyedAt: 20_000 }), /may be slow or hung/);
  t.regex(warningOf({ fetchedAt: 20_000 }), /has not sent/);
  t.regex(warningOf({ problem: '/opt/x is too large' }), /\/opt\/x is too large/);
});

test('K6: what a master lacks is only a warning', (t) => {
  t.deepEqual(standbyOf('b').checksOf({ ...NEW, own: [LACKS] }, 0).master, [
    { name: 'same-files', result: 'warning', text: 'it lacks /etc/x' },
  ]);
});

test('K6: a standby asks often for the manifest of a new master, but not for long', (t) => {
  const rounds = standbyOf('a');
  for (const [now, pause] of [
    [0, 300],
    [11_000, 10_000],
  ] as const) {
    t.true(rounds.beginsExchange(now));
    rounds.noteExchange([NEW], now);
    t.is(rounds.exchangeAt, now + pause);
  }
});

test('K6: a new master starts no survey, and a former one does', (t) => {
  const rounds = standbyOf('a');
  t.true(rounds.beginsSurvey(0));
  rounds.noteMaster('b', 1_000);
  t.false(rounds.beginsSurvey(1_000));
  rounds.noteMaster('a', 2_000);
  t.true(rounds.beginsSurvey(2_000));
});

test('K6: a standby that differs is reported, and is still promoted', (t) => {
  const trial = Trial.standby({
    ...definition('web', 20),
    same: { packages: [], paths: ['/etc/x'] },
  });
  t.like(trial.runner.services[0]?.checks, [{ name: 'comparison', untried: true }]);
  trial.feed({
    kind: 'compared',
    service: 'web',
    checks: { master: [], standby: [LACKS], surveyedAt: 0 },
  });
  t.like(trial.runner.services[0], { promotable: true, checks: [LACKS] });
  trial.promote(1);
  t.is(trial.runner.services[0]?.checks, undefined);
  trial.finish();
  t.is(trial.stateOf('web'), 'promoted');
});
