// The order that accepts a loss of data and leaves the choice of the host to the leader (D11).
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import test from 'ava';
import { ABSENT_AFTER, SETTLED_AFTER } from '../choice/best-survivor.ts';
import { LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import type { Command } from '../facts/input.ts';
import { attachAll, HOLDING, led, reporting } from './led-cluster.fixture.ts';

/** What a host reports. `data`: undefined while its server starts. */
interface Host {
  readonly data: string | undefined;
  readonly isUnsealed?: true;
  readonly readReplica?: ReplicationReport['readReplica'];
  readonly service?: Partial<ServiceReport>;
  readonly report?: Partial<Report>;
}

type Hosts = Readonly<Record<string, Host>>;

/** By then r counts as lost. */
const SILENCE = ABSENT_AFTER + 500;

function reportOf(host: Host, seal: number): Partial<Report> {
  const { data, isUnsealed, readReplica, report } = host;
  const isReady = data !== undefined && readReplica === undefined;
  const service: ServiceReport = {
    name: 'database',
    priority: 10,
    state: 'started',
    promotable: isReady,
    action: '',
    processId: 0,
    failure: '',
    data,
    replication: {
      sealed: seal,
      inForce: 0,
      commits: undefined,
      replicas: [],
      ended: 0,
      position: isUnsealed ? '' : (data ?? ''),
      acceptsLoss: false,
      readReplica,
    },
    ...host.service,
  };
  return { state: isReady ? 'standby' : 'live', services: [service], bulletin: 0, ...report };
}

/** A cluster whose master r is not heard, unless it is among the hosts that report. */
function cluster(set: Partial<InSyncSet>, part: Partial<Charter> = {}) {
  const runners = ['r', 's', 't'];
  const rest = { number: 1, next: [], needed: undefined, end: undefined };
  const inSync: InSyncSet[] = [
    { service: 'database', members: ['r'], commits: 'available', ...rest, ...set },
  ];
  const driver = led({ runners, inSync, ...part });
  attachAll(driver, runners);
  let now = LED_AT;
  let seal = 0;
  return {
    run(duration: number, hosts: Hosts): void {
      for (const end = now + duration; now < end;) {
        now += 50;
        seal = runners.map((name) => driver.assigned(name)?.seal).find(Boolean) ?? seal;
        const reports = Object.entries(hosts).map(([name, host]) => [name, reportOf(host, seal)]);
        reporting(driver, now, now, Object.fromEntries(reports));
      }
    },
    /** Gives the order, and returns its answer. */
    order(command: Command = { kind: 'accept-loss' }) {
      driver.order(command, now);
      if (driver.answered() === undefined) driver.storeAll(['b', 'c'], now);
      return driver.answered();
    },
    master: () => driver.core.cluster(now).master,
    members: () => driver.disk.charter?.inSync[0]?.members,
  };
}

/** The answer after r, the only host in sync, has been silent for long enough. */
function answerAmong(hosts: Hosts, part: Partial<Charter> = {}) {
  const { run, order } = cluster({}, part);
  run(SILENCE, hosts);
  return order();
}

const chosen = (runner: string) => ({ kind: 'answer', held: false, choice: { runner } });
const NOT_YET = { kind: 'refuse', reason: 'LOSS_UNDECIDED' };
const NEVER = { kind: 'refuse', reason: 'LOSS_REFUSED' };

test('D11: the host with the most data becomes master, and a repeated order changes nothing', (t) => {
  const { run, order, master, members } = cluster({});
  const hosts = { s: { data: '4.10' }, t: { data: '4.9', report: { priority: 9 } } };
  run(SILENCE, hosts);
  t.is(master(), undefined);
  const text =
    's continues with the data that it has: it has the most data of the responding hosts (database 4.10)';
  t.like(order(), { held: false, choice: { runner: 's', text } });
  t.deepEqual(members(), ['s']);
  run(200, hosts);
  t.is(master(), 's');
  run(200, { ...hosts, s: { data: '5.1', report: { ...HOLDING, epoch: 5 } } });
  t.like(order(), { held: true, choice: { runner: 's', text: 's is master' } });
});

test('D11: of equals a standby comes first, then a serving read replica, then the usual preferences', (t) => {
  const data = '4.9';
  const preferred = { data, report: { priority: 9 } };
  const serving = { data, readReplica: 'serving' } as const;
  t.like(answerAmong({ s: { data }, t: { ...serving, ...preferred } }), chosen('s'));
  t.like(answerAmong({ s: serving, t: { ...preferred, readReplica: 'delayed' } }), chosen('s'));
  t.like(answerAmong({ s: preferred, t: { data } }), chosen('s'));
  t.like(answerAmong({ s: { data }, t: { data: '4.10', readReplica: 'delayed' } }), chosen('t'));
});

test('D11: nothing is given up while a silent host may only be restarting', (t) => {
  const { run, order } = cluster({});
  const hosts = { s: { data: '4.8' } };
  run(500, hosts);
  t.like(order(), NOT_YET);
  run(SILENCE, { ...hosts, t: { data: '4.9' } });
  run(ABSENT_AFTER - 500, hosts);
  t.like(order(), NOT_YET);
  run(1_000, hosts);
  t.like(order(), chosen('s'));
});

test('D11: a member that is still starting is awaited for any time, and then nothing is lost', (t) => {
  const { run, order, master } = cluster({ members: ['r', 's'] });
  run(3 * SILENCE, { s: { data: undefined }, t: { data: '4.8' } });
  t.like(order(), { ...NOT_YET, text: 'database on s has not yet reported what it has on disk' });
  run(500, { s: { data: '4.9' }, t: { data: '4.8' } });
  t.is(master(), 's');
});

test('D11: a member that does not seal is awaited while its data grow, and counts when they stay', (t) => {
  const { run, order } = cluster({ members: ['r', 's'] });
  const replaying = (data: string) =>
    ({ s: { data, isUnsealed: true }, t: { data: '4.5' } }) as const;
  for (const data of ['4.1', '4.2', '4.6']) {
    run(SETTLED_AFTER - 500, replaying(data));
    t.like(order(), NOT_YET);
  }
  run(1_000, replaying('4.6'));
  t.like(order(), chosen('s'));
});

test('D11: a host outside the set is awaited too, unless it works and stays without data', (t) => {
  const s = { data: '4.1' };
  const empty = { data: undefined };
  const { run, order } = cluster({});
  run(SILENCE, { s });
  run(1_000, { s, t: empty });
  t.like(order(), NOT_YET);
  run(SETTLED_AFTER, { s, t: empty });
  t.like(order(), chosen('s'));
});

test('D11: a host that cannot tell its data is not left out, and the refusal says why', (t) => {
  const s = { data: '4.1' };
  const silent = 'database on t has not yet reported what it has on disk';
  const checks = [{ name: 'answers', result: 'failed', text: 'it is starting up' }] as const;
  t.like(answerAmong({ s, t: { data: undefined, service: { checks } } }), {
    ...NOT_YET,
    text: `${silent}: it is starting up`,
  });
  const service = { state: 'failed', failure: 'start has failed' } as const;
  t.like(answerAmong({ s, t: { data: undefined, service, report: { state: 'failed' } } }), {
    ...NOT_YET,
    text: `${silent}: start has failed`,
  });
  t.like(answerAmong({ s, t: { data: undefined } }, { stopped: ['t'] }), {
    ...NEVER,
    text: 't may have more data, but an administrator has stopped it: run "koi-admin start t"',
  });
});

test('D11: a delayed replica counts only when it has sealed', (t) => {
  const restarted = { data: '4.1', readReplica: 'delayed', isUnsealed: true } as const;
  t.like(answerAmong({ s: { data: '4.5' }, t: restarted }), {
    ...NOT_YET,
    text: 'database on t is a delayed replica, and may have more data than it has replayed',
  });
});

test('D11: no loss is accepted if a member that has everything only cannot be master now', (t) => {
  const { run, order, members } = cluster({ members: ['r', 's'] });
  run(SILENCE, { s: { data: '4.9', report: { state: 'live' } }, t: { data: '4.9' } });
  t.like(order(), NOT_YET);
  t.deepEqual(members(), ['r', 's']);
});

test('D11: the only member is given up even if it has shut down in order', (t) => {
  const end = { host: 'r', data: '4.9' };
  const { run, order } = cluster({ end }, { master: undefined, masterSession: undefined });
  run(SILENCE, { s: { data: '4.8' } });
  t.like(order(), chosen('s'));
});

test('D11: a host with less is not chosen in place of one that cannot be master', (t) => {
  const s = { data: '4.8' };
  t.like(answerAmong({ s, t: { data: '4.9', readReplica: 'paused' } }), NOT_YET);
  t.like(answerAmong({ s, t: { data: '4.9', report: { mode: 'passive' } } }), {
    ...NEVER,
    text: 't has the most data, but cannot be master: configured as passive',
  });
});

test('D11: what only an administrator can end is refused for good', (t) => {
  const hosts = { s: { data: '4.8' } };
  t.like(answerAmong(hosts, { manual: true }), NEVER);
  t.like(answerAmong(hosts, { maintenanceChange: 2 }), NEVER);
  t.like(answerAmong(hosts, { maintenance: true }), { reason: 'MAINTENANCE' });
  const { run, order } = cluster({ members: ['r', 't'] }, { stopped: ['t'] });
  run(SILENCE, { ...hosts, t: { data: undefined } });
  t.like(order(), NEVER);
});

test('D7: an order that meets the election of a declining host says that it has accepted nothing', (t) => {
  const { run, order } = cluster({ members: ['r', 's'] });
  run(500, {
    r: { data: '4.1', report: { state: 'master', epoch: 4, sinceDeclined: 3_000 } },
    s: { data: '4.1' },
  });
  for (const runner of ['r', 's']) {
    const answer = order({ kind: 'promote', runner, acceptLoss: true });
    t.regex(
      JSON.stringify(answer),
      /"refuse".*cannot accept a loss now: r declined.*koi-admin demote/,
    );
  }
});

test('D11: a repeated order holds while the chosen replica replays, even if a host with more returns', (t) => {
  const { run, order, members } = cluster({});
  const s = { data: '4.8', readReplica: 'delayed' } as const;
  run(SILENCE, { s });
  t.like(order(), chosen('s'));
  run(200, { s, t: { data: '4.9' } });
  t.like(order(), { kind: 'answer', held: true, choice: { runner: 's' } });
  t.deepEqual(members(), ['s']);
});

test('D11: nothing is given up while a host still has a promoted service', (t) => {
  const s = { data: '4.9' };
  t.like(answerAmong({ s, t: { data: '4.8', report: { promoted: true } } }), NOT_YET);
  t.like(answerAmong({ s, t: { data: '4.8' } }), chosen('s'));
});

test('D11: a master that is heard but not promoted is awaited, even just after maintenance', (t) => {
  const s = { data: '4.8' };
  const r = { data: '4.9', report: { maintenance: true, maintenanceChange: 1 } };
  t.like(answerAmong({ r, s }, { maintenanceChange: 2 }), NOT_YET);
  t.like(answerAmong({ s }, { maintenanceChange: 2 }), NEVER);
});

test('D11: no loss is accepted in place of starting a stopped member that has sealed', (t) => {
  const { run, order, members } = cluster({ members: ['r', 's'] }, { stopped: ['s'] });
  run(SILENCE, { s: { data: '4.9' }, t: { data: '4.8' } });
  t.like(order(), NEVER);
  t.deepEqual(members(), ['r', 's']);
});

test('D11: nobody is chosen if no host has any data', (t) => {
  const { run, order } = cluster({});
  run(SILENCE + SETTLED_AFTER, { s: { data: undefined } });
  t.like(order(), {
    ...NEVER,
    text: 'none of the responding hosts reports any data',
  });
});

test('D11: a host without the service is not chosen, whatever its priority', (t) => {
  const bare = {
    data: undefined,
    report: { state: 'standby', services: [], priority: 9 },
  } as const;
  t.like(answerAmong({ s: { data: '4.1' }, t: bare }), chosen('s'));
});

test('D11: a runner that this leader has never heard counts as silent since the leader started', (t) => {
  const { run, order } = cluster({}, { runners: ['r', 's', 't', 'u'] });
  const hosts = {
    r: { data: '4.1', report: { mode: 'passive', released: 4 } },
    s: { data: '4.1' },
    t: { data: '4.0' },
  } as const;
  run(ABSENT_AFTER - 500, hosts);
  t.like(order(), NOT_YET);
  run(1_000, hosts);
  t.like(order(), chosen('s'));
});

test('D11: nothing is given up in the second in which the members are expected to seal', (t) => {
  const { run, order } = cluster({}, { maintenanceChange: 2 });
  const hosts = { s: { data: '4.8' } };
  order({ kind: 'maintenance', on: true });
  run(SILENCE, hosts);
  order({ kind: 'maintenance', on: false });
  order({ kind: 'confirm-down', runner: 'r' });
  run(500, hosts);
  t.like(order(), { ...NOT_YET, text: 'database is waiting until r reports what is on disk' });
  run(1_000, hosts);
  t.like(order(), chosen('s'));
});

test('D7: an order that is repeated while its host promotes holds, although that host has declined before', (t) => {
  const answerWith = (members: readonly string[]) => {
    const { run, order } = cluster({ members });
    run(500, { r: { data: '4.1', report: { state: 'master', epoch: 4, sinceDeclined: 3_000 } } });
    return order({ kind: 'promote', runner: 'r', acceptLoss: true });
  };
  t.like(answerWith(['r']), { kind: 'answer', held: true });
  t.like(answerWith(['r', 's']), { kind: 'refuse' });
});
