// Tests how checks, lags and progress get from a status into the reports and the log, and what they cost there.
import type { Check, Health } from '@koi/lib/protocol/service-health';
import test from 'ava';
import type { ScriptEnd } from '../facts/input.ts';
import { definition, logged, reports, Trial } from '../runner-core.fixture.ts';
import { ENTRIES_MAX } from './last-health.ts';

const WEB = definition('web');
const PASSED: Check = { name: 'disk', result: 'passed', text: '', age: 40 };
const FAILED: Check = { name: 'disk', result: 'failed', text: 'it is full', age: 40 };
const COPY = { text: 'copies', doneBytes: 1, totalBytes: 9 };

/** Runs a status that reports this, and returns the effects of its end. */
function tell(
  trial: Trial,
  part: Partial<Health> | undefined,
  {
    end = { kind: 'exited', code: 0 },
    service = 'web',
  }: { end?: ScriptEnd; service?: string } = {},
) {
  trial.feed({ kind: 'status-wanted', service });
  const health = part && { checks: [], lags: [], progress: undefined, ...part };
  const { run } = trial.script(service);
  return trial.feed({ kind: 'script-ended', run, end, reported: { health } });
}

test('a failed check is reported at once, and in every report until a status takes it back', (t) => {
  const trial = Trial.standby(WEB);
  const sent = [...reports(tell(trial, { checks: [FAILED] })), ...reports(trial.pass(400))];
  t.deepEqual(
    sent.map(({ services }) => services[0]?.checks?.[0]?.text),
    ['it is full', 'it is full', 'it is full'],
  );
  t.true(trial.report?.services[0]?.promotable, 'only the exit code decides that');
  const [after] = reports(tell(trial, undefined));
  t.is(after?.services[0]?.checks, undefined);
  t.deepEqual(after?.readings?.[0]?.checks, []);
});

test('checks count with any exit code', (t) => {
  const trial = Trial.standby(WEB);
  tell(trial, { checks: [FAILED] }, { end: { kind: 'exited', code: 1 } });
  t.like(trial.report?.services[0], { state: 'failing', checks: [{ name: 'disk' }] });
});

test('passed checks, lags and progress cause no report, and only one report has them', (t) => {
  const trial = Trial.standby(WEB);
  const lags = [{ host: 'b', bytes: 5, replayBytes: 7 }];
  t.deepEqual(reports(tell(trial, { checks: [PASSED], lags, progress: COPY })), []);
  const [first, ...later] = reports(trial.pass(2_000));
  t.deepEqual(first?.readings, [
    { service: 'web', statusAge: 200, checks: [{ ...PASSED, age: 240 }], lags, progress: COPY },
  ]);
  t.true(later.length >= 9);
  t.true(later.every(({ readings, services }) => !readings && !services[0]?.checks));
});

test('the readings are repeated for an elector that connects, and for one that has missed them', (t) => {
  const trial = Trial.standby(WEB);
  tell(trial, { checks: [PASSED] });
  trial.pass(1_000);
  const [greeting] = reports(trial.feed({ kind: 'elector-connected', elector: 'b' }));
  t.is(greeting?.readings?.[0]?.statusAge, 1_000);
  t.is(reports(trial.pass(10_200)).filter(({ readings }) => readings).length, 1);
});

test('a change of the result is logged once, and a new text waits for the next heartbeat', (t) => {
  const trial = Trial.standby(WEB);
  t.is(logged(tell(trial, { checks: [PASSED] })), '');
  t.is(logged(tell(trial, { checks: [FAILED] })), 'web: check disk has failed: it is full');
  const again = tell(trial, { checks: [{ ...FAILED, text: 'it is still full' }] });
  t.deepEqual([logged(again), reports(again)], ['', []]);
  t.is(reports(trial.pass(200))[0]?.services[0]?.checks?.[0]?.text, 'it is still full');
  t.is(logged(tell(trial, { checks: [PASSED] })), 'web: check disk has passed');
  const warning = { ...FAILED, result: 'warning' } as const;
  t.is(logged(tell(trial, { checks: [warning] })), 'web: check disk warns: it is full');
  t.is(logged(tell(trial, undefined)), 'web: check disk is no longer reported');
});

test('a check that is only awaited is no warning, but its failure is', (t) => {
  const trial = Trial.standby(WEB);
  const logOf = (check: Check) =>
    tell(trial, { checks: [check] }).find(({ kind }) => kind === 'log');
  t.like(logOf({ ...FAILED, text: '', untried: true }), {
    level: 'info',
    text: 'web: check disk is pending',
  });
  t.like(logOf(FAILED), { level: 'warn', text: 'web: check disk has failed: it is full' });
});

test('a status that is interrupted takes nothing back, but its reports count', (t) => {
  const trial = Trial.standby(WEB);
  tell(trial, { checks: [FAILED], progress: COPY });
  trial.pass(1_000);
  const end = { kind: 'cut-short' } as const;
  tell(trial, undefined, { end });
  tell(trial, { checks: [{ ...FAILED, name: 'login' }] }, { end });
  t.like(trial.runner.serviceViews[0], {
    statusAge: 1_000,
    progress: COPY,
    checks: [
      { name: 'login', age: 40 },
      { name: 'disk', age: 1_040 },
    ],
  });
});

test('the work of a role ends with the role', (t) => {
  const trial = Trial.standby(WEB);
  tell(trial, { checks: [FAILED], progress: COPY });
  trial.promote(1);
  trial.end('web');
  t.like(trial.runner.serviceViews[0], { progress: undefined, checks: [{ name: 'disk' }] });
});

test('many services share the room in a report, and each keeps its failed check', (t) => {
  const names = Array.from({ length: 20 }, (_, index) => `web${index}`);
  const trial = Trial.standby(...names.map((name) => definition(name)));
  const warnings = Array.from(
    { length: 100 },
    (_, index): Check => ({ ...FAILED, name: `w${index}`, result: 'warning' }),
  );
  for (const service of names) tell(trial, { checks: [...warnings, FAILED] }, { service });
  trial.pass(names.length);
  const { services = [], readings = [] } = trial.report ?? {};
  t.is(services.filter(({ checks }) => checks?.[0]?.result === 'failed').length, names.length);
  t.is(readings.length, names.length);
  for (const list of [services, readings]) {
    t.true(list.flatMap(({ checks = [] }) => checks).length <= ENTRIES_MAX);
  }
});

test('a remark about the files of a service is a warning', (t) => {
  const remark = 'koi-service.yml is not read';
  const [service] = Trial.standby({ ...definition('web'), remark }).runner.services;
  t.deepEqual(service?.checks, [{ name: 'service-files', result: 'warning', text: remark }]);
});

test('the time of a takeover causes no report, and ends with the role for which it was told', (t) => {
  const trial = Trial.standby(WEB);
  const takeover = { backlog: 900, promotion: 50, text: '' };
  t.deepEqual(reports(tell(trial, { takeover })), []);
  t.deepEqual(reports(trial.pass(200))[0]?.readings?.[0]?.takeover, takeover);
  trial.promote(1);
  trial.end('web');
  t.is(trial.report?.readings?.[0]?.takeover, undefined);
});

test('the readings have the rules of the last status and of the last other script', (t) => {
  const trial = Trial.standby(WEB);
  const endBy = (rule: string) => {
    const end = { kind: 'exited', code: 0 } as const;
    trial.feed({ kind: 'script-ended', run: trial.script('web').run, end, reported: { rule } });
  };
  trial.promote(1);
  endBy('first-primary');
  trial.feed({ kind: 'status-wanted', service: 'web' });
  endBy('serves');
  t.deepEqual(trial.runner.serviceViews[0]?.rules, [
    { action: 'status', rule: 'serves' },
    { action: 'promote', rule: 'first-primary' },
  ]);
});
