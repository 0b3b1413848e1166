// `add-service` is interrupted before and after each of its effects, and typed again.
import assert from 'node:assert/strict';
import test from 'ava';
import { type Fault, interruptEverywhere, KILL } from '../memory/interruptions.ts';
import { AddingWorld, SHOP, type Sketch, server, withServers } from './adding-world.ts';
import { addService } from './memory-adding.ts';

interface AddingStory {
  readonly agent: string;
  readonly group?: string;
  readonly sketch: Sketch;
  /** The steps that b needs before any host has the service. The data are on a. */
  readonly preparation: readonly string[];
}

const REDIS = { key: 'redis-server', version: '7.0', port: 6379, settings: {}, isLocalOnly: true };

/** b comes first, and so is master. */
const STORIES: Readonly<Record<string, AddingStory>> = {
  'PostgreSQL to a host without packages': {
    agent: 'postgresql',
    sketch: {
      hosts: {
        b: { extensions: ['postgresql-17-cron'] },
        a: withServers(server({ ...SHOP, key: '17/shop' })),
      },
    },
    preparation: ['install', 'stop-cluster', 'create-cluster', 'try-port', 'configure-standby'],
  },
  'Redis, which starts on any master': {
    agent: 'redis',
    sketch: {
      hosts: {
        b: withServers(server(REDIS)),
        a: withServers(server({ ...REDIS, data: 'own' })),
        c: withServers(server(REDIS)),
      },
    },
    preparation: ['configure-standby'],
  },
  'Redis in a new group': {
    agent: 'redis',
    group: 'cache',
    sketch: {
      hosts: { a: withServers(server({ ...REDIS, data: 'own' })), b: withServers(server(REDIS)) },
    },
    preparation: [],
  },
};

function powerCut(name: string): Fault<AddingWorld> {
  return {
    name: `${name} loses power`,
    strike: (world) => world.cutPower(world.host(name)),
    mend: (world) => world.host(name).change({ isOff: false }),
  };
}

function requireSafety(world: AddingWorld, { agent, preparation }: AddingStory): void {
  const { hosts, firstMasters, passwordsMade } = world;
  assert.ok(passwordsMade <= 1, 'a second password was made');
  assert.equal(firstMasters.get(agent) ?? 'a', 'a', 'an empty server is the primary');
  if (hosts.every(({ services }) => services.length === 0)) return;
  for (const { name, taken, has, unfinished, services } of hosts) {
    assert.ok(taken.has('check'), `the service is live, and ${name} is not checked`);
    assert.deepEqual(Object.values(has.passwords ?? {}), ['1'], `${name} lacks the password`);
    assert.deepEqual([...unfinished, ...(has.extensions ?? [])], [], `${name} lacks packages`);
    assert.ok(name === 'a' || services.length === 0 || firstMasters.has(agent), `${name} is early`);
  }
  const lacked = preparation.filter((kind) => !world.host('b').taken.has(kind));
  assert.deepEqual(lacked, [], 'b is not prepared');
}

for (const [title, story] of Object.entries(STORIES)) {
  test(`add-service survives each interruption: ${title}`, async (t) => {
    const { runs, findings } = await interruptEverywhere<AddingWorld>({
      build: (moments) => new AddingWorld(moments, story.sketch),
      type: (world, session) => addService(world, session, story.agent, { group: story.group }),
      faults: [KILL, powerCut('a'), powerCut('b')],
      always: (world) => requireSafety(world, story),
      atEnd({ hosts, firstMasters }) {
        const texts = hosts.flatMap(({ services }) => services.map(({ text }) => text));
        assert.deepEqual([texts.length, new Set(texts).size], [hosts.length, 1]);
        assert.equal(firstMasters.get(story.agent), 'a');
      },
    });
    t.deepEqual(findings.slice(0, 3), []);
    t.true(runs > 50);
  });
}
