// Interrupts a hand-back at every moment. No two servers may take writes, and no confirmed commit may be lost.
import assert from 'node:assert/strict';
import test from 'ava';
import type { Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import {
  type HandBackOptions,
  handBack,
} from '../../../../services/setup/src/leaving/hand-back-command.ts';
import { failed, printed } from '../memory/executor-basics.ts';
import {
  type Fault,
  interruptEverywhere,
  KILL,
  Moments,
  quietSession,
  type Story,
} from '../memory/interruptions.ts';
import { LeavingCluster } from './leaving-cluster.ts';
import { executorOn } from './leaving-executor.ts';

const HOSTS = 'abc';
const OPTIONS: HandBackOptions = { via: 'c', yes: true, timeout: 4_000 };

function faultsOf(name: string): readonly Fault<LeavingCluster>[] {
  const cut = (world: LeavingCluster) => world.host(name).cutPower();
  return [
    {
      name: `${name} loses power`,
      strike: cut,
      mend(world) {
        world.settle();
        world.host(name).boot();
      },
    },
    {
      name: `${name} crashes and boots`,
      strike(world) {
        cut(world);
        world.host(name).bootsAt = world.moments.now() + 600;
      },
    },
    {
      name: `ssh to ${name} is lost`,
      strike: (world) => Object.assign(world.host(name), { hasSsh: false }),
      mend: (world) => void Object.assign(world.host(name), { hasSsh: true }),
    },
  ];
}

const FAULTS: readonly Fault<LeavingCluster>[] = [
  KILL,
  ...[...HOSTS].flatMap(faultsOf),
  { name: 'b becomes master', strike: (world) => world.switchOver('b') },
  {
    name: 'the command is killed, somebody ends maintenance, and a dies',
    strike: ({ moments }) => moments.kill(),
    mend(world) {
      world.maintenance = false;
      world.host('a').cutPower();
      world.settle();
      world.host('a').boot();
    },
  },
];

function storyOf(
  keepStandbys: boolean,
  executor: (world: LeavingCluster) => Requester = executorOn,
): Story<LeavingCluster> {
  const type: Story<LeavingCluster>['type'] = (world, session) =>
    handBack(session, executor(world), [], { ...OPTIONS, keepStandbys });
  return {
    build: (moments) => new LeavingCluster(moments, HOSTS),
    type,
    retype(world, session) {
      world.settle();
      return type(world, session);
    },
    faults: FAULTS,
    always: ({ broken }) => assert.equal(broken, undefined),
    atEnd(world) {
      for (const host of world.hosts) host.cutPower();
      for (const host of world.hosts) host.boot();
      world.settle();
      const count = (has: (host: LeavingCluster['hosts'][number]) => boolean) =>
        world.hosts.filter(has).length;
      assert.equal(
        count(({ takesWrites }) => takesWrites),
        1,
        'one server takes writes after a boot',
      );
      assert.equal(
        count(({ server }) => server === 'systemd'),
        keepStandbys ? HOSTS.length : 1,
        'servers under systemd',
      );
      assert.equal(
        count(({ isInstalled }) => isInstalled),
        0,
        'koi has no service',
      );
      assert.equal(world.maintenance, false, 'maintenance is off');
      assert.equal(world.isRemembered, false, 'the cluster has forgotten the service');
    },
  };
}

for (const keepStandbys of [false, true]) {
  test(`a hand-back ${keepStandbys ? 'with' : 'without'} standbys survives each fault at each moment`, async (t) => {
    const { runs, findings } = await interruptEverywhere(storyOf(keepStandbys));
    t.deepEqual(findings.slice(0, 5), []);
    t.true(runs > 500);
  });
}

test('without the look at the epoch, a switchover would lose commits', async (t) => {
  const blind = (world: LeavingCluster): Requester => {
    const executor = executorOn(world);
    return {
      ...executor,
      cluster: async (host) =>
        Object.assign((await executor.cluster(host)) ?? world.report(), { epoch: 1n }),
    };
  };
  const faults = FAULTS.filter(({ name }) => name === 'b becomes master');
  const { findings } = await interruptEverywhere({ ...storyOf(false, blind), faults });
  t.regex(findings.join('\n'), /lacks confirmed commits/);
});

test('a host that is off keeps the command from starting', async (t) => {
  const world = new LeavingCluster(new Moments(), HOSTS);
  world.host('b').cutPower();
  await t.throwsAsync(handBack(quietSession(), executorOn(world), [], OPTIONS), {
    message: /cannot log in to b/,
  });
  t.true(world.hosts.every(({ note }) => note === undefined));
});

test('a dry run, and a run without a confirmation, change nothing', async (t) => {
  const world = new LeavingCluster(new Moments(), HOSTS);
  const lines: string[] = [];
  await handBack(quietSession(lines), executorOn(world), [], { via: 'c', dryRun: true });
  t.regex(lines.join('\n'), /standbys on b, c are stopped.*# starts db on a under systemd/s);
  t.notRegex(lines.join('\n'), /has finished/);
  await t.throwsAsync(handBack(quietSession(), executorOn(world), [], { via: 'c' }), {
    message: /needs --yes/,
  });
  t.deepEqual(new Set(world.moments.trace), new Set(['a look']));
});

test('a service that koi has taken again is handed back anew, to its new primary', async (t) => {
  const world = new LeavingCluster(new Moments(), HOSTS);
  const lines: string[] = [];
  const type = () =>
    handBack(quietSession(lines), executorOn(world), [], { ...OPTIONS, keepStandbys: true });
  await type();
  t.regex(lines.at(-2) ?? '', /jobs for db call `koi-admin is-master`, remove that condition/);
  t.is(lines.at(-1), 'the hand-back has finished: koi no longer manages db');
  await type();
  t.is(lines.at(-1), 'db has already been handed back');
  for (const host of world.hosts)
    Object.assign(host, {
      isInstalled: true,
      service: 'present',
      server: 'koi',
      isEnabled: false,
      stopsAt: undefined,
      commits: world.confirmed,
    });
  world.isRemembered = true;
  world.switchOver('b');
  await type();
  t.deepEqual(
    world.hosts.map(({ takesWrites }) => takesWrites),
    [false, true, false],
  );
  t.is(world.broken, undefined);
});

test('the jobs that still ask koi-admin are named, and so is a host that cannot tell', async (t) => {
  const executor = executorOn(new LeavingCluster(new Moments(), HOSTS));
  const request: typeof executor.request = async (one) => {
    if (Object(one.body).step !== 'jobs') return await executor.request(one);
    return one.host.name === 'a' ? printed({ guardedJobs: ['/etc/cron.d/shop'] }) : failed();
  };
  const lines: string[] = [];
  await handBack(quietSession(lines), { ...executor, request }, [], OPTIONS);
  t.regex(
    lines.join('\n'),
    /on a: \/etc\/cron.d\/shop\n.*not run on any host.*check the jobs on b/s,
  );
  t.regex(lines.at(-1) ?? '', /has finished/);
});
