// Tests what people see of a service's checks, lags and progress: ages that keep running, and nothing old as present.
import test from 'ava';
import type { ServiceReport } from './report.ts';
import { READINGS_AGE_MAX, type Readings } from './service-health.ts';
import { viewService } from './service-view.ts';

const DISK = { name: 'disk', result: 'failed', text: 'it is full' } as const;

const SERVICE: ServiceReport = {
  name: 'database',
  priority: 1,
  state: 'promoted',
  promotable: true,
  action: '',
  processId: 0,
  failure: '',
  checks: [DISK],
};

const READINGS: Readings = {
  service: 'database',
  statusAge: 100,
  checks: [
    { ...DISK, text: '', age: 300 },
    { name: 'login', result: 'passed', text: '', age: 2_000 },
  ],
  lags: [{ host: 'b', bytes: 8, replayBytes: undefined }],
  progress: { text: 'archives', doneBytes: 1, totalBytes: undefined },
};

const SOON = { elapsed: 50, isHeard: true };

test('the ages count from the arrival of the readings', (t) => {
  t.deepEqual(viewService(SERVICE, [READINGS], SOON), {
    ...SERVICE,
    statusAge: 150,
    checks: [
      { ...DISK, age: 350 },
      { name: 'login', result: 'passed', text: '', age: 2_050 },
    ],
    lags: READINGS.lags,
    progress: READINGS.progress,
  });
});

for (const [title, service, circumstances] of [
  ['its runner is not heard', SERVICE, { ...SOON, isHeard: false }],
  ['its status is old', SERVICE, { ...SOON, elapsed: READINGS_AGE_MAX }],
  ['it has failed', { ...SERVICE, state: 'failed' }, SOON],
] as const) {
  test(`only the checks that have not passed are left, with their age, if ${title}`, (t) => {
    const { checks, lags, progress } = viewService(service, [READINGS], circumstances);
    t.deepEqual(checks, [{ ...DISK, age: 300 + circumstances.elapsed }]);
    t.deepEqual([lags, progress], [undefined, undefined]);
  });
}

test('a service that is no longer promoted shows no lag', (t) => {
  t.deepEqual(viewService({ ...SERVICE, state: 'demoting' }, [READINGS], SOON).lags, []);
});

test('if the report with the newest readings was lost, the older ones do not contradict the report', (t) => {
  const login = { name: 'login', result: 'warning', text: 'it is slow' } as const;
  const { checks } = viewService({ ...SERVICE, checks: [login] }, [READINGS], SOON);
  t.deepEqual(checks, [{ ...login, age: undefined }]);
});
