// Tests that a copy of a service runs no script and leaves the original alone, with real cores in two groups (M17).
import { setImmediate as nextTurn } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { type Bulletin, bulletinOf } from '@koi/lib/protocol/bulletin';
import { type Disk, NO_DISK } from '@koi/lib/services/server-files';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import test from 'ava';
import { LOST_RECORD, type RunnerRecord } from '../core/facts/record.ts';
import { begun, definition, Trial } from '../core/runner-core.fixture.ts';
import { HostResources } from './host-resources.ts';

function service(name: string, unit: string, priority = 50, group = ''): FolderEntry {
  const settings = { agent: '/agents/systemd-unit', shared: [], variables: { KOI_SET_UNIT: unit } };
  const directory = `/services/${group}${priority}-${name}`;
  return { ...definition(name, priority), place: { kind: 'directory', directory, settings } };
}

const WEB = service('web', 'nginx');
const COPY = service('backup', 'nginx.service', 10);
const NOTHING = bulletinOf([], [], []);

/** One group of a host. Its scripts succeed, unless their action is `hanging`. */
class Group {
  readonly trial = new Trial();
  readonly log: string[] = [];
  entries: readonly FolderEntry[] = [];
  running: readonly string[] = [];
  hanging: readonly 'stop'[] = [];
  bulletin: Bulletin | undefined;
  #member: ReturnType<HostResources['join']>;

  constructor(host: HostResources, ...entries: readonly FolderEntry[]) {
    this.entries = entries;
    this.trial.pass(0);
    this.#member = this.#join(host);
  }

  #join(host: HostResources, found?: RunnerRecord, remembered: readonly FolderEntry[] = []) {
    const note = (text: string) => void this.log.push(text);
    return host.join(
      {
        read: async () => ({ kind: 'folder', services: this.entries }),
        wake: () => void nextTurn().then(() => this.read()),
        hasProcesses: (name) => this.running.includes(name),
        remembered: remembered.map((entry) => ({ path: pathOf(entry), digests: '' })),
        log: { info: note, warn: note },
      },
      found,
    );
  }

  get #record(): RunnerRecord | undefined {
    return this.trial.effects.findLast((one) => one.kind === 'record')?.record;
  }

  async read(): Promise<void> {
    await this.#member.read((contents) => void this.trial.feed(contents));
    if (this.bulletin !== undefined) this.trial.assign({ bulletin: this.bulletin });
    this.#member.noteBulletin(this.bulletin);
    this.trial.finish(0, this.hanging);
    if (this.#record !== undefined) this.#member.noteRecord(this.#record);
  }

  /** Reads the directory with these entries, and waits for the readings that follow from that. */
  async settle(entries = this.entries, bulletin = this.bulletin ?? NOTHING): Promise<void> {
    [this.entries, this.bulletin] = [entries, bulletin];
    await this.read();
    for (let turn = 0; turn < 10; turn += 1) await nextTurn();
  }

  restart(hasRecord: boolean): void {
    this.#member = this.#join(new HostResources(NO_DISK), hasRecord ? this.#record : undefined);
    this.trial.restart(10, hasRecord);
  }

  /** Starts with a track record that has this service, after a boot or the loss of the record. */
  remember(entry: FolderEntry, isRecordLost: boolean): void {
    this.#member = this.#join(new HostResources(NO_DISK), isRecordLost ? LOST_RECORD : undefined, [
      entry,
    ]);
    if (isRecordLost) this.trial.restart(10, false);
  }

  scriptsOf(name: string): readonly string[] {
    return begun(this.trial.effects).filter((one) => one.startsWith(`${name} `));
  }
}

async function serving(...entries: readonly FolderEntry[]) {
  const host = new HostResources(NO_DISK);
  const group = new Group(host, ...entries);
  await group.settle();
  return { host, group, runner: () => group.trial.runner };
}

test('M17: a copy runs no script, also at its removal, and the original can still take over', async (t) => {
  const { group, runner } = await serving(WEB);
  await group.settle([COPY, WEB]);
  t.is(runner().state, 'standby');
  t.like(runner().services, [{ name: 'web', checks: [{ result: 'warning' }] }]);
  t.regex(
    group.log.join(),
    /^\S*10-backup is refused.* unit \(nginx.service\) as \S*50-web.*`unit`$/,
  );
  await group.settle([WEB]);
  t.deepEqual(group.scriptsOf('backup'), []);
  t.is(runner().services[0]?.checks, undefined);
});

for (const name of ['wiki', 'web']) {
  test(`M17: so it is with a copy named ${name} in another group`, async (t) => {
    const { host, group, runner } = await serving(WEB);
    const other = new Group(host, service(name, 'nginx', 50, 'wiki.group/'));
    await other.settle();
    t.deepEqual(other.scriptsOf(name), []);
    t.like(runner().services, [{ promotable: true, checks: [{ name: 'service-files' }] }]);
    // Without the original, it is a move.
    await group.settle([]);
    t.is(other.trial.stateOf(name), 'started');
  });
}

test('M17: a copy starts once it names something else', async (t) => {
  const { group } = await serving(WEB);
  await group.settle([COPY, WEB]);
  await group.settle([service('backup', 'apache2', 10), WEB]);
  t.is(group.trial.stateOf('backup'), 'started');
});

test('M17: a renamed service starts when the old name has stopped', async (t) => {
  const { group } = await serving(WEB);
  group.hanging = ['stop'];
  await group.settle([COPY]);
  t.deepEqual([group.trial.scripts, group.scriptsOf('backup')], [['web stop'], []]);
  group.hanging = [];
  await group.settle();
  t.is(group.trial.stateOf('backup'), 'started');
});

test("M17: a service that is changed to another's unit keeps its settings, but two can swap", async (t) => {
  const { group, runner } = await serving(service('mail', 'exim'), WEB);
  const units = () =>
    group.trial.effects
      .findLast((one) => one.kind === 'record')
      ?.record.services.map(
        ({ definition }) => JSON.stringify(definition.place).match(/exim|nginx/)?.[0],
      );
  await group.settle([service('mail', 'nginx'), WEB]);
  t.deepEqual([units(), runner().state], [['exim', 'nginx'], 'standby']);
  await group.settle([service('mail', 'nginx'), service('web', 'exim')]);
  t.deepEqual(units(), ['nginx', 'exim']);
});

test('M17: after a restart of koi-runner, its record shows the original', async (t) => {
  const { group } = await serving(WEB);
  group.restart(true);
  await group.settle([COPY, WEB]);
  t.deepEqual([group.trial.stateOf('web'), group.scriptsOf('backup')], ['started', []]);
});

test('M17: without the record, processes show it, and it counts as promoted meanwhile', async (t) => {
  const { group, runner } = await serving(WEB);
  group.restart(false);
  [group.entries, group.running, group.bulletin] = [[COPY, WEB], ['web'], undefined];
  await group.read();
  t.true(runner().promoted);
  t.deepEqual(
    runner().services.map(({ name }) => name),
    ['web'],
  );
});

const SET = {
  number: 1,
  members: ['a'],
  commits: 'off',
  next: [],
  needed: undefined,
  end: undefined,
} as const;

for (const [evidence, bulletin] of Object.entries({
  'an in-sync set': bulletinOf(
    [],
    [{ service: 'backup', text: 'x' }],
    [{ ...SET, service: 'web' }],
  ),
  'a value': bulletinOf([], [{ service: 'web', text: 'x' }], []),
  'the master': bulletinOf([], [], [], ['web']),
  'a home': bulletinOf([], [], [], [], { number: 1, own: ['web'], foreign: [] }),
})) {
  test(`M17: after a boot, ${evidence} shows the original`, async (t) => {
    const group = new Group(new HostResources(NO_DISK), COPY, WEB);
    await group.read();
    t.deepEqual(group.trial.runner.services, []);
    await group.settle(undefined, bulletin);
    t.like(group.trial.runner, {
      state: 'standby',
      services: [{ name: 'web', onProbation: undefined }],
    });
    t.deepEqual(group.scriptsOf('backup'), []);
  });
}

test('M17, K7: after a boot, the track record shows the original, unless the cluster knows better', async (t) => {
  for (const [bulletin, name] of [
    [NOTHING, 'web'],
    [bulletinOf([], [], [], ['backup']), 'backup'],
  ] as const) {
    const group = new Group(new HostResources(NO_DISK), COPY, WEB);
    group.remember(WEB, false);
    await group.settle(undefined, bulletin);
    t.deepEqual(
      group.trial.runner.services.map((one) => [one.name, one.state]),
      [[name, 'started']],
    );
  }
});

test('M17, K7: without the record, the original counts as promoted before a leader is heard', async (t) => {
  const group = new Group(new HostResources(NO_DISK), COPY, WEB);
  group.remember(WEB, true);
  await group.read();
  t.like(group.trial.runner, { promoted: true, services: [{ name: 'web' }] });
  t.is(group.trial.runner.services.length, 1);
});

test('M17: without evidence neither runs, even if the record is lost, until one is removed', async (t) => {
  const { group, runner } = await serving();
  group.restart(false);
  await group.settle([COPY, WEB]);
  group.trial.pass(60_000);
  t.deepEqual(begun(group.trial.effects), []);
  t.like(runner(), { promoted: false, services: [{ onProbation: true }, { onProbation: true }] });
  t.regex(runner().services[1]?.failure ?? '', /cannot tell which is the original/);
  await group.settle([WEB]);
  t.deepEqual([group.trial.stateOf('web'), group.scriptsOf('backup')], ['started', []]);
});

for (const [priority, state] of [
  [5, 'standby'],
  [90, 'live'],
] as const) {
  test(`M17: next to contested services, a host with one of priority ${priority} is ${state}`, async (t) => {
    const { runner } = await serving(COPY, WEB, service('other', 'other', priority));
    t.is(runner().state, state);
  });
}

test('M17: two services that are running already both continue', async (t) => {
  const group = new Group(new HostResources(NO_DISK));
  group.trial.folder(COPY, WEB);
  group.trial.assign();
  group.trial.finish();
  group.restart(true);
  await group.settle([COPY, WEB]);
  t.like(group.trial.runner.services, [{ state: 'started' }, { state: 'started' }]);
  t.regex(group.log.join(), /Both keep running/);
});

test('M17: two equal workers of one group both start after a boot', async (t) => {
  const settings = {
    agent: '/agents/command',
    shared: [],
    variables: { KOI_SET_COMMAND: '/bin/work' },
  };
  const workers = ['one', 'two'].map((name) => ({
    ...definition(name),
    place: { kind: 'directory' as const, directory: `/services/${name}`, settings },
  }));
  const { runner } = await serving(...workers);
  t.like(runner().services, [{ state: 'started' }, { state: 'started' }]);
});

test('M17: a disk that hangs is asked once, and the settings are still compared', async (t) => {
  let questions = 0;
  const realPath = () => {
    questions += 1;
    return new Promise<string>(() => {});
  };
  const disk: Disk = { ...NO_DISK, realPath };
  const group = new Group(new HostResources(disk, 10), WEB);
  void group.settle();
  await until(() => group.trial.stateOf('web') === 'started');
  await group.settle([COPY, WEB]);
  t.deepEqual([questions, group.scriptsOf('backup')], [1, []]);
});

function withAgent(
  name: string,
  agent: string,
  values: Readonly<Record<string, string>>,
): FolderEntry {
  const variables = Object.fromEntries(
    Object.entries(values).map(([key, text]) => [`KOI_SET_${key}`, text]),
  );
  const settings = { agent: `/agents/${agent}`, shared: [], variables };
  return {
    ...definition(name, 50),
    place: { kind: 'directory', directory: `/services/50-${name}`, settings },
  };
}

const VOLUME = {
  DEVICE: '/dev/vdb',
  DIRECTORY: '/srv/app',
  VOLUME: 'one',
  MINOR: '0',
  PORT: '7788',
};
const DISK = withAgent('disk', 'drbd', VOLUME);

test('M17: a second service for the device of a mirrored disk runs no script', async (t) => {
  const { group } = await serving(DISK);
  const own = { DIRECTORY: '/srv/more', VOLUME: 'two', MINOR: '1', PORT: '7789' };
  await group.settle([DISK, withAgent('more', 'drbd', { ...VOLUME, ...own })]);
  t.deepEqual(group.scriptsOf('more'), []);
  t.regex(group.log.join(), /more is refused.* same device \(.dev.vdb\)/);
});

test('M17: a host that has a mount or copied files in a mirrored disk still starts after a boot', async (t) => {
  const parameters = 'device=server:/export\ndirectory=/srv/app/shared';
  const { runner } = await serving(
    DISK,
    withAgent('mount', 'ocf', { RESOURCE_AGENT: 'heartbeat/Filesystem', PARAMETERS: parameters }),
    withAgent('uploads', 'files', { DIRECTORY: '/srv/app/uploads', PORT: '42013' }),
  );
  t.deepEqual(
    runner().services.map(({ state }) => state),
    ['started', 'started', 'started'],
  );
});
