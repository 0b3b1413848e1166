// Interrupts `koi-setup copy-services` at every moment.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseConfig } from '@koi/lib/config/config-file';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test, { type ExecutionContext } from 'ava';
import { copyDirectory, prepare } from '../../../../services/setup/src/commands/copy-services.ts';
import type { Member } from '../../../../services/setup/src/hosts/cluster-survey.ts';
import { sourceAt } from '../../../../services/setup/src/hosts/service-copy.ts';
import { HostDirectory } from '../host-directory.ts';
import { clusterText } from './file-actions.ts';
import { requireMembers } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { AGENTS, SERVICES } from './memory-host.ts';
import {
  CRASHING,
  DATABASE,
  INVALID,
  LOCAL,
  putService,
  SERVICE_FILES,
  servicesIn,
  textsOf,
} from './service-files.ts';
import { allowing, type Command, clusterOf, command, findingsOf, USUAL } from './story-runner.ts';

const THREE = { voters: 'abc', runners: 'abc', typedOn: 'b' };
const SOURCE = '/root/services';

const type = command(prepare, [], { from: SOURCE, delete: true, yes: true });

function offer(text: string) {
  return (world: MemoryCluster) => putService(world.host('b'), SOURCE, DATABASE, text);
}

function hostsWith({ hosts }: MemoryCluster, text: string): string {
  return hosts
    .flatMap((host) => (textsOf(host, DATABASE).includes(text) ? host.name : []))
    .join('');
}

test('copy-services: one service is changed, one added with its agent, and one removed', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    before(world) {
      for (const name of [DATABASE, LOCAL]) putService(world.host('b'), SOURCE, name, 'new');
      putService(world.host('b'), '/root/agents', LOCAL, 'new');
      for (const host of world.hosts) putService(host, SERVICES, 'mail', 'old');
    },
    type,
    atEnd(world) {
      requireMembers(world, 'abc', 'abc');
      for (const host of world.hosts) {
        const texts = servicesIn(host).map((name) => [name, ...textsOf(host, name)].join(' '));
        assert.deepEqual(texts.toSorted(), ['counter new new', 'db new new']);
        assert.deepEqual(textsOf(host, LOCAL, AGENTS), ['new', 'new']);
      }
    },
  });
  t.deepEqual(findings, []);
});

test('copy-services: an invalid service goes live nowhere', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    before: offer(INVALID),
    type: allowing(/missing, empty or invalid/, type),
    atEnd: (world) => assert.equal(hostsWith(world, 'old'), 'abc'),
  });
  t.deepEqual(findings, []);
});

test('copy-services: a service that fails on the first standby goes no further', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    before: offer(CRASHING),
    type: allowing(/start has failed/, type),
    always: [
      ...USUAL,
      (world) => {
        const failing = hostsWith(world, CRASHING);
        assert(failing.length <= 1, `the service fails on ${failing}`);
      },
    ],
    atEnd: (world) => assert.equal(hostsWith(world, CRASHING).length, 1),
  });
  t.deepEqual(findings, []);
});

test('copy-services: the directory that the copy would empty is no source', async (t) => {
  const world = clusterOf(THREE);
  const host = {
    config: parseConfig(clusterText('b', ['a', 'b', 'c']), CONFIG_FILE, 'b'),
  } as Member;
  await t.throwsAsync(sourceAt(executorOn(world), host, `${SERVICES}.new`), {
    message:
      /^.*services\.new cannot be the source, because koi uses it as a temporary directory for the copy$/,
  });
});

function checkoutWith(t: ExecutionContext, text: string): Command {
  const place = new HostDirectory(t);
  place.write(
    `services/${DATABASE}`,
    Object.fromEntries(SERVICE_FILES.map((file) => [file, text])),
  );
  const directory = join(place.folder, 'services');
  return (world, session) =>
    copyDirectory(executorOn(world), session, directory, { via: 'c', timeout: 8_000 });
}

test('copy-services: a directory on a workstation goes to all hosts but the witness', async (t) => {
  const findings = await findingsOf({
    voters: 'abc',
    runners: 'ab',
    type: checkoutWith(t, 'new'),
    atEnd: (world) => assert.equal(hostsWith(world, 'new'), 'ab'),
  });
  t.deepEqual(findings, []);
});

test('copy-services: a directory whose service fails goes no further at the second try', async (t) => {
  const [world, copy] = [clusterOf({ voters: 'abc', runners: 'abc' }), checkoutWith(t, CRASHING)];
  for (const _ of [1, 2])
    await t.throwsAsync(copy(world, quietSession()), { message: /start has failed/ });
  t.is(hostsWith(world, CRASHING).length, 1);
  t.false(world.hosts.some(({ disk }) => disk.list('/etc/koi').join().includes('upload')));
});
