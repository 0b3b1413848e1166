// Tests when a runner sends reports, and from which moment a lease counts (M1).
import { STANDSTILL_REMEMBERED } from '@koi/lib/base/standstill';
import test from 'ava';
import { definition, logged, OPTIONS, reports, Trial } from '../runner-core.fixture.ts';

const WEB = definition('web');

test('M1: the first step sends a report, and then each heartbeat, with rising numbers', (t) => {
  const trial = new Trial();
  t.deepEqual(
    trial.pass(0).map(({ kind }) => kind),
    ['record', 'read-folder', 'report'],
  );
  const numbers = reports(trial.pass(600)).map(({ number }) => number);
  t.deepEqual(numbers, [2, 3, 4]);
});

test('M1: all hosts send their reports at the same moments, a little after the heartbeat of the electors', (t) => {
  const trial = new Trial();
  const offset = 1_800_000_000_073 - trial.now;
  trial.feed({ kind: 'wall', offset });
  const moments: number[] = [];
  for (let turn = 0; turn < 5; turn += 1) {
    trial.now = trial.runner.deadline;
    if (reports(trial.feed({ kind: 'time' })).length > 0) moments.push((trial.now + offset) % 200);
  }
  t.deepEqual(moments, [10, 10, 10, 10, 10]);
});

test('M1: a change is reported in the same step', (t) => {
  const trial = Trial.standby(WEB);
  const [report] = reports(trial.promote(1));
  t.is(report?.state, 'master');
  t.true(report?.promoted);
  t.is(report?.epoch, 1);
});

test('M1: a report is sent as soon as a stream opens', (t) => {
  const trial = new Trial();
  trial.pass(0);
  t.is(reports(trial.feed({ kind: 'elector-connected', elector: 'b' })).length, 1);
});

test('M1: on a slow network, reports are still sent only at each heartbeat', (t) => {
  const trial = Trial.standby(WEB);
  const way = 320;
  const answers: { readonly at: number; readonly number: number }[] = [];
  let sent = 0;
  const end = trial.now + 10_000;
  while (trial.now < end) {
    const due = answers[0]?.at ?? end;
    const before = reports(trial.effects).length;
    if (trial.runner.deadline < due) trial.pass(Math.max(0, trial.runner.deadline - trial.now));
    else {
      trial.now = due;
      const number = answers.shift()?.number;
      if (number !== undefined) trial.assign({ number });
    }
    for (const { number } of reports(trial.effects).slice(before)) {
      answers.push({ at: trial.now + way, number });
      sent += 1;
    }
  }
  // One for each of 50 heartbeats, and one after the first late answer.
  t.true(sent >= 50 && sent <= 52, `${sent} reports`);
});

test('M1: a lease counts from the sending of the report that it answers', (t) => {
  const trial = Trial.standby(WEB);
  trial.pass(200);
  const number = trial.report?.number ?? 0;
  const sent = trial.now;
  trial.pass(150);
  trial.promote(1, 1_600, { number });
  t.is(trial.runner.leaseLeft, sent + 1_600 - trial.now);
});

test('M1: a lease is ignored if it answers an unknown report, or none', (t) => {
  for (const number of [0, 10_000]) {
    const trial = Trial.standby(WEB);
    trial.promote(1, 1_600, { number });
    t.is(trial.runner.leaseLeft, undefined);
    t.deepEqual(trial.scripts, []);
  }
});

test('the sending of a report is remembered for as long as a lease could answer it', (t) => {
  // 64 reports are remembered, one for each heartbeat. A lease lasts for only 8 heartbeats.
  const trial = Trial.standby(WEB);
  const number = trial.report?.number ?? 0;
  trial.pass(40 * OPTIONS.heartbeat);
  trial.promote(1, 60_000, { number });
  t.is(trial.runner.state, 'master');
});

/** Lets heartbeats pass in which the leader answers. Returns the receivers of each report besides the leader. */
function answered(trial: Trial, heartbeats: number, fewer: boolean): readonly string[] {
  return Array.from({ length: heartbeats }, () => {
    const sent = trial.pass(OPTIONS.heartbeat).filter((effect) => effect.kind === 'report');
    if (sent.some(({ except }) => !except.includes('a'))) trial.assign({ fewer });
    return sent.map(({ except }) => (except.includes('b') ? 'a' : 'all')).join();
  });
}

test('P11: if no elector needs more, a runner sends every fifth report while the leader answers', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ fewer: true });
  const sent = answered(trial, 10, true);
  t.deepEqual(sent.toSorted(), [...Array(8).fill(''), 'all', 'all']);
  t.is(sent.indexOf('all') + 5, sent.lastIndexOf('all'));
  t.false(trial.report?.leaderUnheard);
  trial.pass(5 * OPTIONS.heartbeat);
  t.is(reports(trial.pass(OPTIONS.heartbeat)).length, 1, 'the leader does not answer');
  t.true(trial.report?.leaderUnheard);
  t.is(trial.runner.state, 'standby');
  trial.assign({ fewer: true });
  trial.pass(OPTIONS.heartbeat);
  t.is(reports(trial.assign({ fewer: false })).length, 1, 'the leader needs to know more at once');
});

test('P11: an elector that needs fewer reports gets every fifth one of those for the leader', (t) => {
  const trial = Trial.standby(WEB);
  trial.feed({ kind: 'elector-heard', elector: 'b', fewer: true });
  trial.assign({ fewer: false });
  const sent = answered(trial, 10, false);
  t.deepEqual(sent.toSorted(), [...Array(8).fill('a'), 'all', 'all']);
  while (answered(trial, 1, false)[0] === 'all');
  t.is(reports(trial.feed({ kind: 'elector-heard', elector: 'b', fewer: false })).length, 1);
  t.deepEqual(answered(trial, 2, false), ['all', 'all']);
  trial.feed({ kind: 'elector-heard', elector: 'b', fewer: true });
  trial.pass(OPTIONS.heartbeat);
  const [unanswered] = trial.pass(OPTIONS.heartbeat).filter((effect) => effect.kind === 'report');
  t.deepEqual(unanswered?.except, [], 'the leader does not answer');
});

test('P11: a runner leaves out one report if the leader allows it, and if no other elector needs it', (t) => {
  const { heartbeat } = OPTIONS;
  const trial = new Trial({ pace: { calm: 2 * heartbeat, fewer: 6 * heartbeat } });
  trial.pass(0);
  trial.folder();
  const reportsIn = (heartbeats: number) =>
    Array.from({ length: heartbeats }).filter(() => {
      const isSent = reports(trial.pass(heartbeat)).length > 0;
      if (isSent) trial.assign({ calm: true });
      return isSent;
    }).length;
  trial.feed({ kind: 'elector-heard', elector: 'b', fewer: true });
  trial.assign({ calm: true });
  t.is(reportsIn(12), 6);
  t.false(trial.report?.leaderUnheard);
  trial.feed({ kind: 'elector-heard', elector: 'b', fewer: false });
  trial.assign({ calm: true });
  t.is(reportsIn(12), 12);
  trial.feed({ kind: 'elector-heard', elector: 'b', fewer: true });
  trial.pass(2 * heartbeat);
  t.is(reports(trial.pass(4 * heartbeat)).length, 4, 'the leader does not answer');
});

test('P10: after a daemon has stood still, its reports mention that for a while, with the age', (t) => {
  const trial = Trial.standby(WEB);
  t.is(trial.report?.standstill, undefined);
  const effects = trial.feed({ kind: 'late', away: 3_200 });
  t.regex(logged(effects), /this daemon was stalled for 3\.2 s/);
  trial.pass(12_000);
  t.is(trial.report?.standstill?.longest, 3_200);
  const since = trial.report?.standstill?.since ?? 0;
  t.true(since > 12_000 - OPTIONS.heartbeat && since <= 12_000);
  trial.pass(STANDSTILL_REMEMBERED);
  t.is(trial.report?.standstill, undefined);
});

test('P10: a delay shorter than a heartbeat is not reported', (t) => {
  const trial = Trial.standby(WEB);
  t.is(logged(trial.feed({ kind: 'late', away: OPTIONS.heartbeat - 1 })), '');
  trial.pass(OPTIONS.heartbeat);
  t.is(trial.report?.standstill, undefined);
});
