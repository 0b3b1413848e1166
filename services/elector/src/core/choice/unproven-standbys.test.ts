// Tests which standbys are unproven after maintenance, and what that means for an election and for READY (D15).
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import test from 'ava';
import { chooseSurvivor } from './best-survivor.ts';
import { having, LOST, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';
import { awaitedSeals, dataBlockingFailover, setsAfterLoss } from './sealed-data.ts';
import { setsInMaintenance } from './unproven-standbys.ts';

type Hosts = Readonly<Record<string, Told>>;

const running = (part: Partial<ReplicationReport>) =>
  having(sealedAt('', { sealed: 0, durable: '4.9', ...part }));
const PRIMARY = running({ commits: 'available', incarnation: 'r1' });
const sealed = (incarnation: string) => having(sealedAt('4.9', { incarnation }));
const UNPROVEN = { unproven: { primary: 'r', standbys: [{ host: 's', incarnation: 's1' }] } };

function unprovenWith(hosts: Hosts, part: Partial<InSyncSet> = {}) {
  const input = situation(hosts, { master: 'r', inSync: [setOf(['r', 's'], part)] });
  return setsInMaintenance(input)[0]?.unproven?.standbys;
}

test('D15: maintenance lists members and proposed ones, with their processes if known', (t) => {
  const hosts = { r: PRIMARY, s: running({ incarnation: 's1' }) };
  t.deepEqual(unprovenWith(hosts, { next: ['r', 's', 't'] }), [
    { host: 's', incarnation: 's1' },
    { host: 't', incarnation: undefined },
  ]);
});

test('D15: a second maintenance does not vouch for a process that began in the first', (t) => {
  const hosts = { r: PRIMARY, s: running({ incarnation: 's2' }) };
  t.deepEqual(unprovenWith(hosts, UNPROVEN), UNPROVEN.unproven.standbys);
});

test('D15: a standby without an incarnation is unproven too', (t) => {
  const hosts = { r: PRIMARY, s: running({}) };
  t.deepEqual(unprovenWith(hosts), [{ host: 's', incarnation: undefined }]);
});

test('D15: it leaves out scripts, and commits that do not wait', (t) => {
  const s = running({ incarnation: 's1' });
  t.is(unprovenWith({ r: running({ commits: 'available' }), s }), undefined);
  t.is(unprovenWith({ r: PRIMARY, s }, { commits: 'off' }), undefined);
});

const WAITS: readonly (readonly [string, boolean, string[], Hosts])[] = [
  ['the standby has kept running', false, ['r', 's'], { r: LOST, s: sealed('s1') }],
  ['the standby was restarted', true, ['r', 's'], { r: LOST, s: sealed('s2') }],
  ['one of two was restarted', true, ['r', 's', 't'], { s: sealed('s2'), t: sealed('t1') }],
  ['the primary has sealed too', false, ['r', 's', 't'], { r: sealed('r2'), s: sealed('s2') }],
];

for (const [title, waits, members, hosts] of WAITS) {
  test(`D15: an election ${waits ? 'waits' : 'does not wait'} if ${title}`, (t) => {
    const text = awaitedSeals(situation(hosts, { inSync: [setOf(members, UNPROVEN)] }))?.text;
    if (waits)
      t.regex(text ?? '', /^db on s was restarted .* is waiting for r: .*promote --accept-loss/);
    else t.is(text, undefined);
  });
}

test('D15: an unproven standby does not count for READY', (t) => {
  const hosts = { r: PRIMARY, s: running({ incarnation: 's1' }) };
  const input = situation(hosts, { master: 'r', inSync: [setOf(['r', 's'], UNPROVEN)] });
  t.deepEqual(dataBlockingFailover(input), ['db on s has not caught up since maintenance ended']);
});

test('D15: an accepted loss chooses a standby that doubts its own data, and ends the doubt', (t) => {
  const check = { name: 'own-history', result: 'failed', text: 'it has run without koi' } as const;
  const service = { ...sealedAt(''), data: '4.9', promotable: false, checks: [check] };
  const hosts = { r: LOST, s: { ...having(service), state: 'live' } } as const;
  const input = situation(hosts, { runners: ['r', 's'], inSync: [setOf(['r', 's'], UNPROVEN)] });
  t.like(chooseSurvivor(input), { kind: 'chosen', runner: 's' });
  t.is(setsAfterLoss('s', input)[0]?.unproven, undefined);
});
