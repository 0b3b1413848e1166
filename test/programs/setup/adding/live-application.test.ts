// `add-service` never moves an application that runs already. It is on a, and uses its database at localhost.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { MarkedPage } from '../../../static/man/marked-page.ts';
import { Moments, quietSession } from '../memory/interruptions.ts';
import { AddingWorld, type HostSketch, SHOP, server, withServers } from './adding-world.ts';
import { addService, tryAdding } from './memory-adding.ts';

type Command = readonly string[];

const RUNS = { unit: { isActive: true, isEnabled: true } };
const IDLE = { unit: { isActive: false, isEnabled: true } };
const DATABASE = { services: { '50-db': 'agent: mariadb' } };

const page = new MarkedPage('guides/application-and-database.md');

/** The arguments of each `add-service` in the guide. */
const GUIDE: readonly Command[] = ['data', 'units']
  .flatMap((mark) => page.lines(mark))
  .flatMap(({ line }) => /^koi-setup add-service (.*)/s.exec(line)?.[1] ?? [])
  .map((words) => execFileSync('sh', ['-c', `printf '%s\\n' ${words}`], { encoding: 'utf8' }))
  .map((output) => output.trimEnd().split('\n'));

function wikiHost(last: number, isLive: boolean): HostSketch {
  const mariadb = { key: 'mariadb', version: '11.8', port: 3306, settings: {}, isLocalOnly: true };
  return {
    ...withServers(server({ ...mariadb, ...(isLive && SHOP) })),
    // Debian starts a web server as soon as it is installed.
    ...RUNS,
    units: isLive ? {} : { 'mediawiki-jobrunner.service': IDLE },
    ports: isLive ? [80, 3306] : [80],
    interfaces: { eth0: [`192.0.2.${last}/24`] },
    directories: { missing: [], files: isLive ? 90 : 2, bytes: isLive ? 900 : 2 },
  };
}

/** Returns every selection of these commands, in every order. */
function sequencesOf(all: readonly Command[]): readonly (readonly Command[])[] {
  return all.flatMap((first) => {
    const rests = sequencesOf(all.filter((one) => one !== first));
    return [[first], ...rests.map((rest) => [first, ...rest])];
  });
}

/** Throws if a visitor of the wiki on a would get an error, apart from a restart in place. */
function requireWiki(world: AddingWorld): void {
  if (world.hosts.some(({ services }) => services.length > 0))
    assert.equal(world.masters.get(''), 'a', 'the wiki has moved');
  for (const [name, { unit }] of Object.entries(world.host('a').has.units ?? {}))
    assert.ok(unit?.isActive, `${name} was stopped on a`);
}

/** `master`: the host that was elected before there was any service. */
function wikiWorld(master: string): AddingWorld {
  const hosts = { a: wikiHost(1, true), b: wikiHost(2, false) };
  const world = new AddingWorld(new Moments(), { hosts });
  world.masters.set('', master);
  world.moments.onMoment = () => requireWiki(world);
  return world;
}

for (const [title, commands] of Object.entries({
  'the guide': GUIDE,
  'the guide without for-databases': GUIDE.map((words) =>
    words.filter((one) => !one.startsWith('for-')),
  ),
})) {
  test(`${title} keeps the wiki on a and its database private, with any steps in any order`, async (t) => {
    t.is(commands.length, 4);
    for (const master of 'ab')
      for (const sequence of sequencesOf(commands)) {
        const world = wikiWorld(master);
        for (const words of sequence) {
          await addService(world, quietSession(), words);
          const { services } = world.host('a');
          const address = services.find(({ name }) => name === 'address');
          if (address && services.every(({ name }) => ['address', 'mariadb'].includes(name)))
            t.is(address.written['for-databases'], 'false');
        }
        t.is(world.host('b').services.length, world.host('a').services.length);
      }
  });
}

test('the descriptions of these services keep the wiki on a too', async (t) => {
  const typed = wikiWorld('a');
  for (const words of GUIDE) await addService(typed, quietSession(), words);
  for (const master of 'ab') {
    const world = wikiWorld(master);
    const all = typed
      .host('a')
      .services.toSorted((one, other) => Number(one.priority) - Number(other.priority));
    for (const { name, priority, text, written } of all) {
      const described = { text, settings: written, mayCreate: false };
      await addService(world, quietSession(), [`${written['agent']}`], {
        name,
        priority,
        described,
      });
    }
    t.is(world.host('b').services.length, 6);
  }
});

test('what runs on another host than the master is refused before any change', async (t) => {
  const files = (count: number) => ({ directories: { missing: [], files: count, bytes: count } });
  const socket = { unit: { ...IDLE.unit, triggers: ['web.socket'] } };
  for (const [line, onMaster, onOther, message] of [
    [
      'systemd-unit unit=web',
      IDLE,
      RUNS,
      /web.service runs on b, but a .*disable --now web.service/s,
    ],
    ['systemd-unit unit=web', IDLE, socket, /disable --now web.socket web.service/],
    ['systemd-unit unit=web unit=php', IDLE, RUNS, /runs on b/],
    ['postgresql', {}, withServers(server(SHOP)), /the data of PostgreSQL are on b/],
    ['postgresql first-host=b', {}, {}, /has to start on b/],
    ['files directory=/srv/up', files(2), files(90), /add first-host=a/],
    ['files directory=/srv/up first-host=b', files(2), files(2), /has to start on b/],
  ] as const)
    for (const maintenance of [false, true]) {
      const hosts = { a: { ...DATABASE, ...onMaster }, b: { ...DATABASE, ...onOther } };
      const { failure, world } = await tryAdding({ hosts, maintenance }, line);
      t.regex(failure, message);
      t.regex(failure, /a is the master, with db\..*koi-admin promote b --wait/s);
      t.deepEqual(
        world.moments.trace.filter((one) => !/^(check|try-port) /.test(one)),
        [],
      );
    }
});

test('one of several units is not taken away from its only host', async (t) => {
  const a = { ...RUNS, units: { 'jobs.service': IDLE } };
  const b = { ...IDLE, units: { 'jobs.service': RUNS } };
  const { failure, world } = await tryAdding(
    { hosts: { a, b } },
    'systemd-unit unit=web unit=jobs',
  );
  t.regex(failure, /jobs.service runs on b, but not on a/);
  t.deepEqual(world.moments.trace, []);
});

test('a unit that does not work on the master keeps running on the other host', async (t) => {
  const hosts = { a: { ...RUNS, fault: 'answers 500' }, b: RUNS };
  const { failure, world } = await tryAdding({ hosts }, 'systemd-unit unit=web');
  t.regex(failure, /answers 500.*still runs on b.*koi-admin promote b --wait/s);
  t.false(world.host('b').taken.has('disable-unit'));
});

test('in maintenance, a first unit that runs on another host than the master is refused', async (t) => {
  const sketch = { hosts: { a: IDLE, b: RUNS }, maintenance: true };
  t.regex((await tryAdding(sketch, 'systemd-unit unit=web')).failure, /maintenance off/);
});

test('the first service starts on the only host that has a server or a timer', async (t) => {
  const timer = (isActive: boolean) => ({ timer: { isActive, lastRun: 0, job: 'tidy.service' } });
  for (const [line, a, b] of [
    ['postgresql', {}, withServers(server())],
    ['postgresql', withServers(server({ isRunning: false })), withServers(server())],
    ['systemd-timer unit=tidy', timer(false), timer(true)],
  ] as const)
    t.regex((await tryAdding({ hosts: { a, b } }, line)).said, /READY: \S+ runs on b/);
});

test('a new group does not spread an application that runs on both hosts', async (t) => {
  const hosts = { a: { ...DATABASE, ...RUNS }, b: { ...DATABASE, ...RUNS } };
  const { said } = await tryAdding({ hosts }, 'systemd-unit unit=web', { group: 'web' });
  t.regex(said, /READY: web runs on a/);
});
