// What `diff` shows, what `apply` refuses or stops at, and what `export` writes, on hosts in memory.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { create } from '@bufbuild/protobuf';
import { CheckSchema } from '@koi/gen/koi/cluster/v1/service_pb';
import { readDuration } from '@koi/lib/config/config-duration';
import { contentIfValid } from '@koi/lib/config/yaml-parser';
import { checks } from '@koi/lib/protocol/wire-health';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test, { type ExecutionContext } from 'ava';
import { apply } from '../../../../services/setup/src/applying/apply.ts';
import { exportCluster } from '../../../../services/setup/src/applying/export-cluster.ts';
import type { PlanOptions } from '../../../../services/setup/src/applying/inspection.ts';
import { copyDirectory } from '../../../../services/setup/src/commands/copy-services.ts';
import { INSTALLED } from '../../../../services/setup/src/hosts/host-facts.ts';
import { DEFAULT_DELAY } from '../../../../services/setup/src/hosts/replica-delays.ts';
import { quietSession } from '../memory/interruptions.ts';
import { setStopped, turnMaintenance } from '../memory/memory-admin.ts';
import type { MemoryCluster } from '../memory/memory-cluster.ts';
import { executorOn } from '../memory/memory-executor.ts';
import { SERVICES } from '../memory/memory-host.ts';
import {
  CRASHING,
  DATABASE,
  DOUBTFUL,
  putService,
  servicesIn,
  textsOf,
} from '../memory/service-files.ts';
import { clusterOf, lose, settle } from '../memory/story-runner.ts';
import {
  Checkout,
  DATABASE_FILES,
  describedCluster,
  HOSTS,
  serviceFiles,
  version,
} from './checkout.ts';

const POSTGRESQL = 'agent: postgresql\nfirst-host: a\npassfile: /etc/koi/pass\ncluster: 18/main\n';
const FILES = 'agent: files\nfirst-host: a\ndirectory: [/srv/a, /srv/b]\n';
const UNIT = 'agent: systemd-unit\nunit: web\n';

const append = (world: MemoryCluster, name: string, text: string) => {
  const { disk } = world.host(name);
  disk.store(CONFIG_FILE, disk.read(CONFIG_FILE) + text);
};

function install(world: MemoryCluster, path: string, text: string, hosts = 'ab'): void {
  for (const name of hosts)
    world.host(name).disk.store(`${SERVICES}/${path}/koi-service.yaml`, text);
}

const withService = (path: string, text: string) => ({
  ...DATABASE_FILES,
  [`services/${path}/koi-service.yaml`]: text,
});

async function assertRefused(
  t: ExecutionContext,
  world: MemoryCluster,
  checkout: Checkout,
  message: RegExp,
  options?: PlanOptions,
) {
  const { length } = world.moments.trace;
  await t.throwsAsync(checkout.apply(world, options), { message });
  t.deepEqual(world.moments.trace.slice(length), []);
}

test('diff names the host that has drifted, and what its repair does to clients', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, HOSTS)];
  t.like(await checkout.diff(world), { code: 0, drift: false });
  install(world, DATABASE, version(9), 'b');
  append(world, 'c', 'http: off\n');
  t.is(
    await checkout.page(world),
    `1. changes http on c
   effect on clients: nothing
--- c:/etc/koi/koi.yaml
+++ c:/etc/koi/koi.yaml
@@ -1,1 +0,0 @@
-http: off

2. changes db on b
   effect on clients: nothing
--- b:/etc/koi/services/db/koi-service.yaml
+++ b:/etc/koi/services/db/koi-service.yaml
@@ -1,1 +1,1 @@
-status: { fall: 9 }
+status: { fall: 1 }

2 changes. The most that clients notice: nothing`,
  );
  install(world, DATABASE, version(9), 'a');
  t.like(await checkout.diff(world), { code: 4, drift: true, effect: 'reload' });
});

test('a dry run of copy-services shows a difference that only one standby has', async (t) => {
  const [world, checkout, lines] = [describedCluster(), new Checkout(t, HOSTS), [] as string[]];
  install(world, DATABASE, version(9), 'b');
  await copyDirectory(executorOn(world), quietSession(lines), join(checkout.folder, 'services'), {
    via: 'a',
    dryRun: true,
  });
  t.deepEqual(lines.slice(0, 2), [
    '# on b: changes db: koi-service.yaml',
    '# on a: leaves db unchanged',
  ]);
});

test('a setting that needs a restart plans a switchover, unless only the standby differs', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, HOSTS, withService('web', UNIT))];
  for (const { disk } of world.hosts) disk.store('/etc/systemd/system/web.service', '');
  install(world, 'web', UNIT.replace('web', 'old'));
  t.like(await checkout.diff(world), {
    effect: 'switchover',
    changes: [{ kind: 'copy-services' }, { kind: 'restart' }],
  });
  install(world, 'web', UNIT, 'a');
  t.like(await checkout.diff(world), { effect: 'nothing' });
});

for (const [title, text, message] of [
  [
    'a misspelt key',
    `${HOSTS}timeing: fast\n`,
    /cluster\.yaml:4:1: timeing: .*did you mean "timing"/,
  ],
  [
    'a wrong value',
    `${HOSTS}recovery:\n  delay: soon\n`,
    /cluster\.yaml:5:10: recovery\.delay: must be a duration/,
  ],
  [
    "a host's wrong value",
    'cluster: koi\nhosts:\n  a:\n    runner: { mode: lazy }\n',
    /yaml:4:21: hosts\.a\.runner\.mode: must be/,
  ],
  [
    'times that do not fit together',
    `${HOSTS}timing: { masterLease: 1ms }\n`,
    /cluster\.yaml:4:\d+: timing/,
  ],
  ['a host with two roles', `${HOSTS.replace('[c]', '[b]')}`, /witnesses\.b: is also listed/],
  [
    'an address that is used twice',
    'cluster: koi\nhosts: { a: 10.0.0.1, b: 10.0.0.1 }\n',
    /hosts\.b: has the same address as a/,
  ],
  [
    "a webhook's address",
    `${HOSTS}notify: { people: "https://example.org/x" }\n`,
    /yaml:4:11: notify\.people: must not contain/,
  ],
  ['a host that is listed twice', HOSTS.replace('a, b', 'a, a'), /2:8: hosts: lists a host twice/],
  ['a word in place of a receiver', `${HOSTS}notify: none\n`, /4:1: notify: must be off/],
  [
    'hosts that are all passive',
    `${HOSTS}runner: { mode: passive }\n`,
    /2:1: hosts: are all passive, so/,
  ],
  [
    'a group without an active host',
    `${HOSTS}runner: { groups: { web: { mode: passive } } }\n`,
    /all passive in the group web/,
  ],
  ['an empty file', '', /cluster: is missing/],
  [
    "another cluster's name",
    HOSTS.replace('koi', 'shop'),
    /is a of cluster koi, not a of cluster shop/,
  ],
  [
    'a host that the file lacks',
    'cluster: koi\nhosts: [a]\nwitnesses: [c]\n',
    /the cluster has the host b, but cluster\.yaml does not/,
  ],
  [
    'a host that would become a witness',
    'cluster: koi\nhosts: [a]\nwitnesses: [b, c]\n',
    /b runs services, but/,
  ],
  [
    'a vote that would be lost',
    'cluster: koi\nhosts: { a: , b: { vote: no } }\nwitnesses: [c]\n',
    /b votes, but/,
  ],
] as const)
  test(`apply refuses ${title}, and changes nothing`, (t) =>
    assertRefused(t, describedCluster(), new Checkout(t, text), message));

for (const [title, live, path, text, message] of [
  [
    'a mistake in a service',
    '',
    'web',
    'agent: systemd-unit\nunti: web\n',
    /web\/koi-service\.yaml:2:1: unti:/,
  ],
  [
    'a unit that does not exist',
    '',
    'web',
    UNIT,
    /the unit web\.service, which does not exist on a, b/,
  ],
  ['two services of one name', '', `10-${DATABASE}`, version(1), /several services named db/],
  [
    'a database that was renamed',
    POSTGRESQL,
    'shop',
    POSTGRESQL,
    /shop would be a second service with the agent postgresql, next to data/,
  ],
  [
    'a file from before a major upgrade',
    POSTGRESQL,
    'data',
    POSTGRESQL.replace('18', '17'),
    /data has another cluster on a/,
  ],
  [
    'a database that moves to a group',
    POSTGRESQL,
    'shop.group/data',
    POSTGRESQL,
    /data has another group on a/,
  ],
  ['a database that loses its agent', POSTGRESQL, 'data', version(1), /data has another agent/],
  [
    'a directory that would no longer be copied',
    FILES,
    'data',
    FILES.replace(', /srv/b', ''),
    /data has another directory on a/,
  ],
] as const)
  test(`apply refuses ${title}, and changes nothing`, async (t) => {
    const world = describedCluster();
    if (live !== '') install(world, 'data', live);
    await assertRefused(t, world, new Checkout(t, HOSTS, withService(path, text)), message);
  });

for (const [title, live, text, message] of [
  ['another port', POSTGRESQL, `${POSTGRESQL}port: 5433\n`, /cannot change it one host at a time/],
  ['a further directory', FILES, FILES.replace(']', ', /srv/c]'), /would copy a further directory/],
] as const)
  test(`apply refuses ${title} for a service with data`, async (t) => {
    const world = describedCluster();
    install(world, 'data', live);
    await assertRefused(t, world, new Checkout(t, HOSTS, withService('data', text)), message);
  });

test('a change that needs a switchover is refused at once if that would destroy data', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, HOSTS, withService('web', UNIT))];
  for (const { disk } of world.hosts) disk.store('/etc/systemd/system/web.service', '');
  install(world, 'web', UNIT.replace('web', 'old'));
  const executor = executorOn(world);
  const loss = {
    name: 'keeps-data',
    result: 'warning',
    text: 'a table is unlogged',
    prevents: 'step-down',
    age: 0,
  } as const;
  const cluster: typeof executor.cluster = async (host) => {
    const view = structuredClone(await executor.cluster(host));
    view?.runners[0]?.services[0]?.checks.push(
      ...checks.toWire([loss]).map((one) => create(CheckSchema, one)),
    );
    return view;
  };
  await t.throwsAsync(
    apply({ ...executor, cluster }, quietSession(), checkout.folder, { yes: true }),
    {
      message: /a table is unlogged.*so nothing was changed/s,
    },
  );
});

test('new services are added in the order of their start, and those with scripts in one copy', async (t) => {
  const scripts = serviceFiles({
    '10-one': version(1),
    '20-two': version(1),
    '90-last': version(1),
  });
  const checkout = new Checkout(t, HOSTS, { ...withService('50-data', POSTGRESQL), ...scripts });
  t.deepEqual(
    (await checkout.diff(describedCluster())).changes.map(({ title }) => title),
    ['adds one, two on b, a', 'adds data on b, a', 'adds last on b, a'],
  );
});

test('a master becomes passive only while koi is READY', async (t) => {
  const text = 'cluster: koi\nhosts: { a: { runner: { mode: passive } }, b: }\nwitnesses: [c]\n';
  const [world, checkout] = [describedCluster(), new Checkout(t, text)];
  t.like(await checkout.diff(world), { effect: 'switchover', obstacles: { length: 0 } });
  setStopped(world, 'b', true);
  settle(world);
  await assertRefused(
    t,
    world,
    checkout,
    /a would give up its role as master, although koi is not READY/,
  );
});

test('an export leaves out a service with a script that only root can read', async (t) => {
  const [world, checkout, lines] = [describedCluster(), new Checkout(t, '', {}), [] as string[]];
  const script = {
    kind: 'file',
    base64: btoa('hunter2'),
    isExecutable: true,
    isPrivate: true,
  } as const;
  const executor = {
    ...executorOn(world),
    download: async () => ({ 'services/web/promote': script }),
  };
  await exportCluster(executor, quietSession(lines), checkout.folder, { via: 'a', yes: true });
  t.deepEqual(Object.keys(checkout.place.read('shop')), ['cluster.yaml']);
  t.regex(lines.join('\n'), /leaves out web, because only root can read services\/web\/promote/);
});

test('a second database is planned once it is named, and a drifted standby of a database is corrected', async (t) => {
  const [world, checkout] = [
    describedCluster(),
    new Checkout(t, HOSTS, withService('data', POSTGRESQL)),
  ];
  install(world, 'data', POSTGRESQL, 'a');
  install(world, 'data', POSTGRESQL.replace('18', '17'), 'b');
  checkout.write(withService('shop', POSTGRESQL.replace('main', 'shop')));
  const { obstacles, changes } = await checkout.diff(world, { create: ['shop'] });
  t.deepEqual(
    [obstacles, changes.map(({ kind }) => kind)],
    [[], ['add-service', 'copy-services', 'restart']],
  );
});

test('a service that the directory lacks stays, until it is named', async (t) => {
  const [world, checkout] = [
    describedCluster(),
    new Checkout(t, HOSTS, serviceFiles({ [DATABASE]: version(2) })),
  ];
  for (const name of 'ab')
    for (const service of ['mail', 'web'])
      putService(world.host(name), SERVICES, service, version(1));
  await checkout.apply(world);
  t.like(await checkout.diff(world), { code: 4, changes: [], kept: { length: 2 } });
  await assertRefused(t, world, checkout, /the directory still has db/, { remove: [DATABASE] });
  await checkout.apply(world, { remove: ['web'] });
  for (const name of 'ab') t.deepEqual(servicesIn(world.host(name)).toSorted(), [DATABASE, 'mail']);
  checkout.remove('services');
  t.like(await checkout.diff(world), { code: 0 });
});

test('P14: apply removes a forgotten host, and an outdated checkout does not admit it again', async (t) => {
  const world = describedCluster({ voters: 'abc', runners: 'abd' });
  lose(world, 'd');
  world.commit({ runners: ['a', 'b'] });
  const checkout = new Checkout(t, HOSTS);
  await checkout.apply(world, { remove: ['d'] });
  t.like(await checkout.diff(world, { remove: ['d'] }), { drift: false });
  world.host('d').boot(world.now);
  settle(world);
  t.deepEqual(world.charter.runners, ['a', 'b']);
  const outdated = new Checkout(
    t,
    'cluster: koi\nhosts: { a: {}, b: {}, d: { vote: no } }\nwitnesses: [c]\n',
  );
  await assertRefused(t, world, outdated, /d was removed from the cluster/);
});

test('a change that makes the verdict worse stays on the first standby, also at the second try', async (t) => {
  const world = describedCluster({ voters: 'abc', runners: 'abc' });
  const checkout = new Checkout(
    t,
    'cluster: koi\nhosts: [a, b, c]\n',
    serviceFiles({ [DATABASE]: DOUBTFUL }),
  );
  for (const _ of [1, 2])
    await t.throwsAsync(checkout.apply(world), {
      message: /stopped after the change on b, because db on b is in doubt/,
    });
  t.deepEqual(
    world.hosts.map((host) => textsOf(host, DATABASE)[0]),
    [version(1), DOUBTFUL, version(1)],
  );
});

test('a fault that was there before does not stop a change, but a new one does, also at the second try', async (t) => {
  const world = describedCluster();
  for (const name of 'ab') world.host(name).disk.store(`${SERVICES}/${DATABASE}/start`, DOUBTFUL);
  putService(world.host('a'), SERVICES, 'web', version(1));
  putService(world.host('b'), SERVICES, 'web', CRASHING);
  const changed = (web: string) => serviceFiles({ [DATABASE]: DOUBTFUL, web });
  const checkout = new Checkout(t, HOSTS, changed(DOUBTFUL));
  for (const _ of [1, 2])
    await t.throwsAsync(checkout.apply(world), { message: /because web on b is in doubt/ });
  t.deepEqual(textsOf(world.host('a'), DATABASE), [version(1), DOUBTFUL]);
  checkout.write(changed(version(2)));
  await checkout.apply(world);
  t.deepEqual(textsOf(world.host('a'), DATABASE), [DOUBTFUL, DOUBTFUL]);
});

for (const [title, database] of [
  ['PostgreSQL', POSTGRESQL],
  ['MariaDB', 'agent: mariadb\nfirst-host: a\npassword-file: /etc/koi/pass\n'],
] as const)
  for (const [change, text, message] of [
    ['no delay', '', /data on b loses its delay of 2 h/],
    ['a plain read replica', 'read-replicas: b\ndelay: 2h\n', /data on b loses its delay of 2 h/],
    ['a shorter delay', 'delayed-replicas: [b]\ndelay: 5m\n', /of 5 m instead of 2 h/],
    ['the default delay', 'delayed-replicas: b\n', /of 1 h instead of 2 h/],
  ] as const)
    test(`a delayed replica of ${title} becomes one with ${change} only if it is named`, async (t) => {
      const world = describedCluster();
      install(world, 'data', `${database}delayed-replicas: [b]\ndelay: 2h\n`);
      const files = { ...withService('data', database + text), 'services/data/start': version(1) };
      const checkout = new Checkout(t, HOSTS, files);
      await assertRefused(t, world, checkout, message, { shortenDelay: ['a'] });
      const folder = join(checkout.folder, 'services');
      await t.throwsAsync(
        copyDirectory(executorOn(world), quietSession(), folder, { yes: true, via: 'a' }),
        {
          message,
        },
      );
      const named = { shortenDelay: ['b'] };
      t.regex(await checkout.page(world, named), /loss of data: data on b .* state is lost/);
      await checkout.apply(world, named);
      t.false((await checkout.diff(world)).drift);
    });

test('a longer delay, or the same in other words, needs no consent', async (t) => {
  for (const delay of ['delay: 2h\n', 'delay: 60m\n']) {
    const world = describedCluster();
    const delayed = `${POSTGRESQL}delayed-replicas: [b]\n`;
    install(world, 'data', delayed);
    const plan = await new Checkout(t, HOSTS, withService('data', delayed + delay)).diff(world);
    t.deepEqual([plan.drift, plan.losses, plan.obstacles], [true, [], []]);
  }
  for (const agent of ['postgresql', 'mariadb', 'mysql']) {
    const file = join(import.meta.dirname, '../../../../agents', agent, 'agent.yaml');
    const { settings } = Object(contentIfValid(readFileSync(file, 'utf8')));
    t.is(readDuration(settings.delay.default), DEFAULT_DELAY);
  }
});

test('an upgrade without a directory ends with the master, and passes a check that is new', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, HOSTS)];
  const { moments } = world;
  moments.onMoment = (moment) => {
    if (moment === 'after the installation on b')
      putService(world.host('b'), SERVICES, DATABASE, DOUBTFUL);
  };
  const lines: string[] = [];
  await apply(executorOn(world), quietSession(lines), undefined, {
    via: 'a',
    yes: true,
    package: checkout.package,
  });
  t.deepEqual(
    moments.trace.flatMap((one) => /^the installation on (.)/.exec(one)?.[1] ?? []),
    ['b', 'c', 'a'],
  );
  t.regex(lines.at(-1) ?? '', /koi is not READY:\n {2}db on b is in doubt$/);
});

test('an upgrade stops if a daemon does not come back, and does not begin while one is away', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, HOSTS)];
  world.moments.onMoment = (moment) => {
    if (moment === 'after the installation on b') world.host('b').stop('elector');
  };
  const upgrade = () =>
    apply(executorOn(world), quietSession(), undefined, {
      via: 'a',
      yes: true,
      package: checkout.package,
    });
  await t.throwsAsync(upgrade, {
    message: /stopped after the change on b, because koi-elector on b is not responding/,
  });
  await t.throwsAsync(upgrade, {
    message: /^koi-elector on b is not responding\nso nothing was changed/,
  });
  t.false(world.host('c').disk.has(INSTALLED));
});

test('with two voters, nothing restarts an elector', async (t) => {
  const [world, checkout] = [
    describedCluster({ voters: 'ab', runners: 'ab' }),
    new Checkout(t, 'cluster: koi\nhosts: [a, b]\n'),
  ];
  await assertRefused(t, world, checkout, /an upgrade restarts koi-elector/, {
    package: checkout.package,
  });
});

test('apply refuses in maintenance, while another runs, and while a host is off', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, `${HOSTS}http: off\n`)];
  world.host('b').isLocked = true;
  await assertRefused(t, world, checkout, /another `koi-setup apply` is working on b/);
  t.false(world.host('a').isLocked);
  world.host('b').isLocked = false;
  turnMaintenance(world, true);
  await assertRefused(t, world, checkout, /maintenance is on/);
  lose(world, 'c');
  await assertRefused(t, world, checkout, /cannot log in to c/);
});

test('a plan that has become outdated during the question is not carried out', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, `${HOSTS}http: off\n`)];
  const quiet = quietSession();
  const ask = async () => {
    append(world, 'b', 'preempt: yes\n');
    return 'apply';
  };
  const session = { ...quiet, terminal: { ...quiet.terminal, ask } };
  await t.throwsAsync(apply(executorOn(world), session, checkout.folder, {}), {
    message: /the cluster has changed/,
  });
  t.deepEqual(world.moments.trace, []);
});

test('no second CA is created while a host of the cluster is left, or may be left', async (t) => {
  const [world, checkout] = [describedCluster(), new Checkout(t, `${HOSTS}http: off\n`)];
  const quiet = quietSession();
  const session = {
    ...quiet,
    terminal: { ...quiet.terminal, env: { HOME: checkout.place.folder } },
  };
  await checkout.apply(world, {}, session);
  for (const name of 'ac') world.host(name).replaceMachine();
  settle(world);
  await assertRefused(t, world, checkout, /nobody leads/, { package: checkout.package });
  checkout.write({ 'cluster.yaml': 'cluster: koi\nhosts: [a, c]\n' });
  await t.throwsAsync(checkout.apply(world, { package: checkout.package }, session), {
    message: /remembers a cluster named koi on b, and would create a second one/,
  });
});

test('an export matches its cluster, and has no secret', async (t) => {
  const world = describedCluster({ voters: 'abc', runners: 'abd' });
  const checkout = new Checkout(t, 'outdated');
  for (const { name } of world.hosts)
    append(world, name, 'notify: { people: "https://example.org/token" }\n');
  append(world, 'b', 'runner: { priority: 2 }\n');
  install(world, 'web', 'status: { master: "http://ann:letmein@localhost/" }\n', 'abd');
  const exporting = (yes: boolean) =>
    exportCluster(executorOn(world), quietSession(), checkout.folder, { via: 'a', yes });
  await t.throwsAsync(exporting(false), { message: /needs --yes/ });
  await exporting(true);
  t.is(
    readFileSync(join(checkout.folder, 'cluster.yaml'), 'utf8').replace(/^#.*\n/, ''),
    `cluster: koi
hosts:
  a: a
  b:
    address: b
    runner:
      priority: 2
  d:
    address: d
    vote: no
witnesses:
  c: c
timing: default
watchdog: off
notify:
  people: withheld
`,
  );
  t.notRegex(JSON.stringify(checkout.place.read('shop')), /token|letmein/);
  t.like(await checkout.diff(world), { changes: [], obstacles: [] });
  checkout.write({
    'cluster.yaml':
      'cluster: koi\nhosts: { a: , b: , d: { vote: no } }\nwitnesses: [c]\nnotify: { people: withheld, after: 1m }\n',
  });
  t.notRegex(await checkout.page(world), /token/);
  await checkout.apply(world);
  t.like(world.host('c').config?.notify, {
    people: { url: 'https://example.org/token' },
    after: 60_000,
  });
});

test('settings that the file leaves out return to their defaults, unless it keeps them', async (t) => {
  const [world, checkout] = [
    describedCluster(),
    new Checkout(t, `${HOSTS}keepOtherSettings: yes\n`),
  ];
  append(world, 'b', 'notify: /bin/true\nhttp: off\n');
  t.like(await checkout.diff(world), { code: 0 });
  checkout.write({ 'cluster.yaml': HOSTS });
  t.like(await checkout.diff(world), { changes: [{ title: 'changes http on b' }] });
});

test('without a package, a bare host is refused', (t) =>
  assertRefused(
    t,
    clusterOf({ voters: '', runners: '', blank: 'abc' }),
    new Checkout(t, HOSTS),
    /koi is not installed on a/,
  ));
