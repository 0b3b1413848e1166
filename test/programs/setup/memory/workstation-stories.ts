// Types commands on a machine outside the cluster, which remembers how it has reached the hosts.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HANDED_BACK } from '@koi/lib/services/hand-back';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test, { type ExecutionContext } from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as copyServices } from '../../../../services/setup/src/commands/copy-services.ts';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import { showStatus } from '../../../../services/setup/src/commands/show-status.ts';
import {
  requireLeaderView,
  type SurveyOptions,
  survey,
} from '../../../../services/setup/src/hosts/cluster-survey.ts';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import { knownClusters } from '../../../../services/setup/src/hosts/known-clusters.ts';
import { printed } from './executor-basics.ts';
import { quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { TRUSTED } from './memory-host.ts';
import { clusterOf, command, lose, settle } from './story-runner.ts';

/** a is the witness. */
const PAIR = { voters: 'abc', runners: 'bc' };

function workstation(t: ExecutionContext) {
  const home = mkdtempSync(join(tmpdir(), 'koi-workstation-'));
  t.teardown(() => rmSync(home, { recursive: true }));
  const said: string[] = [];
  const quiet = quietSession(said);
  const err = (text: string) => void said.push(text.trimEnd());
  const session = {
    ...quiet,
    terminal: { ...quiet.terminal, err, env: { XDG_CONFIG_HOME: home } },
  };
  const look = (world: MemoryCluster, options: SurveyOptions = {}) =>
    survey(session, executorOn(world), options);
  const known = () =>
    knownClusters(session).map(({ hosts }) =>
      hosts.map((one) => `${one.user}@${one.destination}`).join(' '),
    );
  return { session, said, look, known, file: join(home, 'koi/clusters.json') };
}

test('workstation: after --via, commands choose a host with services, also while one is off', async (t) => {
  const [{ look, said, known }, world] = [workstation(t), clusterOf(PAIR)];
  await t.throwsAsync(look(world), { message: 'this host does not belong to a cluster' });
  await look(world, { via: 'ops@a', dryRun: true });
  t.deepEqual(known(), []);
  await look(world, { via: 'ops@a' });
  t.deepEqual(known(), ['ops@a ops@b ops@c']);
  t.like((await look(world)).via, { name: 'b', user: 'ops' });
  lose(world, 'b');
  t.like((await look(world)).via, { name: 'c', user: 'ops' });
  t.regex(said.join('\n'), /^cluster \w+, through ops@b\ncluster \w+, through ops@c$/);
  t.deepEqual(known(), ['ops@a ops@b ops@c']);
});

test('workstation: the list follows add-host and remove-host', async (t) => {
  const { look, known, session } = workstation(t);
  const world = clusterOf({ voters: 'abc', runners: 'abc', blank: 'd' });
  await look(world, { via: 'a', user: 'ops' });
  await command(addHost, ['me@d'], { package: 'koi.deb' })(world, session);
  t.deepEqual(known(), ['ops@a ops@b ops@c me@d']);
  await command(removeHost, ['a'], {})(world, session);
  settle(world);
  await look(world);
  t.deepEqual(known(), ['ops@b ops@c me@d']);
});

test('workstation: it never chooses between clusters, nor takes another for the known one', async (t) => {
  const { look } = workstation(t);
  const [one, other] = [clusterOf(PAIR), clusterOf({ voters: 'xy', runners: 'xy' })];
  for (const { disk } of other.hosts)
    disk.store(CONFIG_FILE, disk.read(CONFIG_FILE).replace(/^cluster: .*/m, 'cluster: test'));
  await look(one, { via: 'a' });
  await look(other, { via: 'x' });
  const failure = await t.throwsAsync(look(one), {
    message: 'koi-setup knows several clusters: choose one with --cluster',
  });
  t.true(Object(failure).hints.includes('--cluster test: x, y'));
  t.is((await look(other, { cluster: 'test' })).via.name, 'x');
  for (const { disk } of other.hosts)
    disk.store(TRUSTED, '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----');
  await t.throwsAsync(look(other, { cluster: 'test' }), {
    message: /^x now belongs to another cluster/,
  });
});

test('workstation: a damaged list is named and kept, and --via still works', async (t) => {
  const [{ look, said, file }, world] = [workstation(t), clusterOf(PAIR)];
  await look(world, { via: 'a' });
  const damaged = readFileSync(file, 'utf8').replace('"root"', '"-oProxyCommand=x"');
  writeFileSync(file, damaged);
  t.is((await look(world, { via: 'b' })).via.name, 'b');
  t.regex(said.join('\n'), /ignoring \S+clusters\.json/);
  t.is(readFileSync(file, 'utf8'), damaged);
});

test('a user with sudo on a member logs in to the others under the own name', async (t) => {
  const executor = {
    ...executorOn(clusterOf({ ...PAIR, typedOn: 'b' })),
    sshUser: async () => 'ops',
  };
  const { members } = await survey(quietSession(), executor, {});
  t.deepEqual(
    members.map(({ user }) => user),
    ['ops', '', 'ops'],
  );
});

test('status: it does not wait for a host that is off, and has 3 without a leader', async (t) => {
  const [{ look, session, said }, world] = [workstation(t), clusterOf(PAIR)];
  await look(world, { via: 'a' });
  lose(world, 'a');
  const usual = executorOn(world);
  const facts: Executor['facts'] = (host) =>
    host.name === 'a' ? new Promise(() => {}) : usual.facts(host);
  t.is(await showStatus({ ...usual, facts }, session, {}), 0);
  t.regex(said.join('\n'), /READY/);
  lose(world, 'ab');
  t.is(await showStatus(usual, session, {}), 3);
  lose(world, 'c');
  t.like(await t.throwsAsync(showStatus(usual, session, {})), { exitCode: 3 });
});

test('status: an interrupted hand-back is named, also on the witness', async (t) => {
  const [{ session, said }, world] = [workstation(t), clusterOf({ ...PAIR, typedOn: 'a' })];
  world.host('b').disk.store(HANDED_BACK, '');
  const handover = {
    service: 'db',
    primary: 'b',
    address: '',
    epoch: 1,
    hosts: [],
    keepsStandbys: false,
  };
  const services = [
    { name: 'db', agent: 'redis', isInstalled: false, note: { handover, stage: 'noted' } },
  ];
  const executor = { ...executorOn(world), request: async () => printed({ services }) };
  await showStatus(executor, session, {});
  t.regex(said.splice(0).join('\n'), /^warning: .*`koi-setup hand-back db`/m);
  const status = async () => printed({ elector: 'a' });
  await showStatus({ ...executor, status }, { ...session, options: { output: 'json' } }, {});
  t.like(JSON.parse(said[0] ?? ''), {
    elector: 'a',
    unfinished: [{ command: 'koi-setup hand-back db', mayBeDown: ['db'] }],
  });
});

test('without a leader, only electors that are stopped are to be started', async (t) => {
  const world = clusterOf({ ...PAIR, typedOn: 'b' });
  const hints = async () => {
    const seen = await survey(quietSession(), executorOn(world), {});
    return Object(t.throws(() => requireLeaderView(seen))).hints.join('\n');
  };
  for (const name of 'ac') world.host(name).stop('elector');
  settle(world);
  t.regex(await hints(), /^start koi-elector on a\nstart koi-elector on c\n/);
  for (const name of 'ac') world.host(name).start('elector', world.now);
  t.regex(await hints(), /^all electors are running/);
});

test('workstation: copy-services takes no remembered host for its source', async (t) => {
  const [{ look, session }, world] = [workstation(t), clusterOf(PAIR)];
  await look(world, { via: 'a' });
  await t.throwsAsync(command(copyServices, [], {})(world, session), {
    message: 'koi-setup needs to know where to copy the services from',
  });
});

test('workstation: a host that has moved is found at the address that the cluster has', async (t) => {
  const [{ look, known, file }, world] = [workstation(t), clusterOf({ ...PAIR, blank: 'x' })];
  await look(world, { via: 'a' });
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace('"destination": "c"', '"destination": "x"'),
  );
  t.is((await look(world)).absent.size, 0);
  t.deepEqual(known(), ['root@a root@b root@c']);
});
