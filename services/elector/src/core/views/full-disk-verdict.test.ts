// Tests that the verdict names a full disk, with a remedy that works.
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import { ROOM_CHECK, VOLUME_ROOM_CHECK } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { setOf, situation } from '../choice/rule-input.fixture.ts';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { unelectable } from './host-causes.ts';
import { verdictOf } from './verdict.ts';

const FULL = { result: 'failed', text: '/db is full', prevents: 'serving' } as const;

test('only a full disk that the standby does not share is a reason to move the services', (t) => {
  const remedyFor = (name: string) => {
    const db = serviceReportOf('db', { state: 'promoted', checks: [{ ...FULL, name }] });
    const runners = { r: { services: [db] }, s: { services: [serviceReportOf('db')] } };
    return verdictOf(new RunningCluster(runners).view).remedy ?? '';
  };
  t.regex(remedyFor(ROOM_CHECK), /koi-admin promote s/);
  t.is(remedyFor(VOLUME_ROOM_CHECK), 'fix that on r, since the other host has the same volume');
});

test('a full disk is named before the commits that a standby lacks because of it', (t) => {
  const db = serviceReportOf('db', { promotable: false, checks: [{ ...FULL, name: ROOM_CHECK }] });
  const r = { services: [serviceReportOf('db', { state: 'promoted' })] };
  const { view } = new RunningCluster(
    { r, s: { state: 'live', services: [db] } },
    { inSync: [setOf(['r'])] },
  );
  t.regex(view.blocked[0] ?? '', /^db on s fails the check disk-has-room: \/db is full/);
});

test('a host that has handed over is not expected to catch up without room', (t) => {
  const about = { number: 1, at: 0, term: 1, epoch: 1, text: '', rejected: [] };
  const decisions = [{ ...about, kind: 'decision', rule: 'full-disk', subject: 's' } as const];
  const input = situation({ s: {} }, { master: 'r', inSync: [setOf(['r'])], decisions });
  t.regex(unelectable('s', input)?.remedy ?? '', /^free up space on s/);
});
