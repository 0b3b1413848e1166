// One `add-service` for several systemd units, and what it says about the rest of their application.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import type { HostSketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const DATABASE = { '50-db': 'agent: mariadb' };
const RUNS = { isActive: true, isEnabled: true };
const WIKI =
  'systemd-unit status.fall=2 unit=php8.4-fpm unit=apache2 status.master=http://localhost/?a=b ' +
  'status.standby=[apachectl,-t] unit=jobs status.fall=5';

async function add(line: string, a: HostSketch = {}, b = a, options = {}) {
  const usual = { services: DATABASE, unit: RUNS };
  const result = await tryAdding(
    { hosts: { a: { ...usual, ...a }, b: { ...usual, ...b } } },
    line,
    options,
  );
  const added = result.world.host('b').services.slice(1);
  return { ...result, added, paths: added.map(({ priority, name }) => `${priority}-${name}`) };
}

test('each unit becomes a service with its own settings, and none waits for a check', async (t) => {
  const { added, paths, said } = await add(WIKI);
  t.deepEqual(paths, ['70-php8_4-fpm', '71-apache2', '71-jobs']);
  t.like(
    added.map(({ written }) => written),
    [
      { unit: 'php8.4-fpm.service', status: { fall: '2', master: undefined } },
      { status: { fall: '2', master: 'http://localhost/?a=b', standby: ['apachectl', '-t'] } },
      { status: { fall: '5', master: undefined }, failed: { failover: 'false' } },
    ],
  );
  t.regex(said, /READY: php8_4-fpm, apache2, jobs run on a, and b can take over/);
});

test('units in a list start at --priority, on the host that runs most of them', async (t) => {
  const idle = { unit: { ...RUNS, isActive: false } };
  const a = { services: {}, units: { 'two.service': idle } };
  const b = { services: {} };
  const { world, said } = await add('systemd-unit unit=[one,two]', a, b, { priority: 80 });
  t.like(world.host('b').services, [{ priority: 80 }, { priority: 81 }]);
  t.deepEqual(said.match(/makes . master|stops and.*/g), [
    'makes b master',
    'stops and disables one.service on a',
  ]);
});

test('a refusal names all wrong units, and changes nothing', async (t) => {
  const units = {
    'apache2.service': { obstacle: 'no apache2' },
    'jobs.service': { obstacle: 'no jobs' },
  };
  const { world, failure } = await add(WIKI, {}, { units });
  t.regex(failure, /on b: no apache2.*on b: no jobs/s);
  t.deepEqual(
    world.hosts.flatMap(({ taken }) => [...taken]),
    [],
  );
});

test('a command line that has no single meaning is refused', async (t) => {
  t.regex(
    (await add(WIKI, {}, {}, { name: 'wiki' })).failure,
    /--name cannot be used with several units/,
  );
  t.regex(
    (await add(`${WIKI} unit=jobs.service`)).failure,
    /two units would both become the service jobs/,
  );
  t.regex((await add(`${WIKI} status.standby=[php,`)).failure, /a command in quotes/);
});

test('the same command continues where an earlier one has ended', async (t) => {
  const { added, paths } = await add(WIKI);
  for (const count of [1, 2, 3]) {
    const texts = added
      .slice(0, count)
      .map(({ text }, index) => [paths[index], text.replace('.service', '')]);
    const again = await add(WIKI, { services: { ...DATABASE, ...Object.fromEntries(texts) } }, {});
    t.like(again, { failure: '', paths });
  }
});

test("a unit's socket is disabled everywhere, and goes with the unit", async (t) => {
  const leftovers = [{ kind: 'socket', name: 'web.socket', service: 'web.service' }] as const;
  const { said, added } = await add('systemd-unit unit=web', {
    unit: { ...RUNS, triggers: ['web.socket'], leftovers },
  });
  t.regex(said, /\ndisables web.socket on a.*stops and disables web.socket on b/s);
  t.notRegex(said, /web.socket starts/);
  t.deepEqual(added[0]?.written['triggers'], ['web.socket']);
});

test('what stays behind is named once, with its command', async (t) => {
  const directories = ['/srv/a', '/srv/a/b', '/srv/copied/b', '/srv/copied too'];
  const leftovers = [
    ...directories.map((name) => ({ kind: 'directory', name }) as const),
    { kind: 'job-unit', name: 'mail.timer', service: 'mail.service' },
    { kind: 'job-unit', name: 'spool.path', service: 'spool.service' },
    { kind: 'cron-table', name: '/etc/cron.d/wiki' },
  ] as const;
  const services = { '60-files': 'agent: files\ndirectory: [/srv/copied/]' };
  const { said } = await add(WIKI, { services, unit: { ...RUNS, leftovers } });
  t.regex(said, /add-service files directory=\/srv\/a directory='\/srv\/copied too' --name /);
  t.is(said.match(/mail.timer runs on a, b.*\n.*systemd-timer unit=mail.timer/g)?.length, 1);
  t.is(said.match(/spool.path runs on a, b.*\n.*ExecCondition=.*spool.service.d/g)?.length, 1);
  const [, script = ''] = /sed -i -E '(.*)' \/etc\/cron.d\/wiki/.exec(said) ?? [];
  const table = (guard: string) =>
    `# 1 2 3 4 5 6 7\nA=b\n*/5 * * * *\twiki ${guard}a; b\n@daily wiki ${guard}c\n`;
  t.is(
    execFileSync('sed', ['-E', script], { input: table(''), encoding: 'utf8' }),
    table('koi-admin is-master || exit 0; '),
  );
});

test('without a known directory, add-service says that it copies no files', async (t) => {
  t.regex(
    (await add(WIKI, { unit: RUNS })).said,
    /add-service files directory=DIRECTORY\n.*SQLite.*\n.*add-service drbd /,
  );
});
