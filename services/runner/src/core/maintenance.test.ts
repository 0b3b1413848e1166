// Tests how a runner behaves during maintenance and after it (M8).
import test from 'ava';
import { begun, definition, killed, Trial } from './runner-core.fixture.ts';
import { NOTICE_MAX } from './service/maintenance-notice.ts';

const WEB = definition('web');

test('M8: during maintenance, no script starts, and the end of the lease has no effect', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  t.true(trial.report?.maintenance);
  t.is(trial.report?.maintenanceChange, 1);
  const effects = trial.pass(60_000);
  t.deepEqual(begun(effects), []);
  t.deepEqual(killed(effects), []);
  t.false(trial.report?.leaseEnded);
  t.true(trial.report?.promoted);
  t.is(trial.runner.state, 'master');
});

test('M8: a demotion is finished during maintenance, for all services', (t) => {
  const trial = Trial.master(definition('disk', 10), definition('web', 20));
  trial.assign({ target: 'standby', release: 1 });
  t.deepEqual(trial.scripts, ['web demote']);
  trial.assign({ target: 'standby', release: 1, maintenance: { on: true, change: 1 } });
  t.deepEqual(begun(trial.end('web')), ['disk demote']);
  t.deepEqual(begun(trial.end('disk')), []);
  t.is(trial.report?.released, 1);
});

test('M8: if the lease ended before maintenance, services that stay promoted are still killed', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600);
  trial.assign({ maintenance: { on: true, change: 1 } });
  t.deepEqual(killed(trial.pass(700)), ['web']);
});

test('M8: after maintenance, a new lease of the same epoch is accepted even if the old one has ended', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  trial.pass(60_000);
  const effects = trial.promote(1, 1_600, { maintenance: { on: false, change: 2 } });
  t.false(begun(effects).includes('web demote'));
  t.is(trial.runner.state, 'master');
  t.false(trial.report?.leaseEnded);
  t.is(trial.report?.maintenanceChange, 2);
});

test('M8: after maintenance, services are demoted within demoteGrace if their lease has ended', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  trial.pass(60_000);
  const news = { maintenance: { on: false, change: 2 }, release: 1 };
  t.deepEqual(begun(trial.assign(news)), ['web demote']);
  t.true(trial.report?.leaseEnded);
  t.deepEqual(killed(trial.pass(699)), []);
  t.deepEqual(killed(trial.pass(1)), ['web']);
});

test('M8: after maintenance, a lease that has not ended stays valid', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  // Services may have been changed by hand, so their status scripts run, and nothing else happens.
  const news = { maintenance: { on: false, change: 2 } };
  t.deepEqual(begun(trial.assign({ target: 'master', ...news })), ['web status']);
  trial.end('web', 90);
  t.is(trial.runner.state, 'master');
  t.deepEqual(begun(trial.pass(1_500)), []);
});

test('M8: leases are renewed during maintenance', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  trial.pass(60_000);
  trial.promote(1);
  t.is(trial.runner.leaseLeft, 1_600);
});

test('M8: an assignment that does not mention maintenance does not end it', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ maintenance: { on: true, change: 3 } });
  trial.assign();
  t.true(trial.runner.maintenance);
});

test('M8: an older change of maintenance is ignored', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ maintenance: { on: false, change: 0 } });
  t.false(trial.runner.maintenance);
  trial.assign({ maintenance: { on: true, change: 3 } });
  trial.assign({ maintenance: { on: false, change: 3 } });
  trial.assign({ maintenance: { on: false, change: 2 } });
  t.true(trial.runner.maintenance);
  trial.assign({ maintenance: { on: false, change: 4 } });
  t.false(trial.runner.maintenance);
});

test('M8: a promote script that fails during maintenance counts as successful', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.promote(1, 1_600, { maintenance: { on: true, change: 1 } });
  trial.end('web', 1);
  t.is(trial.stateOf('web'), 'promoted');
  t.is(trial.runner.state, 'master');
});

test('M8: after maintenance, a promotion waits for the status of services with a lower priority', (t) => {
  const trial = Trial.standby(definition('disk', 10), definition('web', 20));
  trial.promote(1);
  trial.promote(1, 1_600, { maintenance: { on: true, change: 1 } });
  // A failed promote counts as success in maintenance, but the service may not be promoted.
  trial.end('disk', 1);
  t.is(trial.stateOf('disk'), 'promoted');
  const after = trial.promote(1, 1_600, { maintenance: { on: false, change: 2 } });
  t.deepEqual(begun(after), ['disk status', 'web status']);
  t.deepEqual(begun(trial.end('web', 91)), []);
  t.deepEqual(begun(trial.end('disk', 91)), ['disk promote']);
});

test('M8: if demote fails during maintenance, the scripts failed and stop finish the demotion', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  trial.assign({ target: 'standby', release: 1, maintenance: { on: true, change: 1 } });
  trial.end('web', 1);
  t.deepEqual(trial.scripts, ['web failed']);
  trial.end('web');
  t.deepEqual(trial.scripts, ['web stop']);
  trial.end('web');
  t.false(trial.report?.promoted);
  t.is(trial.report?.released, 1);
});

test('M8: after a boot in maintenance, reports say that a status is awaited until it has ended', (t) => {
  const boot = { machine: 'm', id: 'second' };
  const trial = new Trial({ boot });
  trial.pass(0);
  t.like(trial.report, { boot, awaitsStatus: true }, 'the directory is not read yet');
  trial.folder(WEB);
  trial.assign({ maintenance: { on: true, change: 1 } });
  trial.assign({ maintenance: { on: false, change: 2 } });
  t.like(trial.report, { maintenanceChange: 2, promoted: false, awaitsStatus: true });
  trial.end('web', 90);
  t.like(trial.report, { promoted: true, awaitsStatus: undefined });
});

test('M8: during maintenance, a promoted service can still store a value', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  t.deepEqual(begun(trial.feed({ kind: 'status-wanted', service: 'web', value: '17' })), []);
  trial.pass(1_000);
  t.deepEqual(trial.report?.values, [{ service: 'web', text: '17' }]);
});

test('M8: at a shutdown of the host, services go down in their order in spite of maintenance', (t) => {
  const scriptsAt = (endsHost: boolean) => {
    const trial = Trial.master(definition('disk', 10), definition('web', 20));
    trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
    trial.pass(60_000);
    const before = trial.effects.length;
    trial.feed({ kind: 'stop', endsHost });
    trial.finish();
    t.deepEqual(trial.effects.at(-1), { kind: 'exit', detached: !endsHost });
    t.like(trial.report, { released: 0, promoted: !endsHost });
    return begun(trial.effects.slice(before));
  };
  t.deepEqual(scriptsAt(true), ['web demote', 'disk demote', 'web stop', 'disk stop']);
  t.deepEqual(scriptsAt(false), []);
});

test('M8: a failed stop does not hold up the shutdown of a host in maintenance', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  trial.feed({ kind: 'stop', endsHost: true });
  for (let round = 0; round < 10; round += 1) {
    if (trial.running.size > 0) trial.end('web', 1);
    else trial.feed({ kind: 'killed', service: 'web' });
  }
  t.deepEqual(trial.effects.at(-1), { kind: 'exit', detached: true });
});

const REDIS = { ...definition('redis'), inSuspension: 'demoted' } as const;
const BEGINNING = { target: 'master', maintenance: { on: true, change: 1 } } as const;

test('M8: a Redis master learns of maintenance in a last status, which cannot fail', (t) => {
  const trial = Trial.master(REDIS);
  t.deepEqual(begun(trial.assign(BEGINNING)), ['redis status']);
  t.true(trial.script('redis').environment.beginsMaintenance);
  t.false(trial.report?.maintenance);
  t.deepEqual(begun(trial.end('redis', 1)), []);
  t.true(trial.report?.maintenance);
  t.deepEqual(begun(trial.pass(60_000)), []);
  t.is(trial.runner.state, 'master');
});

test('M8: an earlier status makes way for that one, and maintenance waits only briefly for it', (t) => {
  const trial = Trial.master(REDIS);
  trial.feed({ kind: 'status-wanted', service: 'redis' });
  t.true(trial.assign(BEGINNING).some(({ kind }) => kind === 'cut-short'));
  t.deepEqual(begun(trial.end('redis')), ['redis status']);
  t.true(trial.script('redis').environment.beginsMaintenance);
  trial.pass(NOTICE_MAX);
  t.false(trial.runner.maintenance);
  trial.assign(BEGINNING);
  t.true(trial.runner.maintenance);
});

test('M8: if maintenance is called off meanwhile, another status takes the notice back', (t) => {
  const trial = Trial.master(REDIS);
  trial.assign(BEGINNING);
  trial.assign({ target: 'master', maintenance: { on: false, change: 2 } });
  t.deepEqual(begun(trial.end('redis')), ['redis status']);
  t.is(trial.script('redis').environment.beginsMaintenance, undefined);
  t.false(trial.runner.maintenance);
});

test('M8: maintenance begins at once if a Redis master would otherwise be demoted', (t) => {
  const trial = Trial.master(REDIS);
  t.deepEqual(begun(trial.assign({ ...BEGINNING, target: 'standby', release: 1 })), []);
  t.true(trial.runner.maintenance);
});
