// Which host has every confirmed commit: the in-sync set of a service, and who may be master by it (D1 to D8).
import type { CommitPolicy, InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import test from 'ava';
import { type Driver, LED_AT, TIMES } from '../elector-core.fixture.ts';
import { attachAll, DRIFT, HOLDING, led, master, reporting } from './led-cluster.fixture.ts';

const NAMES = ['r', 's', 't'];

const NOTHING: ReplicationReport = {
  sealed: 0,
  inForce: 0,
  commits: undefined,
  replicas: [],
  ended: 0,
  position: '',
  acceptsLoss: false,
};

/** It does not report any data yet. */
const SERVICE: ServiceReport = {
  name: 'database',
  priority: 10,
  state: 'started',
  promotable: true,
  action: '',
  processId: 0,
  failure: '',
};

function having(
  data: string,
  replication: Partial<ReplicationReport> = {},
  change: Partial<Report> = {},
): Partial<Report> {
  const service = { ...SERVICE, data, replication: { ...NOTHING, ...replication } };
  return { services: [service], bulletin: 0, ...change };
}

const SET: InSyncSet = {
  service: 'database',
  number: 1,
  members: NAMES,
  next: [],
  commits: 'available',
  needed: undefined,
  end: undefined,
};

/** r is master and dies; the others report as they are told to: seals maps a runner to its position. */
function afterDeath(
  driver: Driver,
  seals: Readonly<Record<string, string>>,
  commits: CommitPolicy = 'available',
): number {
  const holding = having('4.9', { commits, replicas: ['s', 't'] }, HOLDING);
  reporting(driver, LED_AT + 50, LED_AT + 1_000, {
    r: holding,
    s: having('4.8'),
    t: having('4.9'),
  });
  const until = LED_AT + 1_000 + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 3_000;
  sealing(driver, LED_AT + 1_050, until, seals);
  return until;
}

/** Runners report their positions, and seal as soon as they are asked to. */
function sealing(
  driver: Driver,
  from: number,
  until: number,
  seals: Readonly<Record<string, string>>,
  changes: Readonly<Record<string, Partial<Report>>> = {},
): void {
  let asked = 0;
  for (let now = from; now < until; now += 50) {
    asked = NAMES.map((name) => driver.assigned(name)?.seal).find(Boolean) ?? asked;
    const runners = Object.entries(seals).map(([name, position]) => {
      return [name, having(position, { sealed: asked, position }, changes[name])] as const;
    });
    reporting(driver, now, now, Object.fromEntries(runners));
  }
}

const setOf = (driver: Driver) => driver.disk.charter?.inSync[0];

test('D2: a standby joins once the master has proved that commits wait for it', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r'] }] });
  attachAll(driver, NAMES);
  const told = { commits: 'available', replicas: ['s'] } as const;
  const others = { s: having('4.1'), t: having('4.1') };
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: having('4.1', told, HOLDING), ...others });
  t.like(setOf(driver), { members: ['r'], next: ['r', 's'] });
  const inForce = setOf(driver)?.number ?? 0;
  const early = having('4.1', { ...told, inForce: inForce - 1 }, HOLDING);
  reporting(driver, LED_AT + 550, LED_AT + 800, { r: early, ...others });
  t.deepEqual(setOf(driver)?.members, ['r'], 'the proof is for another set');
  const proved = having('4.1', { ...told, inForce }, HOLDING);
  reporting(driver, LED_AT + 850, LED_AT + 1_000, { r: proved, ...others });
  t.like(setOf(driver), { members: ['r', 's'], next: [] });
});

test('D2: a standby that reconnects while it joins is not replaced by another one at once', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r'] }] });
  attachAll(driver, NAMES);
  const others = { s: having('4.1'), t: having('4.1') };
  const report = (from: number, until: number, replicas: readonly string[]) => {
    const told = { commits: 'available', replicas } as const;
    reporting(driver, LED_AT + from, LED_AT + until, {
      r: having('4.1', told, HOLDING),
      ...others,
    });
    return setOf(driver)?.next;
  };
  t.deepEqual(report(50, 500, ['s', 't']), ['r', 's']);
  t.deepEqual(report(550, 1_500, ['t']), ['r', 's']);
  t.deepEqual(report(1_550, 1_600, ['s', 't']), ['r', 's']);
  t.deepEqual(report(1_650, 3_500, ['t']), ['r', 't'], 'it is gone');
});

/** The members after 1.8 s, if the master reports for this long that s does not keep up, and is silent afterwards. */
function membersAfterReports(lasts: number) {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const from = LED_AT + 50;
  const s = having('4.1');
  reporting(driver, from, from + lasts, { r: having('4.1', { commits: 'available' }, HOLDING), s });
  reporting(driver, from + lasts + 50, from + 1_800, { s });
  return setOf(driver)?.members;
}

test('D2: a standby leaves if the master still reports it as away after 1.5 s', (t) => {
  t.deepEqual(membersAfterReports(1_500), ['r']);
});

test('D2: a standby stays if the master has fallen silent before that', (t) => {
  t.deepEqual(membersAfterReports(1_400), ['r', 's']);
});

test('D4: enough members have to seal, and the next master needs what they have', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '4.8', t: '4.9' });
  t.is(master(driver, now), 't');
  t.deepEqual(setOf(driver)?.needed, { data: '4.9', host: 't' });
});

const HOLD = { name: 'upgrade', result: 'warning', text: 'it is held', prevents: 'use' } as const;

/** Why nobody is master after the death of r, if an upgrade holds these hosts and the others seal. */
function waitingInUpgrade(
  members: readonly string[],
  held: readonly string[],
  holding: Partial<Report> = { services: [{ ...SERVICE, checks: [HOLD] }] },
): string {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members }] });
  attachAll(driver, NAMES);
  const changes = Object.fromEntries(held.map((name) => [name, holding]));
  const until = LED_AT + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 6_000;
  reporting(driver, LED_AT + 50, LED_AT + 100, { r: having('4.9', {}, HOLDING) });
  sealing(driver, LED_AT + 150, until, { s: '4.8', t: '4.8' }, changes);
  return driver.core.cluster(until).waiting;
}

test('D4: while a major upgrade holds the hosts, the advice is its command and not a loss', (t) => {
  t.is(
    waitingInUpgrade(NAMES, ['t']),
    'database is waiting for r and t, and a major upgrade is holding back t. ' +
      'If the upgrade command is no longer running, run it again: "koi-setup status" shows the command',
  );
  t.regex(waitingInUpgrade(['r'], ['s', 't']), /holding back s and t\. Wait, or .* --go-back", /);
  t.regex(waitingInUpgrade(['r'], ['t']), /--accept-loss"$/, 'only the way back is held');
  const namesake = { services: [{ ...SERVICE, checks: [{ ...HOLD, prevents: undefined }] }] };
  t.notRegex(waitingInUpgrade(NAMES, ['t'], namesake), /upgrade/);
});

test('D4: without enough members nobody is promoted, until somebody accepts the loss', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '4.8' });
  t.is(master(driver, now), undefined);
  t.regex(driver.core.cluster(now).waiting, /^database is waiting for r and t: .* --accept-loss"$/);
  driver.order({ kind: 'promote', runner: 's', acceptLoss: true }, now);
  driver.storeAll(['b', 'c'], now);
  reporting(driver, now + 50, now + 500, { s: having('4.8') });
  t.is(master(driver, now + 500), 's');
  t.deepEqual(setOf(driver)?.members, ['s']);
});

test('D4: a host that is ready has to seal first, although the charter has no set yet', (t) => {
  const driver = led({ runners: NAMES, epoch: 0, master: undefined, masterSession: undefined });
  attachAll(driver, NAMES);
  const replaying = { state: 'live', services: [SERVICE] } as const;
  const ready = LED_AT + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 3_000;
  const until = ready + 5_000;
  reporting(driver, LED_AT + 50, ready, { r: replaying, s: replaying, t: replaying });
  reporting(driver, ready + 50, until, { s: having('4.8') });
  t.is(master(driver, until), undefined, 'its first status may take long');
  const seal = driver.assigned('s')?.seal ?? 0;
  t.not(seal, 0);
  const sealed = having('4.8', { sealed: seal, position: '4.8' });
  reporting(driver, until + 100, until + 200, { r: replaying, s: sealed, t: replaying });
  t.is(master(driver, until + 200), undefined, 'the others may have more');
  const other = having('4.7', { sealed: seal, position: '4.7' });
  reporting(driver, until + 250, until + 1_500, { r: other, s: sealed, t: other });
  t.is(master(driver, until + 1_500), 's');
  t.like(setOf(driver), { needed: { data: '4.8', host: 's' } });
  t.deepEqual(setOf(driver)?.members, ['s'], 'the others may lack confirmed commits');
});

test('D6: if the charter has no set, a host with less than another one is not elected', (t) => {
  const driver = led({ runners: NAMES, epoch: 0, master: undefined, masterSession: undefined });
  attachAll(driver, NAMES);
  const until = LED_AT + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 8_000;
  sealing(driver, LED_AT + 50, until, { r: '4.8', s: '4.7', t: '4.7' }, { r: { state: 'live' } });
  t.is(master(driver, until), undefined);
  t.regex(driver.core.cluster(until).waiting, /s: database may lack confirmed commits/);
});

test('D3: a report that answers an earlier request to seal does not count', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET] });
  attachAll(driver, NAMES);
  const holding = having('4.9', { commits: 'available', replicas: ['s', 't'] }, HOLDING);
  const early = having('4.8', { sealed: 1, position: '4.8' });
  reporting(driver, LED_AT + 50, LED_AT + 1_000, { r: holding, s: early, t: early });
  const until = LED_AT + 1_000 + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 3_000;
  reporting(driver, LED_AT + 1_050, until, { s: early, t: early });
  t.is(master(driver, until), undefined);
  const { waiting } = driver.core.cluster(until);
  t.regex(waiting, /^database is waiting to hear what is on disk on s and t, /);
  t.notRegex(waiting, /accept/, 'their answers may still come');
});

test('D5: a shutdown in order in an earlier epoch does not count', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET], target: 's' });
  attachAll(driver, NAMES);
  const ended = having('4.9', { ended: 3, position: '3.7' }, { epoch: 4, released: 4 });
  const others = { s: having('4.8'), t: having('4.8') };
  reporting(driver, LED_AT + 50, LED_AT + 400, { r: ended, ...others });
  t.is(setOf(driver)?.end, undefined);
  t.is(master(driver, LED_AT + 400), undefined);
});

test('D5: after a shutdown in order nobody has to seal', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET], target: 's' });
  attachAll(driver, NAMES);
  const ended = having('4.9', { ended: 4, position: '4.9' }, { epoch: 4, released: 4 });
  const others = { s: having('4.8'), t: having('4.8') };
  reporting(driver, LED_AT + 50, LED_AT + 400, { r: ended, ...others });
  t.is(master(driver, LED_AT + 400), 's');
  t.deepEqual(setOf(driver)?.needed, { data: '4.9', host: 'r' });
});

test('a position that was not reported is never kept: other electors would refuse the charter', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET], target: 's' });
  attachAll(driver, NAMES);
  const ended = having('4.9', { ended: 4, position: '' }, { epoch: 4, released: 4 });
  reporting(driver, LED_AT + 50, LED_AT + 400, { r: ended, s: having('4.8'), t: having('4.8') });
  t.is(setOf(driver)?.end, undefined);
  t.is(master(driver, LED_AT + 400), undefined);
});

test('D6: a host that is not in sync is not elected', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '4.8', t: '4.9' });
  t.is(master(driver, now), 's');
});

test('a service that only reports how much data it has is no reason to wait', (t) => {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: having('4.9', {}, HOLDING), s: having('4.8') });
  const until = LED_AT + 500 + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 2_000;
  reporting(driver, LED_AT + 550, until, { s: having('4.8') });
  t.is(master(driver, until), 's');
  t.deepEqual(driver.disk.charter?.inSync, []);
});

test('without a guarantee a host need not have what another one has', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, commits: 'off' }] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '4.8', t: '4.9' }, 'off');
  t.is(master(driver, now), 't', 'it is still preferred');
  t.is(setOf(driver)?.needed, undefined);
  t.deepEqual(setOf(driver)?.members, ['s', 't'], 'r would come back with old data');
});

test('without a guarantee a host that has restarted waits for all others, since they may have more', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, commits: 'off' }] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '0.8', t: '0.7' }, 'off');
  t.is(master(driver, now), undefined);
  t.regex(
    driver.core.cluster(now).waiting,
    /^database is waiting for r: the last writes may exist/,
  );
  driver.attach('r', now);
  sealing(driver, now + 50, now + 1_500, { r: '0.9', s: '0.8', t: '0' });
  t.is(master(driver, now + 1_450), 'r');
});

test('D8: without a guarantee an empty disk is never enough, until somebody accepts the loss', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'], commits: 'off' }] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '0' }, 'off');
  t.is(master(driver, now), undefined);
  driver.order({ kind: 'promote', runner: 's', acceptLoss: true }, now);
  driver.storeAll(['b', 'c'], now);
  reporting(driver, now + 50, now + 500, { s: having('0') });
  t.is(master(driver, now + 500), 's');
  t.like(setOf(driver), { members: ['s'], needed: { data: '0', host: 's' } });
});

test('D8: a member without data has not sealed, but is not awaited if the charter has no set', (t) => {
  for (const inSync of [[SET], []]) {
    const driver = led({ runners: NAMES, inSync });
    attachAll(driver, NAMES);
    const now = afterDeath(driver, { s: '0' });
    t.is(master(driver, now), undefined);
    driver.attach('r', now);
    // The majority of a set needs another member.
    sealing(driver, now + 50, now + 1_500, { r: '4.9', s: '0', t: '0' });
    t.is(master(driver, now + 1_450), inSync.length === 0 ? 'r' : undefined);
    if (inSync.length === 0) t.deepEqual(setOf(driver)?.members, ['r']);
  }
});

test('D8: nobody claims that lost data had the last commits', (t) => {
  const driver = led({ runners: NAMES, inSync: [SET] });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '0' });
  driver.attach('r', now);
  sealing(driver, now + 50, now + 5_000, { r: '4.9', s: '0', t: '0' });
  t.regex(
    driver.core.cluster(now + 4_950).waiting,
    / on s and t, where the data is gone\. If you cannot get it back, accept /,
  );
});

test('D8: of two copies that may both lack commits, the newer one is named', (t) => {
  const outcomes = { '4.9': /The copy on t is the newest\./, '4.8': /copies are equally new\./ };
  for (const [data, said] of Object.entries(outcomes)) {
    const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['s', 't'] }] });
    attachAll(driver, NAMES);
    let now = LED_AT + 50;
    for (; now < LED_AT + 9_000; now += 50) {
      const answer = { sealed: driver.assigned('s')?.seal ?? 0, position: '0' };
      reporting(driver, now, now, { s: having('4.8', answer), t: having(data, answer) });
    }
    t.regex(driver.core.cluster(now).waiting, /the data on s and t may lack the last confirmed/);
    t.regex(driver.core.cluster(now).waiting, said);
  }
});

test('D7: a setting that accepts a loss has no effect while another host has everything', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const holding = having('4.9', { commits: 'available', replicas: ['s'] }, HOLDING);
  const other = having('4.1', { acceptsLoss: true });
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: holding, s: having('4.9'), t: other });
  const until = LED_AT + 500 + (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 2_000;
  let sealed = 0;
  for (let now = LED_AT + 550; now < until; now += 50) {
    sealed = driver.assigned('s')?.seal ?? driver.assigned('t')?.seal ?? sealed;
    // s has not sealed yet when r is counted out.
    const answer = now < until - 1_500 ? {} : { sealed, position: '4.9' };
    reporting(driver, now, now, { s: having('4.9', answer), t: other });
  }
  t.is(master(driver, until), 's');
});

/** All hosts report 4.9 as durable in an epoch. Then r dies, and the others seal. */
function afterReports(set: Partial<InSyncSet>, seals: Record<string, string>, durableEpoch = 4) {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, ...set }] });
  attachAll(driver, NAMES);
  const durable = having('4.9', { durable: '4.9', durableEpoch });
  reporting(driver, LED_AT + 10, LED_AT + 10, { s: durable, t: durable });
  return { driver, now: afterDeath(driver, seals, set.commits) };
}

test('D7: the advice names each service that an accepted loss would affect', (t) => {
  const inSync = ['database', 'uploads'].map((service) => ({ ...SET, service, members: ['r'] }));
  const driver = led({ runners: NAMES, inSync });
  attachAll(driver, NAMES);
  const now = afterDeath(driver, { s: '4.2', t: '4.2' });
  const { waiting, replicated } = driver.core.cluster(now);
  t.regex(waiting, /accept the loss of data in database and uploads: run /);
  t.is(replicated[0]?.text, 'database: the last confirmed commits exist only on r');
});

test('D9: a host with less than it has reported has not sealed, until somebody accepts the loss', (t) => {
  const { driver, now } = afterReports({}, { s: '4.2', t: '4.9' });
  t.is(master(driver, now), undefined);
  t.is(
    driver.core.cluster(now).waiting,
    'database on s has less data on disk (4.2) than it reported earlier (4.9), ' +
      'perhaps because it was restored from a snapshot. ' +
      'database is waiting for r: the last confirmed commits may exist only there. ' +
      'To keep them, bring r back with koi-runner running. ' +
      'If that is impossible, accept the loss of data in database: run "koi-admin promote --accept-loss"',
  );
  driver.order({ kind: 'promote', runner: 's', acceptLoss: true }, now);
  driver.storeAll(['b', 'c'], now);
  sealing(driver, now + 50, now + 500, { s: '4.2' });
  t.is(master(driver, now + 450), 's');
  t.deepEqual(setOf(driver)?.needed, { data: '4.2', host: 's' });
});

test('D9: once all members have answered, one with everything that was reported is enough', (t) => {
  for (const [position, expected] of [
    ['4.9', 'r'],
    ['4.8', undefined],
  ] as const) {
    const { driver, now } = afterReports({}, { s: '4.2', t: '4.3' });
    driver.attach('r', now);
    sealing(driver, now + 50, now + 1_500, { r: position, s: '4.2', t: '4.3' });
    t.is(master(driver, now + 1_450), expected);
  }
});

test('D9: a position of an earlier epoch counts up to the record that the master needed', (t) => {
  const needed = { data: '4.5', host: 'r' };
  const rewound = afterReports({ needed }, { s: '4.5', t: '4.6' }, 3);
  t.is(master(rewound.driver, rewound.now), 't');
  const setBack = afterReports({ needed }, { s: '4.4', t: '4.6' }, 3);
  t.is(master(setBack.driver, setBack.now), undefined);
});

test('D9: without a guarantee a host may have less than it has reported', (t) => {
  const { driver, now } = afterReports({ commits: 'off' }, { s: '4.2' });
  t.is(master(driver, now), 's');
});

test('D9: a failover is not ready until a host that was set back has caught up', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const r = having('4.9', { commits: 'available', replicas: ['s'] }, HOLDING);
  const blocked = ['4.9', '4.2', '4.9'].map((durable, index) => {
    const now = LED_AT + 50 + index * 50;
    reporting(driver, now, now, { r, s: having(durable, { durable, durableEpoch: 4 }) });
    return driver.core.cluster(now).blocked.some((text) => text.includes('less data on disk'));
  });
  t.deepEqual(blocked, [false, true, false]);
});

test('D9: a leader counts what other electors have heard, and passes it on', (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const durable = [{ service: 'database', host: 's', epoch: 4, position: '4.9' }];
  const { charter } = driver.disk;
  driver.hear('b', { kind: 'hello', digest: 'same', charter, durable }, LED_AT + 2);
  t.deepEqual(driver.sent('welcome')[0]?.body.durable, durable);
  t.is(master(driver, afterDeath(driver, { s: '4.2' })), undefined);
});

test("D9: another elector's later news of a host are no alarm, unless its next report is still behind", (t) => {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r', 's'] }] });
  attachAll(driver, NAMES);
  const r = having('4.9', { commits: 'available', replicas: ['s'] }, HOLDING);
  const s = having('4.2', { durable: '4.2', durableEpoch: 4 });
  const isAlarmed = (now: number) =>
    driver.core.cluster(now).blocked.some((text) => text.includes('less data on disk'));
  reporting(driver, LED_AT + 50, LED_AT + 50, { r, s });
  const durable = [{ service: 'database', host: 's', epoch: 4, position: '4.9' }];
  const { charter } = driver.disk;
  driver.hear('b', { kind: 'hello', digest: 'same', charter, durable }, LED_AT + 60);
  t.false(isAlarmed(LED_AT + 60));
  reporting(driver, LED_AT + 100, LED_AT + 100, { r, s });
  t.true(isAlarmed(LED_AT + 100));
});

/** The members after 3 s in which s and t keep up with the master r, which proves each set at once. */
function membersWith(
  set: Partial<InSyncSet>,
  others: Readonly<Record<string, Partial<Report>>>,
  replicas: readonly string[] = ['s', 't'],
) {
  const driver = led({ runners: NAMES, inSync: [{ ...SET, ...set }] });
  attachAll(driver, NAMES);
  for (let now = LED_AT + 50; now < LED_AT + 3_000; now += 50) {
    const told = { commits: set.commits ?? 'available', replicas };
    const r = having('4.1', { ...told, inForce: setOf(driver)?.number ?? 0 }, HOLDING);
    reporting(driver, now, now, { r, s: having('4.1'), t: having('4.1'), ...others });
  }
  return setOf(driver)?.members;
}

const PASSIVE = having('4.1', {}, { mode: 'passive' });

test('D10: commits do not wait for a passive host while another standby keeps up', (t) => {
  t.deepEqual(membersWith({ members: ['r'] }, { s: PASSIVE }), ['r', 't']);
  t.deepEqual(membersWith({ members: ['r', 's'] }, { s: PASSIVE }), ['r', 't']);
});

test('D10: a passive host is in sync as the last standby, with strict, and after it has declined', (t) => {
  t.deepEqual(membersWith({ members: ['r'] }, { s: PASSIVE }, ['s']), ['r', 's']);
  t.deepEqual(membersWith({ members: ['r'], commits: 'strict' }, { s: PASSIVE }), NAMES);
  t.deepEqual(membersWith({}, { s: { ...PASSIVE, declined: 'database: no' } }), NAMES);
});

test('D10: a read replica leaves the set, and does not join it, whatever the master reports', (t) => {
  const s = having('4.1', { readReplica: 'serving' });
  t.deepEqual(membersWith({}, { s }), ['r', 't']);
  t.deepEqual(membersWith({ members: ['r'] }, { s }, ['s']), ['r']);
});

test('D10: the settings of a read replica accept no loss', (t) => {
  const masterWith = (told: Partial<ReplicationReport>) => {
    const driver = led({ runners: NAMES, inSync: [{ ...SET, members: ['r'] }] });
    attachAll(driver, NAMES);
    const until = LED_AT + 20_000;
    for (let now = LED_AT + 50; now <= until; now += 50) {
      const sealed = driver.assigned('s')?.seal ?? 0;
      const s = having('4.1', { sealed, position: '4.1', acceptsLoss: true, ...told });
      reporting(driver, now, now, { s });
    }
    return setOf(driver)?.members;
  };
  t.deepEqual(masterWith({}), ['s']);
  t.deepEqual(masterWith({ readReplica: 'serving' }), ['r']);
});

test('D2: when commits begin to wait for standbys, these have to join anew', (t) => {
  const membersAfter = (commits: CommitPolicy) => {
    const driver = led({ runners: NAMES, inSync: [{ ...SET, commits }] });
    attachAll(driver, NAMES);
    const r = having('4.9', { commits: 'available', replicas: ['s', 't'] }, HOLDING);
    reporting(driver, LED_AT + 50, LED_AT + 500, { r, s: having('4.8'), t: having('4.8') });
    return setOf(driver)?.members;
  };
  t.deepEqual(membersAfter('off'), ['r']);
  t.deepEqual(membersAfter('strict'), NAMES);
});

test('D2: a proposal is withdrawn if the joining standby stays away', (t) => {
  const members = ['r', 's'];
  const driver = led({ runners: NAMES, inSync: [{ ...SET, members, next: NAMES }] });
  attachAll(driver, NAMES);
  const r = having('4.1', { commits: 'available', replicas: ['s'] }, HOLDING);
  reporting(driver, LED_AT + 50, LED_AT + 1_000, { s: having('4.1'), r });
  t.deepEqual(setOf(driver)?.next, NAMES);
  reporting(driver, LED_AT + 1_050, LED_AT + 2_500, { s: having('4.1'), r });
  t.deepEqual([setOf(driver)?.members, setOf(driver)?.next], [members, []]);
});

/** The charter has no set, and r is dead. s seals, and tells the members that r has left. t reports as given. */
function withoutSet(replicas: readonly string[], other: Partial<Report>) {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  const until = LED_AT + 5_000;
  let sealed = 0;
  for (let now = LED_AT + 50; now <= until; now += 50) {
    sealed = driver.assigned('s')?.seal ?? sealed;
    reporting(driver, now, now, {
      t: other,
      s: having('4.8', { sealed, position: '4.8', replicas }),
    });
  }
  return { driver, now: until };
}

test('D4: if the charter has no set, the members that the last primary has left count', (t) => {
  const pair = withoutSet(['r', 's'], having('4.7'));
  t.is(master(pair.driver, pair.now), 's');
  t.deepEqual(setOf(pair.driver)?.needed, { data: '4.8', host: 's' });
  const three = withoutSet(NAMES, having('4.7'));
  t.is(master(three.driver, three.now), undefined);
});

test('D4: if the charter has no set, no seal is awaited while the service of a host cannot seal', (t) => {
  const mixed = withoutSet([], { services: [{ ...SERVICE, data: '4.7' }] });
  t.is(master(mixed.driver, mixed.now), 's');
  t.is(setOf(mixed.driver), undefined);
  const upgraded = withoutSet([], having('4.7'));
  t.is(master(upgraded.driver, upgraded.now), undefined);
});

test('D7: if the charter has no set, an accepted loss makes one, but only for a host that has sealed', (t) => {
  const membersAfterLoss = (runner: string) => {
    const { driver, now } = withoutSet([], having('4.7'));
    driver.order({ kind: 'promote', runner, acceptLoss: true }, now);
    driver.storeAll(['b', 'c'], now);
    return setOf(driver)?.members;
  };
  t.deepEqual(membersAfterLoss('s'), ['s']);
  t.is(membersAfterLoss('t'), undefined);
});

test('the election after a death stores that nothing confirmed was lost', (t) => {
  const choice = {
    number: 1,
    kind: 'decision',
    at: 0,
    term: 1,
    epoch: 1,
    subject: 'r',
    rule: 'only-one',
    text: '',
    rejected: [],
  } as const;
  const driver = led({ runners: NAMES, inSync: [SET], decisions: [choice] });
  attachAll(driver, NAMES);
  afterDeath(driver, { s: '4.8', t: '4.9' });
  t.like(driver.disk.charter?.reports, [
    { from: 'r', to: 't', planned: false, data: [{ service: 'database', reason: 'in-sync' }] },
  ]);
});
