// What must hold for hosts in memory: at every moment of a command, and when it is complete.
import assert from 'node:assert/strict';
import { timesDigest } from '@koi/lib/config/config-digest';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { majorityOf } from '@koi/lib/config/timing-rules';
import type { ElectorList } from '../../../../services/setup/src/hosts/cluster-survey.ts';
import { UNFINISHED } from '../../../../services/setup/src/hosts/host-facts.ts';
import { AUTHORITY_FILES } from './certificate-actions.ts';
import { digestOf, listOf, type MemoryCluster, namesIn, timesOf } from './memory-cluster.ts';
import type { MemoryHost } from './memory-host.ts';
import { DATABASE, flawIn, servicesIn } from './service-files.ts';

export type Invariant = (world: MemoryCluster) => void;

function remaining({ hosts, lost }: MemoryCluster): readonly MemoryHost[] {
  return hosts.filter((host) => !lost.has(host));
}

/** Among the lists that electors run with or would start with, no two have majorities without a common host. */
export const oneMajority: Invariant = (world) => {
  const hosts = remaining(world);
  const lists = new Map<string, ElectorList>();
  for (const host of hosts) {
    const next = host.enabled.has('elector') ? host.config?.electors : undefined;
    for (const list of [listOf(host), next]) if (list?.length) lists.set(digestOf(list), list);
  }
  if (lists.size < 2) return;
  const countIn = (list: ElectorList) =>
    hosts.filter(({ name }) => list.some((one) => one.name === name)).length;
  const able = [...lists.values()].filter((list) => countIn(list) >= majorityOf(list.length));
  for (const one of able) {
    for (const other of able) {
      if (majorityOf(one.length) + majorityOf(other.length) > countIn([...one, ...other])) continue;
      assert.fail(`${namesIn(one)} and ${namesIn(other)} have disjoint majorities`);
    }
  }
};

/** The master has every confirmed commit, and so does a host that belongs to the cluster. */
export const dataKept: Invariant = (world) => {
  const { master, confirmed, charter } = world;
  assert((master?.commits ?? confirmed) >= confirmed, 'the master lacks confirmed commits');
  const keepers = world.hosts.filter(({ name }) => charter.runners.includes(name));
  assert(
    confirmed === 0 || keepers.some(({ commits }) => commits >= confirmed),
    'no host of the cluster has the confirmed commits',
  );
};

const OF_AUTHORITY = Object.entries(AUTHORITY_FILES);

export const authorityKept: Invariant = (world) => {
  const has = ({ disk }: MemoryHost) =>
    OF_AUTHORITY.every(([path, text]) => disk.readSynced(path) === text);
  assert(remaining(world).some(has), 'no host has the whole CA');
};

/** A runner that runs, or would after a boot, has the database, and only whole services. */
export const wholeServices: Invariant = (world) => {
  for (const host of remaining(world)) {
    if (!host.enabled.has('runner') && !host.running.has('runner')) continue;
    const flaw = servicesIn(host).includes(DATABASE)
      ? host.disk.derive(flawIn, () => flawIn(host))
      : 'the database is missing';
    if (flaw !== undefined) assert.fail(`on ${host.name}, ${flaw}`);
  }
};

/** Only the note tells the next command that it has to end maintenance. */
export const maintenanceNoted: Invariant = ({ charter, hosts }) => {
  const isNoted = hosts.some(({ disk }) => disk.readSynced(UNFINISHED) !== '');
  assert(!charter.maintenance || isNoted, 'maintenance is on without a note');
};

/** Without a majority the master's lease ends, unless maintenance is on. Only a power cut may cause that. */
export const leaseKept: Invariant = (world) => {
  if (world.hadPowerCut || world.charter.maintenance) return;
  const hasMajority = world.hosts.some((host) => world.majorityFor(host) !== undefined);
  assert(hasMajority, 'there is no majority, and maintenance is off');
};

/** A command stops a master only by a switchover. */
export const masterSpared: Invariant = (world) => {
  const { master } = world.charter;
  if (world.hadPowerCut || master === undefined) return;
  assert(world.host(master).running.has('runner'), `the master ${master} was taken down`);
};

/** The cluster has exactly these electors and runners, they all work, and they would after a power cut. */
export function requireMembers(world: MemoryCluster, electors: string, runners: string): void {
  const { charter, leader, master } = world;
  assert(leader !== undefined, 'nobody leads');
  assert(master !== undefined, 'nobody is master');
  assert(!charter.maintenance, 'maintenance is still on');
  const same = (what: string, found: readonly string[], wanted: string) => {
    const text = found.toSorted().join('');
    assert(text === wanted, `${what}: ${text || 'none'}, and not ${wanted || 'none'}`);
  };
  same('electors', charter.electors, electors);
  same('runners', charter.runners, runners);
  same('in sync', world.inSync, runners);
  const hosts = remaining(world);
  same('notes', namesIn(hosts.filter(({ disk }) => disk.read(UNFINISHED) !== '')), '');
  const digest = digestOf(listOf(leader));
  for (const host of hosts) host.disk.cutPower();
  for (const daemon of ['elector', 'runner'] as const) {
    const wanted = daemon === 'elector' ? electors : runners;
    const those = (what: string, does: (host: MemoryHost) => boolean) =>
      same(`${daemon}s that ${what}`, namesIn(hosts.filter(does)), wanted);
    those('run', (host) => host.running.has(daemon));
    those('are enabled', (host) => host.enabled.has(daemon));
    those("run with the leader's list", (host) => digestOf(listOf(host, daemon)) === digest);
    those(
      'would start with it',
      (host) =>
        host.enabled.has(daemon) &&
        host.canStart(daemon) &&
        digestOf(host.config?.electors ?? []) === digest,
    );
  }
  wholeServices(world);
}

/** The first master stays promoted, and no service stops. Only a power cut may change that. */
export const servicesUntouched: Invariant = ({ hosts, master, hadPowerCut }) => {
  if (hadPowerCut) return;
  assert(master === hosts[0], 'the master has lost its role');
  for (const { name, enabled, servesSince } of hosts)
    assert(!enabled.has('runner') || servesSince !== undefined, `the services of ${name} are down`);
};

/** All daemons run with these times, and would start with them after a power cut. */
export function requireTimes(world: MemoryCluster, times: ProtocolTimes): void {
  const digest = timesDigest(times);
  for (const host of remaining(world)) {
    host.disk.cutPower();
    const { name, config, running } = host;
    assert(config && timesDigest(config.timing) === digest, `koi.yaml on ${name} has other times`);
    for (const daemon of running.keys())
      assert(timesOf(host, daemon) === digest, `the ${daemon} of ${name} runs with other times`);
  }
}

/** A command takes a host away only while all others work, with all data. */
export const oneAwayAtMost: Invariant = ({ hosts, inSync, hadPowerCut }) => {
  const away = hosts.filter(({ name, isOn }) => !isOn || !inSync.includes(name));
  assert(hadPowerCut || away.length <= 1, `${namesIn(away)} are away together`);
};
