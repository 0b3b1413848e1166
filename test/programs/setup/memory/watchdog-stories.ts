// Interrupts `koi-setup watchdog` at every moment, tests what it refuses, and what the key means for other commands.
import assert from 'node:assert/strict';
import { create } from '@bufbuild/protobuf';
import { durationFromMs } from '@bufbuild/protobuf/wkt';
import { SlowTakedownSchema } from '@koi/gen/koi/cluster/v1/runner_pb';
import { Failure } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as setTimes } from '../../../../services/setup/src/commands/set-times.ts';
import { prepare } from '../../../../services/setup/src/commands/set-watchdog.ts';
import { commandOn } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import { servicesUntouched } from './host-invariants.ts';
import { KILL, quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { PROGRAM, SOFTDOG_PROBE } from './memory-host.ts';
import {
  type Command,
  clusterOf,
  command,
  findingsOf,
  lose,
  settle,
  USUAL,
} from './story-runner.ts';

const PAIR = { voters: 'abc', runners: 'ab', typedOn: 'b' };
const ON = command(prepare, [], { yes: true });
const DEVICE = '/dev/watchdog0';

function giveHardware(world: MemoryCluster, name: string, shortest = 1_000): void {
  world.host(name).watchdogs = {
    [DEVICE]: { identity: 'i6300ESB timer', shortest },
    softdog: SOFTDOG_PROBE,
  };
}

/** The watchdog in each host's koi.yaml, or a hyphen. Throws if a runner has started with another one. */
function watchdogsOf({ hosts }: MemoryCluster): string {
  const devices = hosts.map(({ name, config, running }) => {
    const device = config?.runner.watchdog;
    const started = running.get('runner')?.config ?? config;
    assert.equal(started?.runner.watchdog, device, `the runner of ${name} has another watchdog`);
    return device ?? '-';
  });
  return devices.join(' ');
}

/** Types a command, and returns what it prints, with its failure and the hints. */
async function outputOf(world: MemoryCluster, type: Command): Promise<string> {
  const lines: string[] = [];
  await type(world, quietSession(lines)).catch((error) => {
    if (!(error instanceof Failure)) throw error;
    lines.push(`error: ${error.message}`, ...error.hints);
  });
  settle(world);
  return lines.join('\n');
}

test('watchdog: hardware on one host, softdog on the other, and nothing on the witness', async (t) => {
  const findings = await findingsOf({
    ...PAIR,
    before: (world) => giveHardware(world, 'a'),
    type: ON,
    always: [...USUAL, servicesUntouched],
    atEnd: (world) => assert.equal(watchdogsOf(world), `${DEVICE} softdog -`),
  });
  t.deepEqual(findings, []);
});

test('watchdog: --off takes a complete or an interrupted change back', async (t) => {
  const off = command(prepare, [], { off: true });
  const findings = await findingsOf({
    ...PAIR,
    async type(world, session) {
      await ON(world, session);
      await off(world, session);
    },
    retype: off,
    faults: [KILL],
    always: [...USUAL, servicesUntouched],
    atEnd: (world) => assert.equal(watchdogsOf(world), '- - -'),
  });
  t.deepEqual(findings, []);
});

test('watchdog: it says which device and why, takes the master last, and restarts nothing twice', async (t) => {
  const world = clusterOf(PAIR);
  giveHardware(world, 'a');
  t.deepEqual(
    (await outputOf(world, ON)).split('\n').filter((text) => !text.startsWith(' ')),
    [
      'b will use softdog, because it has no device that is known to fire on time',
      `a will use ${DEVICE} (i6300ESB timer), which is free and supports a timeout of 1 s`,
      'sets runner.watchdog to softdog on b',
      'restarts koi-runner on b, while its services keep running',
      'waits until b reports that its watchdog is armed or idle',
      `sets runner.watchdog to ${DEVICE} on a`,
      'restarts koi-runner on a, while its services keep running',
      'waits until a reports that its watchdog is armed or idle',
    ],
  );
  t.notRegex(await outputOf(world, command(prepare, [], {})), /restarts|sets|error/);
  t.notRegex(
    await outputOf(world, command(prepare, [], { device: 'softdog', yes: true })),
    /on b|error/,
  );
  t.is(watchdogsOf(world), 'softdog softdog -');
});

test('watchdog: a device is stored by its identity, also one that was set up by its number', async (t) => {
  const lastingName = 'identity:i6300ESB timer';
  const found = { identity: 'i6300ESB timer', shortest: 1_000 };
  const world = clusterOf(PAIR);
  const upgrade = (name: string) => {
    world.host(name).watchdogs = { [DEVICE]: { ...found, lastingName }, [lastingName]: found };
  };
  giveHardware(world, 'a');
  upgrade('b');
  t.regex(await outputOf(world, ON), /^b will use identity:i6300ESB timer, which is free/m);
  t.is(watchdogsOf(world), `${DEVICE} ${lastingName} -`);
  upgrade('a');
  t.regex(
    await outputOf(world, ON),
    /^a keeps \/dev\/watchdog0, .* now refers to it as identity:/m,
  );
  t.is(watchdogsOf(world), `${lastingName} ${lastingName} -`);
});

test('watchdog: it warns of a slow service before it asks, with times that are enough', async (t) => {
  const slowTakedown = create(SlowTakedownSchema, {
    service: 'disk',
    demotion: durationFromMs(1_500),
    neededGrace: durationFromMs(3_000),
  });
  const output = await outputOf(clusterOf(PAIR), async (world, session) => {
    const executor = executorOn(world);
    const cluster: typeof executor.cluster = async (host) => {
      const view = await executor.cluster(host);
      return view && { ...view, runners: view.runners.map((one) => ({ ...one, slowTakedown })) };
    };
    await commandOn({ ...executor, cluster }, prepare)(session, [], {});
  });
  t.regex(
    output,
    /needs --yes\n.*would reset a, .* disk, .*koi-setup set-times \w+ demoteGrace=3s/s,
  );
});

test('watchdog: each refusal comes before any change, and has its remedy', async (t) => {
  const named = command(prepare, [], { device: DEVICE, yes: true });
  const cases: readonly (readonly [(world: MemoryCluster) => unknown, Command, RegExp])[] = [
    [() => {}, command(prepare, [], {}), /needs --yes\n.*softdog.*will be reset$/s],
    [() => {}, command(prepare, [], { device: 'off' }), /must be softdog, or a path/],
    [() => {}, command(prepare, [], { dryRun: true }), /koi-setup write-watchdog softdog/],
    [
      (world) => world.host('c').disk.store(PROGRAM, '0.1.0'),
      ON,
      /^error: koi on c is older .*\n.*upgrade to 0\.3\.0 first.*\n.*stop koi on all hosts/,
    ],
    [
      (world) => Object.assign(world.host('a'), { watchdogs: {} }),
      ON,
      /^error: a has no usable watchdog \(softdog: it is missing\)\n.*fence hook/,
    ],
    [
      (world) => giveHardware(world, 'a', 3_000),
      named,
      /b has no .*\na has no .* 3 s.*\n.*set-times default demoteGrace=3s/,
    ],
    [
      (world) => outputOf(world, command(setTimes, ['fast'], {})),
      ON,
      /at least 1 s, not 250 ms\n.*set-times fast demoteGrace=1s/,
    ],
  ];
  for (const [before, type, message] of cases) {
    const world = clusterOf(PAIR);
    await before(world);
    t.regex(await outputOf(world, type), message);
    t.is(watchdogsOf(world), '- - -');
  }
});

test('watchdog: a host whose watchdog fails ends the command, with the cause', async (t) => {
  const world = clusterOf(PAIR);
  world.host('b').watchdogFault = 'perl is missing';
  t.regex(await outputOf(world, ON), /error: .*the watchdog on b has failed: perl is missing/);
  t.is(watchdogsOf(world), '- softdog -');
});

test('watchdog: a host that is down, or whose runner is stopped, is named', async (t) => {
  const world = clusterOf({ voters: 'abc', runners: 'abcd', typedOn: 'b' });
  world.host('c').stop('runner');
  lose(world, 'd');
  t.regex(
    await outputOf(world, ON),
    /warning: koi-runner is not running on c.*\nwarning: d was skipped/,
  );
  t.is(watchdogsOf(world), 'softdog softdog softdog -');
  t.false(world.host('c').running.has('runner'));
});

test('set-times refuses times that are too short for a watchdog, reported or not', async (t) => {
  const world = clusterOf(PAIR);
  const set = (...words: readonly string[]) => outputOf(world, command(setTimes, words, {}));
  giveHardware(world, 'b', 3_000);
  await set('default', 'demoteGrace=4s');
  await outputOf(world, ON);
  t.regex(await set('fast', 'demoteGrace=900ms'), /^error: the watchdog softdog on a needs .* 1 s/);
  const refusal =
    /^error: the watchdog \/dev\/watchdog0 on b needs .* 3 s, not 2 s\n.*demoteGrace=3s/;
  t.regex(await set('default', 'demoteGrace=2s'), refusal);
  world.host('b').stop('runner');
  t.regex(await set('default', 'demoteGrace=2s'), refusal);
  t.is(world.host('a').config?.timing.demoteGrace, 4_000);
  t.notRegex(await set('default', 'demoteGrace=3s'), /error/);
});

test('add-host: a new host gets a watchdog that works there, and a witness none', async (t) => {
  for (const [voteOnly, expected] of [
    [false, 'softdog'],
    [true, '-'],
  ] as const) {
    const findings = await findingsOf({
      ...PAIR,
      blank: 'd',
      before(world) {
        giveHardware(world, 'a');
        const { disk, running } = world.host('a');
        disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}runner: { watchdog: ${DEVICE} }\n`);
        running.delete('runner');
        world.host('a').start('runner', world.now);
        settle(world);
      },
      type: command(addHost, ['d'], { package: 'koi.deb', voteOnly }),
      faults: [KILL],
      atEnd: (world) => assert.equal(watchdogsOf(world), `${DEVICE} - - ${expected}`),
    });
    t.deepEqual(findings, []);
  }
});
