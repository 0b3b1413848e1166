// Tests what a slow write of an elector means for the verdict: a warning, and a longer time of the takeover.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import test from 'ava';
import { HOLDING } from '../mastership/led-cluster.fixture.ts';
import { needing, RunningCluster } from '../mastership/running-cluster.fixture.ts';

/** The view of the leader a, which is master too. The arguments are the last writes of a and b, if they were slow. */
function viewWith(
  own: number | undefined,
  told: number | undefined,
  inSync: readonly InSyncSet[] = [],
) {
  const [a, b] =
    inSync.length === 0 ? [HOLDING, {}] : [{ ...HOLDING, ...needing({}) }, needing({})];
  const cluster = new RunningCluster({ a, b }, { master: 'a', masterSession: 'session-a', inSync });
  const { driver, now } = cluster;
  const well = { http: 'unset', httpProblem: '', diskProblem: '' } as const;
  driver.step({ kind: 'condition', condition: { ...well, slowWrite: own } }, now);
  const condition = { ...well, slowWrite: told };
  driver.hear('b', { kind: 'heartbeat', leading: false, term: 0, round: 1, condition }, now);
  return cluster.view;
}

test('a slow write is a warning with its host and duration, and does not block', (t) => {
  t.deepEqual(viewWith(undefined, undefined).warnings, []);
  const { warnings = [], blocked } = viewWith(800, 4_000);
  t.deepEqual(blocked, []);
  t.deepEqual(
    warnings.map((text) => text.split(' to save')[0]),
    ['the disk of a took 800 ms', 'the disk of b took 4.0 s'],
  );
});

test("READY's time includes the slow disks that a takeover would need", (t) => {
  const { takeover: usual = 0 } = viewWith(undefined, undefined);
  t.is(viewWith(4_000, undefined).takeover, usual, "the master's own disk is not needed");
  t.is(viewWith(undefined, 4_000).takeover, usual + 12_000);
});

test("READY's time includes the syncs of a database on the successor's slow disk", (t) => {
  const set = {
    service: 's1',
    number: 1,
    members: ['a', 'b'],
    next: [],
    commits: 'available',
  } as const;
  const inSync = [{ ...set, needed: undefined, end: undefined }];
  const { takeover: usual = 0 } = viewWith(undefined, undefined, inSync);
  t.is(viewWith(undefined, 2_000, inSync).takeover, usual + (4 + 20) * 2_000);
});
