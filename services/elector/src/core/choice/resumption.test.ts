// Tests when a suspended master is elected again, and with which in-sync sets (S2).
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf, LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { attachAll, led, reporting } from '../mastership/led-cluster.fixture.ts';
import type { ObstacleInput } from './obstacle.ts';
import { resumableFrom, resumption, setsAfterResumption } from './resumption.ts';
import { NOW, setOf, situation, type Told } from './rule-input.fixture.ts';
import { emptySet } from './sealed-data.ts';

test('S2: a suspended master that has missed its last epoch is resumed only after the wait of M2', (t) => {
  const charterAfter = (duration: number, epoch: number) => {
    const driver = led({ master: undefined, masterSession: undefined, promotedIn: 3 });
    attachAll(driver);
    const services = [serviceReportOf('db', { suspended: true, promotable: false })];
    reporting(driver, LED_AT + 50, LED_AT + duration, {
      r: { state: 'live', epoch, leaseEnded: true, services },
    });
    return driver.disk.charter;
  };
  const resumed = { master: 'r', epoch: 5, promotedIn: 3 };
  t.like(charterAfter(1_800, 3), { master: undefined, epoch: 4 });
  t.like(charterAfter(2_000, 3), resumed);
  t.like(charterAfter(100, 4), resumed);
});

test('S2: a resumption keeps the members, but ends a proposal, and a loss that was accepted with `off`', (t) => {
  const set = { ...emptySet('db', ['r']), number: 2, needed: { host: 'r', data: '0' } };
  const after = (part: Partial<InSyncSet>) =>
    setsAfterResumption(charterOf(1, { revision: 7, inSync: [{ ...set, ...part }] }));
  t.deepEqual(after({}), [set]);
  t.deepEqual(after({ next: ['r', 's'] }), [{ ...set, number: 8 }]);
  t.deepEqual(after({ commits: 'off' }), [
    { ...set, commits: 'off', number: 8, needed: undefined },
  ]);
});

const FROZEN = serviceReportOf('db', { suspended: true, promotable: false });
const SUSPENDED: Told = { state: 'live', epoch: 4, leaseEnded: true, services: [FROZEN] };
const OFF = { service: 'cache', commits: 'off' } as const;

/** What differs from a master r whose primary has been suspended since the end of its lease. */
interface Change {
  readonly r?: Told;
  readonly s?: Told;
  readonly charter?: Partial<Charter>;
  readonly leader?: Partial<ObstacleInput>;
}

function inputAfter({ r, s = {}, charter, leader }: Change): ObstacleInput {
  const role = { epoch: 4, promotedIn: 3, inSync: [setOf(['r', 's'])], ...charter };
  return { ...situation({ r: { ...SUSPENDED, ...r }, s }, role), ...leader };
}

/** The same with a second database, whose set and whose report on r differ by these parts. */
function withCache(set: Partial<InSyncSet>, part: Partial<ServiceReport>): Change {
  return {
    r: { services: [FROZEN, serviceReportOf('cache', part)] },
    charter: { inSync: [setOf(['r']), setOf(['r'], set)] },
  };
}

const RESUMED: readonly (readonly [string, boolean, Change])[] = [
  ['nothing else has happened', true, {}],
  ['a demoted database next to it promises nothing', true, withCache(OFF, {})],
  ['a demoted database next to it confirms commits', false, withCache({ service: 'cache' }, {})],
  ['a database next to it has stopped', false, withCache(OFF, { state: 'stopped' })],
  ['another host has a promoted service', false, { s: { promoted: true } }],
  [
    'its own host has a promoted service',
    false,
    { r: { promoted: true }, leader: { gone: new Set('r') } },
  ],
  ['its primary was only demoted', false, { r: { services: [{ ...FROZEN, suspended: false }] } }],
  ['maintenance is on', false, { charter: { maintenance: true } }],
  ['an administrator has demoted it', false, { charter: { manual: true } }],
  ['an administrator wants another master', false, { charter: { target: 's' } }],
  ['lost electors may have elected a master', false, { charter: { groupEpoch: 1_004 } }],
  ['the charter knows no master', false, { r: { epoch: 0 }, charter: { epoch: 0, promotedIn: 0 } }],
  ['elections rest', false, { leader: { restsUntil: NOW + 1 } }],
  ['its lease has not ended', false, { r: { leaseEnded: false } }],
  ['it has failed', false, { r: { state: 'failed' } }],
  ['it is passive', false, { r: { mode: 'passive' } }],
  ['another host has been promoted since', false, { r: { epoch: 2 } }],
  ["its epoch is later than the charter's", false, { r: { epoch: 5 } }],
];

for (const [title, isResumed, change] of RESUMED) {
  test(`S2: a suspended master is ${isResumed ? '' : 'not '}resumed if ${title}`, (t) => {
    t.is(resumption(inputAfter(change))?.chosen.name, isResumed ? 'r' : undefined);
  });
}

test('S4: a primary stays suspended only while its host can be elected again', (t) => {
  const fromAfter = (r: Told) => {
    const input = inputAfter({ r });
    return input.roster.all().map((entry) => resumableFrom(entry, input))[0];
  };
  t.is(fromAfter({ age: 5_000 }), 3);
  t.is(fromAfter({ state: 'standby' }), 3);
  t.is(fromAfter({ mode: 'passive' }), undefined);
});
