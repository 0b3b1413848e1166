// Interrupts `koi-setup set-times` at every moment, and tests what it refuses.
import assert from 'node:assert/strict';
import { create } from '@bufbuild/protobuf';
import {
  type Cluster,
  GroupSchema,
  RestartSchema,
  RestartStep,
} from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerSchema, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { Failure } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test from 'ava';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import { prepare } from '../../../../services/setup/src/commands/set-times.ts';
import { showStatus } from '../../../../services/setup/src/commands/show-status.ts';
import { commandOn } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import { requireMembers, requireTimes, servicesUntouched } from './host-invariants.ts';
import { KILL, quietSession } from './interruptions.ts';
import { confirmDown, turnMaintenance } from './memory-admin.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { PROGRAM } from './memory-host.ts';
import { clusterOf, command, die, findingsOf, lose, settle, USUAL } from './story-runner.ts';

const THREE = { voters: 'abc', runners: 'abc', typedOn: 'b' };
const PATIENT = command(prepare, ['patient'], {});

function requirePatient(world: MemoryCluster, electors = 'abc', runners = 'abc'): void {
  requireMembers(world, electors, runners);
  requireTimes(world, PRESETS.patient);
}

function append(world: MemoryCluster, name: string, line: string): void {
  const { disk } = world.host(name);
  disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}${line}\n`);
}

/** Runs the command, and lets something happen at one of its moments. Returns its failure, with the hints. */
async function failureAfter(world: MemoryCluster, moment: string, strike: () => void) {
  world.moments.onMoment = (now) => now === `after ${moment}` && strike();
  const error = await PATIENT(world, quietSession()).catch((caught: unknown) => caught);
  world.moments.onMoment = () => {};
  assert(error instanceof Failure, 'the command has not failed');
  return [error.message, ...error.hints].join('\n');
}

test('set-times: two hosts and a witness, from a machine outside the cluster', async (t) => {
  const findings = await findingsOf({
    voters: 'abc',
    runners: 'ab',
    type: command(prepare, ['patient'], { via: 'b' }),
    always: [...USUAL, servicesUntouched],
    atEnd: (world) => requirePatient(world, 'abc', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('set-times: two electors, which have no leader halfway, and a host without a vote', async (t) => {
  const findings = await findingsOf({
    voters: 'ab',
    runners: 'abc',
    typedOn: 'a',
    type: PATIENT,
    faults: [KILL],
    always: [...USUAL, servicesUntouched],
    atEnd: (world) => requirePatient(world, 'ab'),
  });
  t.deepEqual(findings, []);
});

test('set-times: the old preset takes an interrupted change back', async (t) => {
  const back = command(prepare, ['default'], {});
  const findings = await findingsOf({
    ...THREE,
    async type(world, session) {
      await PATIENT(world, session);
      await back(world, session);
    },
    retype: back,
    faults: [KILL],
    always: [...USUAL, servicesUntouched],
    atEnd(world) {
      requireMembers(world, 'abc', 'abc');
      requireTimes(world, PRESETS.default);
    },
  });
  t.deepEqual(findings, []);
});

test("set-times: the administrator's maintenance stays on", async (t) => {
  const findings = await findingsOf({
    ...THREE,
    before: (world) => turnMaintenance(world, true),
    type: PATIENT,
    faults: [KILL],
    always: [({ charter }) => assert(charter.maintenance, 'maintenance is off')],
    atEnd: (world) => requireTimes(world, PRESETS.patient),
  });
  t.deepEqual(findings, []);
});

test('set-times: a host that is down is named, and gets the times when the command is typed there', async (t) => {
  const world = clusterOf(THREE);
  lose(world, 'c');
  const lines: string[] = [];
  await PATIENT(world, quietSession(lines));
  t.deepEqual(lines.slice(0, 2), [
    'before, on a, b: default, with a failover time of 2.7 s',
    'after: patient, with a failover time of 11.3 s',
  ]);
  t.regex(lines.at(-2) ?? '', /^warning: c was skipped.*run `koi-setup set-times patient` again/);
  world.lost.clear();
  world.typedOn = world.host('c');
  world.typedOn.boot(world.now);
  settle(world);
  await PATIENT(world, quietSession());
  settle(world);
  requirePatient(world);
});

test('set-times: after the death of the master it ends maintenance, and names the way to a new one', async (t) => {
  const world = clusterOf(THREE);
  const first = await failureAfter(world, 'writing the times on b', () => die(world, 'a'));
  t.regex(first, /maintenance may still be on.* until `koi-setup set-times patient` has finished/);
  settle(world);
  await t.throwsAsync(PATIENT(world, quietSession()), { message: /`koi-admin confirm-down a`/ });
  t.false(world.charter.maintenance);
  confirmDown(world, 'a');
  settle(world);
  t.is(world.master?.name, 'b');

  // The note on a is from the first command, and must not end this maintenance.
  turnMaintenance(world, true);
  world.lost.clear();
  world.host('a').boot(world.now);
  settle(world);
  await PATIENT(world, quietSession());
  t.true(world.charter.maintenance);
  requireTimes(world, PRESETS.patient);
});

test('set-times: after an interruption, status and other changes name the command', async (t) => {
  const world = clusterOf(THREE);
  const c = world.host('c');
  await failureAfter(world, 'writing the times on b', () => Object.assign(c, { hasSsh: false }));
  await t.throwsAsync(PATIENT(world, quietSession()), { message: /^cannot log in to c/ });
  await t.throwsAsync(command(removeHost, ['c'], {})(world, quietSession()), {
    message: 'an earlier command has not finished: koi-setup set-times patient',
  });
  const errors: string[] = [];
  const session = quietSession();
  const err = (text: string) => void errors.push(text);
  await showStatus(executorOn(world), { ...session, terminal: { ...session.terminal, err } }, {});
  t.regex(errors.join(), /maintenance on: run `koi-setup set-times patient` again/);
});

test('set-times: a dry run changes nothing, and warns of times that do not fit', async (t) => {
  const world = clusterOf(THREE);
  append(world, 'c', 'timing: { takeoverLimit: 8s }');
  const lines: string[] = [];
  await command(prepare, ['default', 'masterLease=10s'], { dryRun: true })(
    world,
    quietSession(lines),
  );
  t.regex(
    lines.join('\n'),
    /koi-setup write-times default[\s\S]*replacing their leader.*\n.*takeoverLimit on c is below/,
  );
  t.deepEqual(world.moments.trace, []);
});

interface Refusal {
  readonly says: RegExp;
  readonly args?: readonly string[];
  readonly before?: (world: MemoryCluster) => void;
  /** What hosts in memory cannot have. */
  readonly view?: Partial<Cluster>;
}

function typeWith(world: MemoryCluster, view: Partial<Cluster>, args: readonly string[]) {
  const executor = executorOn(world);
  const cluster: typeof executor.cluster = async (host) => {
    const found = await executor.cluster(host);
    return found && { ...found, ...view };
  };
  return commandOn({ ...executor, cluster }, prepare)(quietSession(), args, { timeout: 2_000 });
}

const REFUSALS: readonly Refusal[] = [
  { says: /^slow is not a preset/, args: ['slow'] },
  { says: /^status=1s: must be KEY=VALUE/, args: ['fast', 'status=1s'] },
  { says: /^drift=3,5%: must be a value like 3%/, args: ['fast', 'drift=3,5%'] },
  { says: /^drift is given twice/, args: ['fast', 'drift=3%', 'drift=4%'] },
  { says: /^timing.masterLease: is 2 s but must be at least/, args: ['patient', 'masterLease=2s'] },
  {
    says: /^timing.demoteGrace is 5s on c, and the preset would lower it/,
    before: (world) => append(world, 'c', 'timing: { demoteGrace: 5s }'),
  },
  {
    says: /^koi on c is older than 0\.3\.0/,
    before: (world) => world.host('c').disk.store(PROGRAM, '0.2.0'),
  },
  {
    says: /^the elector list on c differs/,
    before(world) {
      const { disk } = world.host('c');
      disk.store(CONFIG_FILE, disk.read(CONFIG_FILE).replace('priority: 3', 'priority: 9'));
    },
  },
  { says: /^nobody leads/, before: (world) => lose(world, 'ac') },
  {
    says: /^a rolling restart is in progress/,
    view: { restart: create(RestartSchema, { step: RestartStep.STOP }) },
  },
  {
    says: /^a switchover to c is in progress/,
    view: { groups: [create(GroupSchema, { name: 'web', master: 'b', target: 'c' })] },
  },
  { says: /^the master a is not responding/, before: (world) => world.host('a').stop('runner') },
];

for (const { says, args = ['patient'], before, view = {} } of REFUSALS) {
  test(`set-times refuses: ${says.source}`, async (t) => {
    const world = clusterOf(THREE);
    before?.(world);
    await t.throwsAsync(typeWith(world, view, args), { message: says });
    t.deepEqual(world.moments.trace, []);
  });
}

test("set-times: no file changes before a group's master has confirmed maintenance", async (t) => {
  const world = clusterOf(THREE);
  const runners = [create(RunnerSchema, { name: 'c', state: RunnerState.MASTER })];
  const groups = [create(GroupSchema, { name: 'web', master: 'c', runners })];
  await t.throwsAsync(typeWith(world, { groups }, ['patient']), {
    message: /c has not confirmed maintenance/,
  });
  requireTimes(world, PRESETS.default);
});

test('set-times: the keys that a file loses are named before any step', async (t) => {
  const executor = executorOn(clusterOf(THREE));
  const act: typeof executor.act = async (action) => ({
    ...(await executor.act(action)),
    out: 'Welcome!\nremoves timing.heartbeat: 1s\nremoves timing.masterLease: 9s\n',
  });
  const steps = await prepare({ ...executor, act }, quietSession(), ['patient'], {});
  t.regex(
    steps[2]?.title ?? '',
    /^note: these settings are removed from koi\.yaml on a, because .*: timing.heartbeat: 1s, timing.masterLease: 9s$/,
  );
});
