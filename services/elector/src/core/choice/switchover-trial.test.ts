// Tests when a switchover goes back (M19). The stories in test/sim show whole switchovers.
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Charter } from '../facts/charter.ts';
import { having, LOST, NOW, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';
import { hostToReturnTo, SwitchoverTrial } from './switchover-trial.ts';

const SERVING = serviceReportOf('web', { state: 'promoted' });
const check = {
  name: 'keeps-running',
  result: 'failed',
  text: 'it crashes',
  prevents: 'serving',
} as const;
const DOWN = serviceReportOf('web', { state: 'stopped', contained: true, checks: [check] });
const STANDBY: Told = { services: [serviceReportOf('web')] };
const ON_TRIAL = { runners: ['r', 's'], master: 's', epoch: 4, returnTo: 'r' };

function master(...services: readonly ServiceReport[]): Partial<Report> {
  return { state: 'master', epoch: 4, services };
}

/** Returns how the trial of s ends, if the reports have been the same for some seconds. */
function after(seconds: number, s: Told, r: Told = STANDBY, part: Partial<Charter> = {}) {
  const input = situation({ r, s }, { ...ON_TRIAL, ...part });
  const trial = new SwitchoverTrial();
  trial.review({ ...input, now: NOW - seconds * 1_000 });
  const end = trial.review(input);
  return end && (end.change.target ?? 'stays');
}

test('the role goes back after a restart in place has had its chance', (t) => {
  t.is(after(4, master(DOWN)), undefined);
  t.is(after(5, master(DOWN)), 'r');
});

test('the trial ends when the new master has served for ten seconds, and in maintenance', (t) => {
  t.is(after(9, master(SERVING)), undefined);
  t.is(after(10, master(SERVING)), 'stays');
  t.is(after(5, master(DOWN), STANDBY, { maintenance: true }), 'stays');
});

test('the role does not go back to a host that is silent, lacks commits or fails itself', (t) => {
  t.is(after(60, master(DOWN), LOST), undefined);
  t.is(after(60, master(DOWN), STANDBY, { inSync: [setOf(['s'])] }), undefined);
  t.is(after(60, master(DOWN), { services: [DOWN] }), undefined);
  t.is(after(300, master(DOWN), LOST), 'stays');
});

test('the role does not go back if the new master would lose data by stepping down', (t) => {
  const unlogged = {
    name: 'unlogged',
    result: 'warning',
    text: 't',
    prevents: 'step-down',
  } as const;
  const database = { ...sealedAt('4.1'), state: 'promoted', checks: [unlogged] } as const;
  t.is(after(60, master(DOWN, database)), undefined);
});

test('after the failure of the host, writes that no standby has confirmed are left to an election', (t) => {
  const failed = serviceReportOf('web', { state: 'failed', failure: 'promote exited with code 1' });
  const withCommits = (commits: 'off' | 'available') =>
    after(
      0,
      { ...master(failed, sealedAt('4.1', { commits })), state: 'failed' },
      having(serviceReportOf('web'), sealedAt('4.1')),
    );
  t.is(withCommits('available'), 'r');
  t.is(withCommits('off'), undefined);
});

test('there is no way back to a master that does not serve', (t) => {
  const from = (s: Told) => hostToReturnTo(situation({ r: STANDBY, s }, ON_TRIAL));
  t.deepEqual([from(master(SERVING)), from(master(DOWN))], ['s', undefined]);
});
