// Takes clusters in memory from one random description to another. The plan must be what is done, and whatever
// interrupts the command, running it again must end without a difference.
import assert from 'node:assert/strict';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test, { type ExecutionContext } from 'ava';
import { applyPatch } from 'diff';
import * as fc from 'fast-check';
import { withWatchdog } from '../../../../services/setup/src/own-host/config-rewrite.ts';
import {
  settingsIn,
  settingsOfText,
  withSettings,
} from '../../../../services/setup/src/own-host/host-settings.ts';
import { withTimes } from '../../../../services/setup/src/own-host/timing-section.ts';
import { dataKept, oneMajority, requireMembers } from '../memory/host-invariants.ts';
import { KILL, quietSession } from '../memory/interruptions.ts';
import type { MemoryCluster } from '../memory/memory-cluster.ts';
import { type MemoryHost, SERVICES } from '../memory/memory-host.ts';
import { DATABASE, PASSWORD, putService } from '../memory/service-files.ts';
import { type Command, clusterOf, findingsOf, lose, settle } from '../memory/story-runner.ts';
import {
  Checkout,
  describeDatabase,
  HOSTS,
  serviceFiles,
  TWO_AND_WITNESS,
  version,
} from './checkout.ts';

const SEED = Number(process.env['KOI_SEED'] ?? 1);

const optional = <Value>(...values: Value[]) => fc.constantFrom(undefined, ...values);

/** a and b are always hosts. The same name never has two roles, because `apply` takes no role away. */
const anySketch = fc.record({
  hasWitness: fc.boolean(),
  hasVoteless: fc.boolean(),
  timing: fc.constantFrom('default', 'virtual'),
  watchdog: fc.boolean(),
  http: optional<unknown>('off', { listen: '0.0.0.0:42080' }),
  recovery: optional({ delay: '5s' }),
  priority: optional('1', '2'),
  web: optional(1, 2),
  mail: optional(1),
  db: fc.constantFrom(1, 2),
});

type Sketch = typeof anySketch extends fc.Arbitrary<infer Value> ? Value : never;

const layoutOf = ({ hasWitness, hasVoteless }: Sketch) => ({
  voters: `abc${hasWitness ? 'e' : ''}`,
  runners: `ab${hasVoteless ? 'd' : ''}`,
});

function servicesOf({ db, web, mail }: Sketch): Record<string, string> {
  const entries = Object.entries({ [DATABASE]: db, web, mail });
  return Object.fromEntries(
    entries.flatMap(([name, number]) => (number ? [[name, version(number)]] : [])),
  );
}

const ownOf = ({ priority }: Sketch, name: string) =>
  name === 'b' && priority ? { runner: { priority } } : {};

function textOf(sketch: Sketch): string {
  const { hasWitness, hasVoteless, timing, watchdog, http, recovery } = sketch;
  const hosts = { a: {}, b: ownOf(sketch, 'b'), ...(hasVoteless && { d: { vote: false } }) };
  const witnesses = hasWitness ? ['c', 'e'] : ['c'];
  return JSON.stringify({ cluster: 'koi', hosts, witnesses, timing, watchdog, http, recovery });
}

/** Makes a new cluster match a description, without the code under test. */
function shape(world: MemoryCluster, sketch: Sketch): void {
  for (const host of world.hosts.filter(({ config }) => config !== undefined)) {
    const isRunner = host.enabled.has('runner');
    const { http, recovery, timing, watchdog } = sketch;
    let text = withSettings(
      host.disk.read(CONFIG_FILE),
      settingsIn({ http, recovery, ...ownOf(sketch, host.name) }),
    );
    text = withTimes(text, { preset: timing }, CONFIG_FILE).text;
    host.disk.store(
      CONFIG_FILE,
      withWatchdog(text, watchdog && isRunner ? 'softdog' : undefined, CONFIG_FILE),
    );
    for (const [name, service] of isRunner ? Object.entries(servicesOf(sketch)) : [])
      putService(host, SERVICES, name, service);
    host.running.clear();
    host.boot(world.now);
  }
  settle(world);
}

function storyOf(t: ExecutionContext, [from, to]: readonly [Sketch, Sketch]) {
  const checkout = new Checkout(t, textOf(to), serviceFiles(servicesOf(to)));
  const namesOf = (one: Sketch) => [
    ...Object.values(layoutOf(one)).join(''),
    ...Object.keys(servicesOf(one)),
  ];
  const options = {
    package: checkout.package,
    remove: namesOf(from).filter((name) => !namesOf(to).includes(name)),
  };
  const type: Command = async (world, session) => {
    await checkout.apply(world, options, session);
    assert.equal(await checkout.page(world, options), 'no differences');
  };
  const { voters, runners } = layoutOf(to);
  return {
    ...layoutOf(from),
    blank: 'de',
    before: (world: MemoryCluster) => shape(world, from),
    type,
    atEnd: (world: MemoryCluster) => requireMembers(world, voters, runners),
    diff: (world: MemoryCluster) => checkout.diff(world, options),
  };
}

/** What a plan has to predict of a host. Its elector list follows from the hosts. */
function filesOn({ disk, config }: MemoryHost): Record<string, unknown> {
  const services = disk
    .list(SERVICES)
    .map((path) => [`${SERVICES}/${path}`, disk.read(`${SERVICES}/${path}`)]);
  const settings = [
    settingsOfText(disk.read(CONFIG_FILE)),
    config?.timing,
    config?.runner.watchdog,
  ];
  return { ...Object.fromEntries(services), [CONFIG_FILE]: settings };
}

const pairs = (count: number, seed: number) =>
  fc.sample(fc.tuple(anySketch, anySketch), { numRuns: count, seed });

const INTERRUPTED = await pairs(3, SEED + 1);

test('each plan is exactly what is done, and a second run changes nothing', async (t) => {
  for (const pair of await pairs(40, SEED)) {
    const story = storyOf(t, pair);
    const world = clusterOf(story);
    story.before(world);
    const members = world.hosts.filter(({ config }) => config !== undefined);
    const [before, { master }, about] = [members.map(filesOn), world, JSON.stringify(pair)];
    const effects = world.moments.trace.length;
    const { changes, effect } = await story.diff(world);
    t.is(world.moments.trace.length, effects, 'diff changes nothing');
    const lines: string[] = [];
    await story.type(world, quietSession(lines));
    settle(world);
    story.atEnd(world);
    const done = lines.flatMap((line) => /^\n\d+ of \d+: (.*)/.exec(line)?.[1] ?? []);
    t.deepEqual(
      done,
      changes.map(({ title }) => title),
      about,
    );
    t.is(world.master !== master, effect === 'switchover', about);
    for (const [index, host] of members.entries()) {
      if (host.config === undefined) continue;
      const [old = {}, now] = [before[index], filesOn(host)];
      const planned = changes.flatMap(({ files }) => files).filter((one) => one.host === host.name);
      const changed = Object.keys({ ...old, ...now }).filter(
        (file) => !deepEqual(old[file], now[file]),
      );
      t.deepEqual(
        [...new Set(planned.map(({ file }) => file))].toSorted(),
        changed.toSorted(),
        about,
      );
      for (const { file, diff } of planned.filter((one) => one.file !== CONFIG_FILE))
        t.is(applyPatch(String(old[file] ?? ''), diff), String(now[file] ?? ''), about);
    }
    const { length } = world.moments.trace;
    await story.type(world, quietSession());
    t.is(world.moments.trace.length, length, about);
  }
});

for (const [index, pair] of INTERRUPTED.entries())
  test(`random pair ${index + 1} ends without a difference, wherever the command is killed`, async (t) => {
    t.deepEqual(
      await findingsOf({ ...storyOf(t, pair), faults: [KILL] }),
      [],
      JSON.stringify(pair),
    );
  });

function typing(checkout: Checkout): Command {
  const options = { package: checkout.package };
  return async (world, session) => {
    await checkout.apply(world, options, session);
    assert.equal(await checkout.page(world, options), 'no differences');
  };
}

test('bare hosts become a cluster, wherever the command is killed', async (t) => {
  const findings = await findingsOf({
    voters: '',
    runners: '',
    blank: 'abc',
    before({ hosts }) {
      for (const { disk } of hosts) disk.store(PASSWORD, 'secret');
    },
    type: typing(new Checkout(t, `${HOSTS}timing: virtual\nhttp: off\n`)),
    faults: [KILL],
    always: [oneMajority, dataKept],
    atEnd: (world) => requireMembers(world, 'abc', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('the first host is replaced and the others upgraded, wherever the command is killed', async (t) => {
  const findings = await findingsOf({
    ...TWO_AND_WITNESS,
    before(world) {
      describeDatabase(world);
      const [first, second] = [world.host('a').disk, world.host('b').disk];
      for (const path of first.list('/etc/koi/pki'))
        second.store(`/etc/koi/pki/${path}`, first.read(`/etc/koi/pki/${path}`));
      lose(world, 'a');
      world.host('a').replaceMachine();
      world.lost.clear();
    },
    type: typing(new Checkout(t, HOSTS)),
    faults: [KILL],
    atEnd: (world) => requireMembers(world, 'abc', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('an upgrade and a changed service survive the loss of power or ssh on each host', async (t) => {
  const checkout = new Checkout(t, HOSTS, serviceFiles({ [DATABASE]: version(2) }));
  const findings = await findingsOf({
    ...TWO_AND_WITNESS,
    before: describeDatabase,
    type: typing(checkout),
    atEnd: (world) => requireMembers(world, 'abc', 'ab'),
  });
  t.deepEqual(findings, []);
});
