// Interrupts `koi-setup init` at every moment.
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { init } from '../../../../services/setup/src/commands/init.ts';
import { commandOn } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import type { ShellResult } from '../../../../services/setup/src/hosts/shell-host.ts';
import type { PortTrial } from '../../../../services/setup/src/own-host/port-trial.ts';
import { failed, printed } from './executor-basics.ts';
import { authorityKept, oneMajority, requireMembers, requireTimes } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { PROGRAM, SERVICES } from './memory-host.ts';
import { DATABASE, PASSWORD, putService } from './service-files.ts';
import { clusterOf, findingsOf } from './story-runner.ts';

test('init: two new hosts and a witness, with a preset', async (t) => {
  const findings = await findingsOf({
    voters: '',
    runners: '',
    blank: 'abc',
    before({ hosts }) {
      for (const host of hosts) {
        putService(host, SERVICES, DATABASE, 'old');
        host.disk.store(PASSWORD, 'secret');
      }
    },
    type: (world, session) =>
      init(executorOn(world), session, ['a', 'b'], {
        package: 'koi.deb',
        witness: ['c'],
        times: 'virtual',
      }),
    always: [oneMajority],
    atEnd(world) {
      requireMembers(world, 'abc', 'ab');
      authorityKept(world);
      requireTimes(world, PRESETS.virtual);
    },
  });
  t.deepEqual(findings, []);
});

function blankHosts(virtual: string): MemoryCluster {
  const world = clusterOf({ voters: '', runners: '', blank: 'abc' });
  for (const name of virtual) world.host(name).isVirtual = true;
  return world;
}

/** Returns the questions and the output. `answer`: undefined if there is no terminal. */
async function typeInit(
  world: MemoryCluster,
  answer: string | undefined,
  options: Parameters<typeof init>[3] = {},
): Promise<string> {
  const lines: string[] = [];
  const quiet = quietSession(lines);
  const ask = async (question: string, usual?: string) => {
    lines.push(question);
    return (answer === '\n' ? usual : answer) ?? '';
  };
  const session = answer === undefined ? quiet : { ...quiet, terminal: { ...quiet.terminal, ask } };
  await init(executorOn(world), session, ['a', 'b', 'c'], { package: 'koi.deb', ...options });
  return lines.join('\n');
}

const CHOICE = /^b, c are virtual machines, so koi uses longer .*takes 9\.7 s instead of 2\.7 s/m;

for (const [title, virtual, answer, options, preset, says] of [
  ['a person gets the longer ones', 'bc', '', {}, 'virtual', CHOICE],
  ['so does a script', 'bc', undefined, {}, 'virtual', CHOICE],
  ['--times overrides that', 'bc', '', { times: 'fast' }, 'fast', undefined],
  ['real machines keep the default', '', '', {}, 'default', undefined],
] as const) {
  test(`init, times: ${title}`, async (t) => {
    const world = blankHosts(virtual);
    const said = await typeInit(world, answer, options);
    requireTimes(world, PRESETS[preset]);
    if (says === undefined) t.notRegex(said, /virtual/);
    else t.regex(said, says);
  });
}

test('init asks for a receiver once, and changes nothing if the answer is none of the choices', async (t) => {
  const world = blankHosts('');
  await t.throwsAsync(typeInit(world, 'ops@example.org'), { message: /must be a webhook's URL/ });
  t.notRegex(await typeInit(world, 'none', { dryRun: true }), /Where should/);
  t.deepEqual(world.moments.trace, []);
  const said = await typeInit(world, 'https://chat.example/hunter2');
  t.regex(said, /Where should it send notifications.*sends a test message/s);
  t.notRegex(said, /hunter2/);
  for (const name of 'abc')
    t.is(world.host(name).disk.read('/etc/koi/webhook'), 'https://chat.example/hunter2');
  t.notRegex(await typeInit(world, 'none'), /Where should/);
});

test('init, times: a cluster that has started keeps its times', async (t) => {
  const world = blankHosts('bc');
  await typeInit(world, undefined, { times: 'default' });
  t.notRegex(await typeInit(world, ''), CHOICE);
  await t.throwsAsync(typeInit(world, undefined, { times: 'virtual' }), {
    message:
      '--times cannot be applied: the cluster is already running, and a does not use the preset virtual',
  });
  requireTimes(world, PRESETS.default);
});

function withTrial(
  world: MemoryCluster,
  answer: (trial: PortTrial) => Promise<ShellResult>,
): Executor {
  return { ...executorOn(world), request: ({ body }) => answer(body as PortTrial) };
}

async function allClosed({ name, peers, listener }: PortTrial): Promise<ShellResult> {
  return failed(
    `${name}${listener ? ' listens and' : ''} tries ${peers.map((one) => one.name)}`,
    1,
  );
}

const initOn = (executor: Executor) =>
  init(executor, quietSession(), ['a', 'b', 'c'], { package: 'koi.deb' });

test('init, ports: a closed port ends it before any daemon starts, and it continues later', async (t) => {
  const world = blankHosts('');
  await t.throwsAsync(initOn(withTrial(world, allClosed)), {
    message: /^a listens and tries b,c\nb listens and tries a,c\nc listens and tries a,b\n/,
  });
  t.true(world.hosts.every(({ running }) => running.size === 0));
  await initOn(executorOn(world));
});

test('init and add-host refuse a new host with an old release, unless they replace it', async (t) => {
  const message = /^koi on c is older than 0\.3\.0/;
  const [blank, running] = [blankHosts(''), clusterOf({ voters: 'ab', runners: 'ab', blank: 'c' })];
  for (const world of [blank, running]) world.host('c').disk.store(PROGRAM, '0.2.0');
  await t.throwsAsync(init(executorOn(blank), quietSession(), ['a', 'b', 'c'], {}), { message });
  await initOn(executorOn(blank));
  const add = commandOn(executorOn(running), addHost);
  await t.throwsAsync(add(quietSession(), ['c'], { via: 'a' }), { message });
  await add(quietSession(), ['c'], { via: 'a', package: 'koi.deb' });
});

test('init, ports: a slow login does not pass for a firewall', async (t) => {
  const world = blankHosts('');
  const slow = async ({ name, limit = 0 }: PortTrial) => {
    if (name === 'b') await world.moments.sleep(10_000 + limit);
    return limit > 10_000 ? printed() : failed('refused', 1);
  };
  await t.notThrowsAsync(initOn(withTrial(world, slow)));
});

test('add-host, ports: the others try the new host only if it will vote', async (t) => {
  for (const [vote, message] of [
    [true, /^c listens and tries a,b\na tries c\nb tries c\nthis step/],
    [false, /^c tries a,b\nthis step/],
  ] as const) {
    const world = clusterOf({ voters: 'ab', runners: 'ab', blank: 'c' });
    const run = commandOn(withTrial(world, allClosed), addHost);
    await t.throwsAsync(run(quietSession(), ['c'], { via: 'a', package: 'koi.deb', vote }), {
      message,
    });
  }
});
