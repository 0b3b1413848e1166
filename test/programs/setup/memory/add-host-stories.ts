// Interrupts `koi-setup add-host` at every moment.

import assert from 'node:assert/strict';
import { create } from '@bufbuild/protobuf';
import { CheckResult, CheckSchema, ServiceSchema } from '@koi/gen/koi/cluster/v1/service_pb';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { digestOf } from '@koi/lib/settings/setting-digests';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test from 'ava';
import { prepare } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import { prepare as setTimes } from '../../../../services/setup/src/commands/set-times.ts';
import { commandOn } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import { server } from '../adding/adding-world.ts';
import { printed } from './executor-basics.ts';
import { requireMembers, requireTimes } from './host-invariants.ts';
import { KILL, quietSession } from './interruptions.ts';
import { executorOn } from './memory-executor.ts';
import { SERVICES } from './memory-host.ts';
import { DATABASE, PASSWORD, putService, SERVER_CONFIG } from './service-files.ts';
import { allowing, clusterOf, command, die, findingsOf, settle } from './story-runner.ts';

const THREE = { voters: 'abc', runners: 'abc', typedOn: 'b' };
const FRESH = { package: 'koi.deb' };

test('add-host: a new host without a vote', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    blank: 'd',
    type: command(prepare, ['d'], FRESH),
    atEnd: (world) => requireMembers(world, 'abc', 'abcd'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a new host with a vote', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    blank: 'd',
    type: command(prepare, ['d'], { ...FRESH, vote: true }),
    atEnd: (world) => requireMembers(world, 'abcd', 'abcd'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a vote for a host that runs services, next to a single elector', async (t) => {
  const findings = await findingsOf({
    voters: 'a',
    runners: 'ab',
    typedOn: 'a',
    type: command(prepare, ['b'], { vote: true }),
    atEnd: (world) => requireMembers(world, 'ab', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a witness for two hosts, from a machine outside the cluster', async (t) => {
  const findings = await findingsOf({
    voters: 'ab',
    runners: 'ab',
    blank: 'c',
    type: command(prepare, ['c'], { ...FRESH, voteOnly: true, via: 'a' }),
    atEnd: (world) => requireMembers(world, 'abc', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a new machine replaces a dead voter under its name', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    before(world) {
      world.host('c').replaceMachine();
      settle(world);
    },
    type: command(prepare, ['c'], FRESH),
    atEnd: (world) => requireMembers(world, 'abc', 'abc'),
  });
  t.deepEqual(findings, []);
});

test('add-host: remove-host gives up a new voter that dies at any moment', async (t) => {
  const giveUp = allowing(/^the cluster has no host named d/, command(removeHost, ['d'], {}));
  const add = command(prepare, ['d'], { ...FRESH, voteOnly: true });
  const findings = await findingsOf({
    ...THREE,
    blank: 'd',
    faults: [{ name: 'd dies', strike: (world) => die(world, 'd') }],
    async type(world, session) {
      await add(world, session);
      await giveUp(world, session);
    },
    retype: giveUp,
    atEnd: (world) => requireMembers(world, 'abc', 'abc'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a vote is refused while the times of the hosts differ', async (t) => {
  const world = clusterOf({ ...THREE, blank: 'd' });
  const { disk } = world.host('c');
  disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}\ntiming: { masterLease: 10s }\n`);
  const add = command(prepare, ['d'], { ...FRESH, vote: true });
  await t.throwsAsync(add(world, quietSession()), {
    message: /^timing\.masterLease in koi\.yaml differs between . and c/,
  });
  t.false(world.host('d').disk.has(CONFIG_FILE));
});

test("add-host: a new standby has the primary's configuration and its own HTTP address when it starts", async (t) => {
  const findings = await findingsOf({
    ...THREE,
    blank: 'd',
    before(world) {
      world.host('a').disk.store(SERVER_CONFIG, 'of the primary');
      for (const name of 'abc') {
        const { disk } = world.host(name);
        disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}http: { listen: "${name}:8008" }\n`);
      }
    },
    type: command(prepare, ['d'], FRESH),
    faults: [KILL],
    always: [
      (world) => {
        const { running, disk } = world.host('d');
        if (disk.has(PASSWORD)) assert.equal(disk.read(SERVER_CONFIG), 'of the primary');
        if (!running.has('runner')) return;
        assert.equal(running.get('runner')?.config.http, 'd:8008');
      },
    ],
    atEnd: (world) => requireMembers(world, 'abc', 'abcd'),
  });
  t.deepEqual(findings, []);
});

test('add-host: a host that votes gets the programs of notify in /etc/koi', async (t) => {
  const world = clusterOf({ ...THREE, blank: 'd' });
  const notify = 'notify: { people: /etc/koi/notify, program: /usr/bin/logger }\n';
  for (const name of 'abc') {
    const { disk } = world.host(name);
    disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}${notify}`);
  }
  const copied = async (vote: boolean) => {
    const steps = await prepare(executorOn(world), quietSession(), ['d'], { ...FRESH, vote });
    return steps.flatMap((step) => (step.kind === 'copy-program' ? step.file : []));
  };
  t.deepEqual(await copied(true), ['/etc/koi/notify']);
  t.deepEqual(await copied(false), []);
});

test('add-host: a host without the database gets neither its configuration nor a virtual address', async (t) => {
  const world = clusterOf({ ...THREE, blank: 'd' });
  putService(world.host('b'), SERVICES, 'address', 'agent: virtual-ip');
  putService(world.host('b'), SERVICES, 'name', 'agent: dns');
  const steps = await prepare(executorOn(world), quietSession(), ['d'], {
    ...FRESH,
    without: DATABASE,
  });
  t.like(
    steps.find(({ kind }) => kind === 'write-without'),
    { services: [DATABASE, 'address', 'name'] },
  );
  t.false(steps.some(({ kind }) => kind === 'configure-standby'));
});

test('add-host: the command to type after an interruption spares what the first one did', async (t) => {
  const world = clusterOf({ ...THREE, blank: 'd' });
  const options = { ...FRESH, vote: true, keepConfig: true, without: DATABASE };
  const steps = await prepare(executorOn(world), quietSession(), ['d'], options);
  t.like(
    steps.find((step) => 'note' in step),
    { note: { command: `koi-setup add-host d --vote --keep-config --without ${DATABASE}` } },
  );
});

test("add-host: a new host, and one that has missed set-times, get the cluster's times", async (t) => {
  const world = clusterOf({ ...THREE, blank: 'd' });
  world.host('c').cutPower();
  settle(world);
  await command(setTimes, ['patient', 'demoteGrace=3s'], {})(world, quietSession());
  world.host('c').boot(world.now);
  const add = command(prepare, ['d'], FRESH);
  await t.throwsAsync(add(world, quietSession()), { message: /differs between . and c/ });
  await command(prepare, ['c'], {})(world, quietSession());
  await add(world, quietSession());
  requireTimes(world, { ...PRESETS.patient, demoteGrace: 3_000 });
});

for (const [hosts, hook, says] of [
  ['abc', '/etc/koi/fence', /^copy-program: copies the self-fence hook \/etc\/koi\/fence to d/m],
  ['abc', '/usr/sbin/fence', /^remark: .*does not copy the self-fence hook \/usr\/sbin\/fence/m],
  ['bc', '/etc/koi/fence', /^remark: warning: b has a self-fence hook, but d does not/m],
] as const) {
  test(`add-host: the self-fence hook ${hook} of ${hosts} is copied or named`, async (t) => {
    const world = clusterOf({ ...THREE, blank: 'd' });
    for (const name of hosts) {
      const { disk } = world.host(name);
      disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}runner: { fence: ${hook} }\n`);
    }
    const planned = async (voteOnly: boolean) => {
      const steps = await prepare(executorOn(world), quietSession(), ['d'], { ...FRESH, voteOnly });
      return steps.map(({ kind, title }) => `${kind}: ${title}`).join('\n');
    };
    t.regex(await planned(false), says);
    t.notRegex(await planned(true), /fence/);
  });
}

test('add-host: a check that fails on the new host fails the command, and other faults are named', async (t) => {
  /** Adds d to a cluster that is BLOCKED. Its check is pending for a minute, and then has this result. */
  async function add(result: CheckResult): Promise<string> {
    const world = clusterOf({ ...THREE, blank: 'd' });
    const executor = executorOn(world);
    let joinedAt: number | undefined;
    const cluster: typeof executor.cluster = async (host) => {
      const view = structuredClone(await executor.cluster(host));
      const [service] = view?.runners.find(({ name }) => name === 'd')?.services ?? [];
      if (view === undefined || service === undefined) return view;
      joinedAt ??= world.now;
      const untried = world.now - joinedAt < 60_000;
      const check = { name: 'knows-owners', text: 'it has no user shop', untried };
      service.checks.push(
        create(CheckSchema, { ...check, result: untried ? CheckResult.FAILED : result }),
      );
      return { ...view, blocked: ['a link is slow'] };
    };
    const lines: string[] = [];
    await commandOn({ ...executor, cluster }, prepare)(quietSession(lines), ['d'], FRESH);
    return lines.join('\n');
  }
  await t.throwsAsync(add(CheckResult.FAILED), {
    message: /^d has joined the cluster, but koi is not READY\n.* on d: it has no user shop$/,
  });
  t.regex(await add(CheckResult.PASSED), /warning: koi is not READY: a link is slow/);
});

test('add-host: a service with files needs rsync, and has no configuration to copy', async (t) => {
  const executor = executorOn(clusterOf({ ...THREE, blank: 'd' }));
  const files = create(ServiceSchema, {
    name: 'uploads',
    data: '1.1',
    digests: `agent=${digestOf('files')}`,
  });
  const cluster: typeof executor.cluster = async (host) => {
    const view = structuredClone(await executor.cluster(host));
    view?.runners[0]?.services.push(files);
    return view;
  };
  const steps = await prepare({ ...executor, cluster }, quietSession(), ['d'], FRESH);
  t.deepEqual(
    steps.filter(({ title }) => /rsync|uploads/.test(title)).map(({ kind }) => kind),
    ['install-rsync'],
  );
});

test("add-host: a new host gets the master's PostgreSQL cluster and the packages of its extensions", async (t) => {
  const executor = executorOn(clusterOf({ ...THREE, blank: 'd' }));
  const shop = create(ServiceSchema, { name: 'shop', digests: `agent=${digestOf('postgresql')}` });
  const cluster: typeof executor.cluster = async (host) => {
    const view = structuredClone(await executor.cluster(host));
    view?.runners[0]?.services.push(shop);
    return view;
  };
  const request: typeof executor.request = async (asked) => {
    const { kind = asked.command[0], servers = [] } = Object(asked.body);
    const named = servers.map((name: string) => ({ name, version: '1', role: 'named' }));
    const answers: Readonly<Record<string, unknown>> = {
      catalog: { agents: [], services: [{ name: 'shop', group: '', text: '', written: {} }] },
      inventory: {
        installer: 'apt-get',
        ports: [],
        passwords: {},
        remembered: [],
        unfinished: [],
        servers: [server({ key: '17/shop', port: 5433, isMarked: true })],
      },
      'pack-config': { source: { needs: [{ package: '' }, { package: 'postgresql-17-cron' }] } },
      packages: { manager: 'dpkg', servers: named, applications: [] },
    };
    return kind in answers ? printed(answers[kind]) : await executor.request(asked);
  };
  const steps = await prepare({ ...executor, cluster, request }, quietSession(), ['d'], {
    ...FRESH,
    yes: true,
  });
  const [, installation, creation] = steps.filter(({ kind }) => kind === 'prepare-host');
  t.regex(installation?.title ?? '', /^installs postgresql-17, .*postgresql-17-cron on d/);
  t.like(creation, { body: { clusters: [{ key: '17/shop', port: 5433 }] } });
});

test('add-host: the units that a package has started are disabled', async (t) => {
  const executor = executorOn(clusterOf({ ...THREE, blank: 'd' }));
  const mail = create(ServiceSchema, {
    name: 'mail',
    digests: `agent=${digestOf('systemd-unit')}`,
  });
  const cluster: typeof executor.cluster = async (host) => {
    const view = structuredClone(await executor.cluster(host));
    view?.runners[0]?.services.push(mail);
    return view;
  };
  const base64 = btoa('agent: systemd-unit\nunit: dovecot\ntriggers: [dovecot.socket]');
  const download = async () =>
    ({
      'services/70-mail/koi-service.yaml': {
        kind: 'file',
        base64,
        isExecutable: false,
        isPrivate: false,
      },
    }) as const;
  // The unit is a package's, so it has no files to copy.
  const request: typeof executor.request = async (asked) => {
    const said = await executor.request(asked);
    return asked.command[0] === 'installation-step' ? { ...said, out: '[]' } : said;
  };
  const withUnit = { ...executor, cluster, download, request };
  const steps = await prepare(withUnit, quietSession(), ['d'], FRESH);
  t.deepEqual(
    steps.flatMap((step) => (step.kind === 'disable-unit' ? step.unit : [])),
    ['dovecot.socket', 'dovecot.service'],
  );
});
