// Tests what `rebuild-standby` refuses, what it warns of, and how it continues, on a cluster in memory.
import { create } from '@bufbuild/protobuf';
import {
  ClusterSchema,
  GroupSchema,
  RestartSchema,
  RestartStep,
} from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import {
  CheckResult,
  CheckSchema,
  CommitPolicy,
  Prevents,
  ProgressSchema,
  ReadReplicaState,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import type { RebuildAnswer, RebuildStep } from '@koi/lib/services/standby-rebuild';
import { describeFailure, type Failure } from '@koi/lib/terminal/command-failure';
import test from 'ava';
import type { Request } from '../../../../services/setup/src/hosts/host-request.ts';
import { type Order, orderWords } from '../../../../services/setup/src/own-host/admin-orders.ts';
import { failed, printed } from '../memory/executor-basics.ts';
import { rebuildingWith } from './typed-rebuild.ts';

/** The master a, its standby b, and the witness c. */
class World {
  databases = ['db'];
  found: Partial<RebuildAnswer> = { directory: '/data', freeBytes: 2_000 };
  isPrimaryVolatile = false;
  /** The hosts whose release lacks the command. */
  outdated: readonly string[] = [];
  /** Why the primary cannot measure its data. Empty: it can. */
  primaryError = '';
  /** Runs while the command waits at its question. */
  whileAsked: () => void = () => {};
  /** What has changed the hosts, in its order. */
  readonly effects: string[] = [];
  /** Runs before each effect. */
  before: (effect: string) => void = () => {};
  /** The group of the database. Empty: none. */
  group = '';
  master = 'a';
  epoch = 1n;
  commits: CommitPolicy = CommitPolicy.AVAILABLE;
  readReplica: ReadReplicaState = ReadReplicaState.UNSPECIFIED;
  isStopped = false;
  inSync = ['a', 'b'];
  /** The number of looks at the cluster for which a copy lasts, and for which b stays in sync after its stop. */
  copying = 0;
  leaving = 2;
  /** Whether b becomes a standby after its copy. */
  recovers = true;
  /** Whether the copy replaces the marked data. */
  replaces = true;
  change: (view: ReturnType<World['view']>) => void = () => {};
  #now = 0;

  view() {
    const isStrict = this.commits === CommitPolicy.STRICT;
    if (this.isStopped && !isStrict && this.leaving-- <= 0) this.inSync = ['a'];
    const isCopying = !this.isStopped && this.copying-- > 0;
    const isReady = !this.isStopped && !isCopying && this.recovers;
    if (isReady) this.inSync = ['a', 'b'];
    if (isCopying && this.replaces) this.found = { ...this.found, isDiscarded: this.copying > 0 };
    const primary = {
      name: 'db',
      state: ServiceState.PROMOTED,
      replication: { commits: this.commits },
    };
    const copy = { text: 'is copying', doneBytes: 1_024n, totalBytes: 2_048n };
    const standby = {
      name: 'db',
      state: this.isStopped ? ServiceState.STOPPED : ServiceState.STARTED,
      replication: { readReplica: this.readReplica },
      ...(isCopying && { progress: create(ProgressSchema, copy) }),
    };
    const running = isReady ? RunnerState.STANDBY : RunnerState.LIVE;
    const state = this.isStopped ? RunnerState.STOPPED : running;
    const part = {
      master: this.master,
      epoch: this.epoch,
      runners: [
        { name: 'a', state: RunnerState.MASTER, services: [primary] },
        { name: 'b', state, stopped: this.isStopped, services: [standby] },
      ],
      replicated: [{ service: 'db', inSync: this.inSync }],
    };
    // b is the master of the services outside the group.
    const grouped = { master: 'b', groups: [create(GroupSchema, { name: this.group, ...part })] };
    return create(ClusterSchema, { leader: 'a', ...(this.group === '' ? part : grouped) });
  }

  #effect(text: string): void {
    this.before(text);
    this.effects.push(text);
  }

  #answer({ host, body }: Request) {
    const { step } = body as RebuildStep;
    if (this.outdated.includes(host.name)) return failed('unknown command', 2);
    if (step === 'list') return printed(host.name === 'c' ? [] : this.databases);
    if (step === 'measure' && this.primaryError !== '') return failed(this.primaryError, 1);
    if (step === 'measure')
      return printed({ directory: '/data', bytes: 1_000, isVolatile: this.isPrimaryVolatile });
    if (step === 'discard') {
      this.#effect(`discard while ${this.inSync} in sync`);
      this.found = { ...this.found, isDiscarded: true };
    }
    return printed(this.found);
  }

  #obey(order: Order) {
    this.#effect(orderWords(order).slice(1).join(' '));
    if (order.kind === 'stop-services') this.isStopped = true;
    if (order.kind === 'start-services') [this.isStopped, this.copying] = [false, 3];
    return printed();
  }

  /** Returns the command's output, or its failure. */
  type(line = 'b', options: Parameters<typeof rebuildingWith>[3] = { yes: true }): Promise<string> {
    const hosts: Parameters<typeof rebuildingWith>[0] = {
      clock: {
        now: () => this.#now,
        sleep: async () => {
          this.#now += 60_000;
        },
      },
      cluster: async () => {
        const view = this.view();
        this.change(view);
        return view;
      },
      request: async (request) => this.#answer(request),
      order: async (_, order) => this.#obey(order),
    };
    const typed = { ...options, whileAsked: this.whileAsked };
    return rebuildingWith(hosts, ['a', 'b', 'c'], line.split(' '), typed).catch((error: Failure) =>
      error.hints === undefined ? error.message : describeFailure(error, 'koi-setup'),
    );
  }
}

function worldWith(changes: Partial<World>): World {
  return Object.assign(new World(), changes);
}

const STEPS = [
  'stop b --ungrouped',
  'discard while a in sync',
  'recover b --no-wait',
  'start b --ungrouped',
];

const OUTAGE = create(CheckSchema, {
  result: CheckResult.FAILED,
  prevents: Prevents.SERVING,
  text: 'its commits are waiting',
});

const withOutage: World['change'] = ({ runners }) => runners[0]?.services[0]?.checks.push(OUTAGE);

/** Returns a change that gives the primary a fault for which no standby is to blame. */
function withFault(name: string): World['change'] {
  return ({ runners }) =>
    runners[0]?.services[0]?.checks.push(OUTAGE, { ...OUTAGE, name, text: name });
}

function withState(index: number, state: RunnerState): World['change'] {
  return ({ runners }) => Object.assign(runners[index] ?? {}, { state });
}

const RESTART = create(RestartSchema, { step: RestartStep.STOP });

const REDIS = { directory: '/data', freeBytes: 2_000, keepsOldData: true };

const REFUSALS: readonly (readonly [string, Partial<World>, RegExp])[] = [
  ['a', {}, /a is the master/],
  ['c', {}, /c has no database: it is a witness/],
  ['d', {}, /no host named d/],
  ['b shop', {}, /no database named shop.*: db/s],
  ['b', { databases: ['db', 'cache'] }, /several databases.*db, cache/s],
  ['b', { outdated: ['b'] }, /b has an earlier release of koi/],
  ['b', { master: '' }, /no master, so b may have the only copy/],
  ['b', { master: '', isStopped: true }, /to let it take over, run `koi-admin start b`/],
  ['b', { master: '' }, /begun to rebuild b.*lost during a rebuild.*troubleshooting/s],
  ['b', { change: withState(0, RunnerState.DISCONNECTED) }, /not running as the primary on a/],
  ['b', { change: withState(1, RunnerState.DISCONNECTED) }, /koi-runner on b is not responding/],
  ['b', { change: withOutage }, /db on a is not serving: its commits are waiting/],
  ['b', { commits: CommitPolicy.STRICT, change: withFault('answers') }, /not serving: answers/],
  ['b', { commits: CommitPolicy.STRICT, change: withFault('disk-takes-writes') }, /serving: disk/],
  ['b', { change: (view) => Object.assign(view, { maintenance: true }) }, /maintenance is on/],
  ['b', { change: (view) => Object.assign(view, { target: 'b' }) }, /switchover is in progress/],
  ['b', { change: (view) => Object.assign(view, { restart: RESTART }) }, /rolling restart is in/],
  ['b', { isPrimaryVolatile: true }, /a has no complete append-only file.*"appendonly" to "yes"/s],
  ['b', { isPrimaryVolatile: true, found: { ...REDIS, isDiscarded: true } }, /that only b has/],
  ['b', { found: REDIS, outdated: ['a'] }, /whether a has an append-only file.*earlier release/s],
  ['b', { found: REDIS, primaryError: 'wrong password' }, /cannot see.*on a: wrong password/s],
  ['b', { readReplica: ReadReplicaState.PAUSED }, /replay is paused on b/],
  [
    'b',
    { found: { directory: '/data', freeBytes: 900 } },
    /the copy needs about .* free in \/data/,
  ],
];

for (const [line, changes, refusal] of REFUSALS)
  test(`it refuses, and changes nothing: ${refusal.source}`, async (t) => {
    const world = worldWith(changes);
    t.regex(await world.type(line), refusal);
    t.deepEqual(world.effects, []);
  });

test('it discards the data only when no commit relies on them, and shows the copy', async (t) => {
  const world = new World();
  t.regex(
    await world.type(),
    /no failover is possible.*db on b is copying: 1.* of 2.*replicating again/s,
  );
  t.deepEqual(world.effects, STEPS);
});

test("it changes nothing in a dry run, or unless the host's name is typed", async (t) => {
  const world = new World();
  t.regex(await world.type('b', { dryRun: true }), /koi-admin stop b.*rebuild-standby-step/s);
  t.regex(await world.type('b', {}), /needs --yes/);
  t.regex(await world.type('b', { answer: 'yes' }), /not confirmed/);
  t.deepEqual(world.effects, []);
  t.regex(await world.type('b', { answer: 'b' }), /with a copy from a.*Type b to confirm/s);
  t.deepEqual(world.effects, STEPS);
});

const FOUND = new World().found;

const WARNINGS: readonly (readonly [Partial<World>, RegExp])[] = [
  [{ commits: CommitPolicy.STRICT, change: withOutage }, /ALL COMMITS WILL WAIT/],
  [{ found: { ...FOUND, isDelayed: true } }, /b is a delayed replica/],
  [{ found: { ...FOUND, hasOwnWrites: true } }, /changes that only b has WILL BE LOST/],
  [{ isStopped: true }, /b is stopped, and will be started/],
  [{ outdated: ['a'] }, /cannot measure the data on a/],
  [{ primaryError: 'permission denied' }, /cannot measure.*on a: permission denied/],
];

for (const [changes, warning] of WARNINGS)
  test(`it warns before it asks: ${warning.source}`, async (t) => {
    const said = await worldWith(changes).type('b', { answer: 'b' });
    t.regex(said, new RegExp(`${warning.source}.*Type b to confirm.*replicating again`, 's'));
  });

test('a primary needs no log if another standby is in sync, or this one has nothing to lose', async (t) => {
  const empty = { isStopped: true, found: { ...REDIS, isDiscarded: true } };
  const change: World['change'] = ({ replicated }) => replicated[0]?.inSync.push('c');
  for (const changes of [{ change }, empty])
    t.regex(await worldWith({ isPrimaryVolatile: true, ...changes }).type(), /replicating again/);
});

test('it changes nothing if the primary loses its log during the question', async (t) => {
  const world = worldWith({ found: REDIS });
  world.whileAsked = () => Object.assign(world, { isPrimaryVolatile: true });
  t.regex(await world.type('b', { answer: 'b' }), /a has no complete append-only file/);
  t.deepEqual(world.effects, []);
});

for (const [when, moment, effects] of [
  ['during the question', 'whileAsked', []],
  ['during the stop', 'before', ['stop b --ungrouped', 'start b --ungrouped']],
] as const)
  test(`the standby keeps its data if the other one drops out ${when}`, async (t) => {
    const world = worldWith({ change: ({ replicated }) => replicated[0]?.inSync.push('c') });
    world[moment] = () => {
      Object.assign(world, { change() {}, inSync: ['a', 'b'] });
    };
    const said = await world.type('b', { answer: 'b' });
    t.regex(said, /no other standby is in sync any more.*has not changed the data on b/s);
    t.deepEqual(world.effects, [...effects]);
  });

test('it stops only the group of the database', async (t) => {
  const world = worldWith({ group: 'shop', databases: ['cache', 'db'] });
  t.regex(await world.type('b db'), /replicating again/);
  t.is(world.effects[0], 'stop b --group shop');
  t.is(world.effects.at(-1), 'start b --group shop');
});

test('a standby that has become master during the question is not stopped', async (t) => {
  const world = new World();
  world.change = () => Object.assign(world, { master: 'b', epoch: 2n });
  t.regex(await world.type(), /b is the master.*has not changed the data/s);
  t.deepEqual(world.effects, []);
});

for (const failover of [{ master: '' }, { epoch: 2n }])
  test(`if the ${Object.keys(failover)} changes after the stop, the standby returns with its data`, async (t) => {
    const world = worldWith({ before: () => Object.assign(world, failover) });
    t.regex(await world.type(), /has not changed the data on b.*b was started again/s);
    t.deepEqual(world.effects, ['stop b --ungrouped', 'start b --ungrouped']);
  });

for (const step of STEPS)
  test(`the same command finishes after an interruption before: ${step}`, async (t) => {
    const world = worldWith({
      before(effect) {
        if (effect === step) throw new Error('interrupted');
      },
    });
    t.is(await world.type(), 'interrupted');
    world.before = () => {};
    t.regex(await world.type(), /replicating again/);
    t.deepEqual(world.effects.slice(-4), STEPS);
  });

test('a copy that is under way is not restarted, however long it takes', async (t) => {
  const world = worldWith({ copying: 100, found: { ...FOUND, isDiscarded: true } });
  t.regex(await world.type('b', {}), /already being rebuilt.*replicating again/s);
  t.deepEqual(world.effects, []);
});

test('it gives up on a standby that makes no progress', async (t) => {
  t.regex(
    await worldWith({ recovers: false }).type(),
    /no progress for 10 minutes.*koi-admin why b/s,
  );
});

test('it names the way back if the primary is lost during the copy', async (t) => {
  const world = new World();
  world.before = (effect) =>
    Object.assign(world, effect.startsWith('start') && { master: '', recovers: false });
  t.regex(await world.type(), /there is no master.*lost during a rebuild.*troubleshooting/s);
});

test('it warns if the primary has restarted during the copy, and the old files may have more', async (t) => {
  const found = { ...FOUND, keepsOldData: true, saved: ['/data/old'] };
  t.notRegex(await worldWith({ found }).type(), /may have lost data/);
  const world = worldWith({ found });
  world.before = (effect) => Object.assign(world, effect.startsWith('start') && { epoch: 2n });
  t.regex(await world.type(), /may have lost data.*\/data\/old has data/s);
});

test('it reports no success while the old data are still there', async (t) => {
  t.regex(await worldWith({ replaces: false }).type(), /has not replaced the data on b yet/);
});
