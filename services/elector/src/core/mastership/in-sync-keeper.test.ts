// Tests when a standby that is away leaves the in-sync set (D2).
import { PRESETS } from '@koi/lib/config/timing-rules';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { Roster } from '../choice/roster.ts';
import { emptySet } from '../choice/sealed-data.ts';
import { type Charter, foundingCharter } from '../facts/charter.ts';
import { GONE_AFTER, InSyncKeeper } from './in-sync-keeper.ts';

const DATABASE = {
  ...({ name: 'db', priority: undefined, state: 'promoted', promotable: true } as const),
  ...{ action: '', processId: 0, failure: '', data: '1.1' },
  replication: {
    ...{ sealed: 0, inForce: 1, ended: 0, position: '', acceptsLoss: false },
    ...({ commits: 'available', replicas: [] } as const),
  },
};

/** The members of the set at `now`, if the master a has reported at these times that b does not keep up. */
function membersAt(now: number, reports: readonly number[]) {
  const inSync = [{ ...emptySet('db', ['a', 'b']), number: 1 }];
  const draft = { ...foundingCharter(), master: 'a', epoch: 1, runners: ['a', 'b'], inSync };
  const roster = new Roster(PRESETS.default);
  const propose = (change: Partial<Charter>) => void Object.assign(draft, change);
  const keeper = new InSyncKeeper({
    roster,
    replication: { draft, committed: draft },
    timeline: { propose, note: () => {} },
  });
  roster.connect('a', 'a', '', 0);
  for (const [index, at] of reports.entries()) {
    const holds = { epoch: 1, promoted: true, state: 'master', services: [DATABASE] } as const;
    roster.report('a', 'a', reportOf(index + 1, holds), at);
    keeper.review(at);
  }
  keeper.review(now);
  return draft.inSync[0]?.members;
}

test('a standby leaves the set if the master still reports it as away after 1.5 s', (t) => {
  t.deepEqual(membersAt(GONE_AFTER, [0, GONE_AFTER]), ['a']);
});

test('a standby stays if the master has fallen silent meanwhile, so it can take over', (t) => {
  t.deepEqual(membersAt(GONE_AFTER + 100, [0, GONE_AFTER - 100]), ['a', 'b']);
});
