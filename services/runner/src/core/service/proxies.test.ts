// Tests a runner's part in rule M14 as far as the written stories do not: its own time limit, and when proxies stay.
import type { ProxyOrders } from '@koi/lib/protocol/report';
import test from 'ava';
import { begun, cut, definition, Trial } from '../runner-core.fixture.ts';

const DATABASE = definition('database', 10);
const PROXY = { ...definition('proxy'), extra: ['before-switchover', 'master-promoted'] } as const;
const CALM: ProxyOrders = { announcement: 0, awaited: false, promoted: [], restarting: false };
const PROMOTED: ProxyOrders = { ...CALM, promoted: ['database'] };

function stepDown(trial: Trial, awaited = true): void {
  trial.promote(1, 1_600, { target: 'standby', proxies: { ...CALM, awaited } });
}

test('M14: a master waits for proxies for 30 s at most', (t) => {
  const trial = Trial.master(DATABASE);
  for (let second = 0; second < 30; second += 1) {
    stepDown(trial);
    t.like(trial.report, { announces: true, promoted: true });
    trial.pass(1_000);
  }
  t.deepEqual(trial.scripts, ['database demote']);
});

test('M14: a lost lease ends the wait for proxies', (t) => {
  const trial = Trial.master(DATABASE);
  stepDown(trial);
  trial.pass(1_600);
  t.deepEqual(trial.scripts, ['database demote']);
});

test('M14: the removal of a service is no switchover', (t) => {
  const trial = Trial.master(DATABASE, definition('web'));
  trial.promote(1, 1_600, { proxies: { ...CALM, awaited: true } });
  trial.folder(DATABASE);
  t.true(trial.scripts.includes('web demote'));
});

test('M11: nothing is demoted before a service whose status was running has prepared', (t) => {
  const trial = Trial.master({ ...DATABASE, extra: ['before-demote'] }, definition('address', 20));
  trial.feed({ kind: 'status-wanted', service: 'database' });
  stepDown(trial, false);
  trial.endAs('database', { kind: 'cut-short' });
  t.deepEqual(trial.scripts, ['database before-demote']);
});

test('M14: a proxy outlasts the failure of another service, but not the stop of its host', (t) => {
  const trial = Trial.standby(DATABASE, PROXY);
  trial.feed({ kind: 'status-wanted', service: 'database' });
  trial.end('database', 1);
  trial.finish();
  t.deepEqual([trial.stateOf('database'), trial.stateOf('proxy')], ['failed', 'started']);
  trial.assign({ target: 'stopped', proxies: CALM });
  t.deepEqual(trial.scripts, ['proxy stop']);
});

test("M4, M14: a lost lease ends a proxy's script, so that it is demoted", (t) => {
  const trial = Trial.master(DATABASE, PROXY);
  trial.promote(1, 1_600, { proxies: PROMOTED });
  const { run, action } = trial.script('proxy');
  t.is(action, 'master-promoted');
  t.deepEqual(cut(trial.pass(1_599)), []);
  t.deepEqual(cut(trial.pass(1)), [run]);
  t.deepEqual(begun(trial.endAs('proxy', { kind: 'cut-short' })), ['proxy demote']);
});

test('M14: only a running proxy is told of a promotion', (t) => {
  const scriptsAs = (target: 'standby' | 'stopped') => {
    const trial = Trial.standby(PROXY);
    trial.assign({ target });
    trial.finish();
    return begun(trial.assign({ target, master: 'b', proxies: PROMOTED }));
  };
  t.deepEqual(scriptsAs('standby'), ['proxy master-promoted']);
  t.deepEqual(scriptsAs('stopped'), []);
});

test('M14: a proxy stops turning to a master that no longer stays', (t) => {
  const trial = Trial.standby(PROXY);
  t.deepEqual(cut(trial.assign({ master: 'b', proxies: PROMOTED })), []);
  const { run } = trial.script('proxy');
  t.deepEqual(cut(trial.assign({ master: 'b', proxies: CALM })), [run]);
});

test("M14: a proxy's status does not delay an announced demotion", (t) => {
  const trial = Trial.standby(PROXY);
  trial.feed({ kind: 'status-wanted', service: 'proxy' });
  const { run } = trial.script('proxy');
  t.deepEqual(cut(trial.assign({ master: 'b', proxies: CALM })), []);
  t.deepEqual(cut(trial.assign({ master: 'b', proxies: { ...CALM, announcement: 1 } })), [run]);
  t.deepEqual(begun(trial.endAs('proxy', { kind: 'cut-short' })), ['proxy before-switchover']);
});
