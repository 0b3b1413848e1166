// Tests when a master with a full disk hands over (M20). The stories in test/sim show whole switchovers.
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import { type Check, ROOM_CHECK, VOLUME_ROOM_CHECK } from '@koi/lib/protocol/service-health';
import test from 'ava';
import type { Charter, Decision } from '../facts/charter.ts';
import { failovers } from '../timeline/failovers.ts';
import { FullDiskHandover } from './full-disk.ts';
import { LOST, NOW, setOf, situation, type Told } from './rule-input.fixture.ts';

const WALL = 1_800_000_000_000;
const FULL: Check = {
  name: ROOM_CHECK,
  result: 'failed',
  text: '/db is full',
  prevents: 'serving',
};
const LOW: Check = { name: ROOM_CHECK, result: 'warning', text: '/db is nearly full' };

const standby = (...checks: readonly Check[]): Told => ({
  services: [serviceReportOf('db', { checks })],
});
const master = (...checks: readonly Check[]): Told => ({
  state: 'master',
  epoch: 4,
  services: [serviceReportOf('db', { state: 'promoted', checks })],
});

function inputOf(r: Told, s: Told, part: Partial<Charter> = {}) {
  return situation({ r, s }, { runners: ['r', 's'], master: 'r', epoch: 4, ...part });
}

/** Returns the host to which r hands over, if the reports have been the same for some seconds. */
function targetAfter(seconds: number, r: Told, s = standby(), part: Partial<Charter> = {}) {
  const input = inputOf(r, s, part);
  const handover = new FullDiskHandover();
  handover.review({ ...input, now: NOW - seconds * 1_000 }, WALL);
  return handover.review(input, WALL)?.change.target;
}

function decided(
  number: number,
  rule: Decision['rule'],
  subject: string,
  minutesAgo = 0,
): Decision {
  const at = WALL - minutesAgo * 60_000;
  return {
    number,
    kind: 'decision',
    at,
    term: 1,
    epoch: 1,
    subject,
    rule,
    text: rule,
    rejected: [],
  };
}

test('M20: a disk that stays full moves the role, even to a disk that is nearly full', (t) => {
  t.is(targetAfter(14, master(FULL)), undefined);
  t.is(targetAfter(15, master(FULL)), 's');
  t.is(targetAfter(15, master(FULL), standby(LOW)), 's');
});

test('M20: neither a nearly full disk nor a full mirrored volume moves the role', (t) => {
  t.is(targetAfter(60, master(LOW)), undefined);
  t.is(targetAfter(60, master({ ...FULL, name: VOLUME_ROOM_CHECK })), undefined);
});

test('M20: the master stays if the standby is full, silent or not in sync', (t) => {
  t.is(targetAfter(60, master(FULL), standby(FULL)), undefined);
  t.is(targetAfter(60, master(FULL), LOST), undefined);
  t.is(targetAfter(60, master(FULL), standby(), { inSync: [setOf(['r'])] }), undefined);
});

test('M20: the master stays in maintenance, and if stepping down would destroy data', (t) => {
  t.is(targetAfter(60, master(FULL), standby(), { maintenance: true }), undefined);
  const unlogged: Check = { name: 'tables', result: 'warning', text: '', prevents: 'step-down' };
  t.is(targetAfter(60, master(FULL, unlogged)), undefined);
});

test('M20: a loss still counts when a later report does not name it', (t) => {
  const unlogged: Check = { name: 'tables', result: 'warning', text: '', prevents: 'step-down' };
  const handover = new FullDiskHandover();
  handover.review({ ...inputOf(master(FULL, unlogged), standby()), now: NOW - 60_000 }, WALL);
  t.is(handover.review(inputOf(master(FULL), standby()), WALL), undefined);
});

test('M20: a host that has lost the role to a full disk does not get it back for an hour', (t) => {
  const after = (...decisions: Decision[]) =>
    targetAfter(60, master(FULL), standby(), { decisions });
  t.is(after(decided(1, 'full-disk', 's', 59)), undefined);
  t.is(after(decided(1, 'full-disk', 's', 60)), 's');
  t.is(after(decided(1, 'full-disk', 's', 9), decided(2, 'target', 's', 5)), 's');
});

test('M20: a handover that fails is repeated less and less often, even in a new epoch', (t) => {
  const handover = new FullDiskHandover();
  const attempts: number[] = [];
  for (let second = 0; second <= 300; second += 1) {
    const epoch = 4 + attempts.length;
    const input = inputOf(master(FULL), standby(), { epoch });
    if (handover.review({ ...input, now: NOW - (300 - second) * 1_000 }, WALL))
      attempts.push(second);
  }
  t.deepEqual(attempts, [15, 45, 105, 225]);
});

test('M20: the handover is reported as a failover, with the full disk as its cause', (t) => {
  const events = [
    decided(1, 'only-one', 'r'),
    decided(2, 'full-disk', 'r'),
    { ...decided(3, 'target', 's'), epoch: 2 },
  ];
  t.like(failovers(events, 's').at(-1), { from: 'r', to: 's', planned: false, cause: 'full-disk' });
});
