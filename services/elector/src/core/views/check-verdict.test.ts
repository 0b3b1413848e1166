// Tests what the checks of services mean to a leader: for the verdict on a failover, the ranking, and the timeline.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import type { CheckResult } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { type Driver, LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { attachAll, HOLDING, led, reporting } from '../mastership/led-cluster.fixture.ts';
import { CHECKS_CALM } from '../timeline/check-watch.ts';
import { changes, timeline } from '../timeline/timeline.fixture.ts';
import { FLUSH_AFTER } from '../timeline/timeline-writer.ts';

type Runners = Readonly<Record<string, Partial<Report>>>;

/** A report whose database has these checks that have not passed. */
function having(result: CheckResult, names: readonly string[], data?: string): Partial<Report> {
  const checks = names.map((name) => ({ name, result, text: `repair the ${name}` }));
  const rest = { priority: 1, promotable: true, action: '', processId: 0, failure: '' };
  return { services: [{ name: 'database', state: 'started', ...rest, checks, data }] };
}

const FAILING = having('failed', ['disk']);
const SOUND = having('failed', []);
const diskOn = (host: string) => `database on ${host} fails the check disk: repair the disk`;

const IN_SYNC: InSyncSet = {
  service: 'database',
  number: 1,
  members: ['r', 's', 'u'],
  next: [],
  commits: 'available',
  needed: undefined,
  end: undefined,
};

/** A cluster in which r is master. */
class Led {
  readonly driver: Driver;
  now = LED_AT;

  constructor(runners: Runners, charter: Partial<Charter> = {}) {
    const names = ['r', 's', 'u'];
    this.driver = led({ runners: names, ...charter });
    attachAll(this.driver, names);
    this.run(1_000, runners);
  }

  run(duration: number, { r, ...others }: Runners): void {
    const all = { ...others, r: { ...HOLDING, ...r } };
    reporting(this.driver, this.now + 50, this.now + duration, all);
    this.now += duration;
  }

  get blocked(): readonly string[] {
    return this.driver.core.cluster(this.now).blocked;
  }

  /** The standbys in the order in which they would be chosen, each with its rule. */
  get ranking(): readonly string[] {
    const found = this.driver.core.explain(undefined, 0, this.now);
    const candidates = found.kind === 'explained' ? found.candidates : [];
    return candidates.filter((one) => !one.master).map(({ runner, rule }) => `${runner} ${rule}`);
  }

  get events(): readonly string[] {
    return changes(this.driver).filter((text) => text.startsWith('check'));
  }
}

test('L2, BLOCKED: a service may still be active on a host, although another standby is sound', (t) => {
  const [reason, ...others] = new Led({ r: SOUND, s: having('failed', ['is-down']), u: SOUND })
    .blocked;
  t.regex(
    reason ?? '',
    /^database may still be active on s: repair the is-down\. Fix the cause on s/,
  );
  t.deepEqual(others, []);
});

test('BLOCKED: checks of the master have failed', (t) => {
  const healthy = having('failed', []);
  t.deepEqual(new Led({ r: having('failed', ['disk', 'login']), s: healthy, u: healthy }).blocked, [
    `${diskOn('r')} (also failed: login)`,
  ]);
});

test('READY, with a warning: the master cannot serve, which a takeover would cure', (t) => {
  const healthy = having('failed', []);
  const checks = [
    { name: 'disk', result: 'failed', text: 'repair the disk', prevents: 'serving' } as const,
  ];
  const services = healthy.services?.map((one) => ({ ...one, checks })) ?? [];
  const { driver, now } = new Led({ r: { services }, s: healthy, u: healthy });
  t.like(driver.core.cluster(now), {
    blocked: [],
    warnings: [`the master might not be serving its clients, because ${diskOn('r')}`],
  });
});

test('READY: warnings change no verdict', (t) => {
  const warned = having('warning', ['disk']);
  t.deepEqual(new Led({ r: warned, s: warned, u: warned }, { inSync: [IN_SYNC] }).blocked, []);
});

test('READY: one standby has a failed check, but the other could take over', (t) => {
  t.deepEqual(new Led({ s: FAILING, u: {} }).blocked, []);
});

for (const [kind, inSync] of Object.entries({ with: [IN_SYNC], without: [] }))
  test(`BLOCKED begins with the check that keeps a service ${kind} data from being promotable`, (t) => {
    const services = FAILING.services?.map((one) => ({ ...one, promotable: false })) ?? [];
    const runners = {
      r: SOUND,
      s: { services, state: 'live' },
      u: { ...SOUND, mode: 'passive' },
    } as const;
    t.deepEqual(new Led(runners, { inSync }).blocked, [
      diskOn('s'),
      's cannot take over: database is not promotable',
      'u cannot take over: configured as passive',
    ]);
  });

test('BLOCKED: each standby has a failed check or cannot be master', (t) => {
  t.deepEqual(new Led({ s: FAILING, u: { mode: 'passive' } }).blocked, [
    diskOn('s'),
    'u cannot take over: configured as passive',
  ]);
});

test('BLOCKED: a host in sync has a failed check, as long as it is heard', (t) => {
  const cluster = new Led({ r: SOUND, s: FAILING, u: SOUND }, { inSync: [IN_SYNC] });
  t.deepEqual(cluster.blocked, [diskOn('s')]);
  cluster.run(2_000, { r: SOUND, u: SOUND });
  t.notRegex(cluster.blocked.join(), /check/);
});

test('a failed check is named once', (t) => {
  t.deepEqual(new Led({ r: SOUND, s: FAILING, u: FAILING }, { inSync: [IN_SYNC] }).blocked, [
    diskOn('s'),
    diskOn('u'),
  ]);
});

test('a failed check counts after a target and the most data, and before the priority', (t) => {
  // The master is held back, so that the standbys are compared with each other.
  const first = (runners: Runners, charter = {}) =>
    new Led({ r: { sinceFailure: 1 }, ...runners }, charter).ranking;
  t.deepEqual(first({ s: { ...FAILING, priority: 9 }, u: {} }), [
    'u no-failed-check',
    's no-failed-check',
  ]);
  t.is(
    first({ s: having('failed', ['disk'], '2'), u: having('failed', [], '1') })[0],
    's most-data',
  );
  t.is(
    first({
      s: { ...having('failed', ['name', 'disk']), priority: 9 },
      u: having('failed', ['name']),
    })[0],
    'u no-failed-check',
  );
  t.is(first({ s: FAILING, u: {} }, { target: 's' })[0], 's target');
  t.is(
    first({ s: { ...having('warning', ['disk']), priority: 9 }, u: {} })[0],
    's highest-priority',
  );
});

test('the timeline has a check that fails again and again once, and the end when it is calm', (t) => {
  const cluster = new Led({ s: FAILING });
  for (let round = 0; round < 5; round += 1) {
    cluster.run(2_000, { s: {} });
    cluster.run(500, { s: FAILING });
  }
  cluster.run(500, { s: having('failed', ['disk', 'login']) });
  cluster.run(CHECKS_CALM + FLUSH_AFTER + 200, { s: having('warning', ['disk']) });
  t.deepEqual(cluster.events, [
    `check-failed: ${diskOn('s')}`,
    'check-failed: database on s fails the check login: repair the login',
    'checks-passed: s has had no failed checks for 30.0 s',
  ]);
});

test('a new leader does not record a failed check again, but records its end', (t) => {
  const earlier = new Led({ s: FAILING });
  earlier.run(FLUSH_AFTER, { s: FAILING });
  const cluster = new Led({ s: FAILING }, { decisions: timeline(earlier.driver) });
  cluster.run(CHECKS_CALM + FLUSH_AFTER + 200, { s: {} });
  t.deepEqual(
    cluster.events.map((text) => text.split(':')[0]),
    ['check-failed', 'checks-passed'],
  );
});
