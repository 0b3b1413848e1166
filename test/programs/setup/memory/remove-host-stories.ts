// Interrupts `koi-setup remove-host` at every moment.
import assert from 'node:assert/strict';
import test from 'ava';
import { prepare } from '../../../../services/setup/src/commands/remove-host.ts';
import { issuedFile } from './certificate-actions.ts';
import { requireMembers } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { KEY } from './memory-host.ts';
import { allowing, clusterOf, command, findingsOf, lose, settle } from './story-runner.ts';

function removing(name: string, options = {}) {
  const type = command(prepare, [name], options);
  return { type, retype: allowing(/^the cluster has no host named/, type) };
}

function requireDismissed(world: MemoryCluster, name: string): void {
  const { disk, config } = world.host(name);
  assert(!disk.has(KEY) && config === undefined, `${name} still has its key or its koi.yaml`);
  for (const host of world.hosts)
    assert(!host.disk.has(issuedFile(name)), `${host.name} still has the entry of ${name}`);
}

test('remove-host: the master, which leads and has the CA', async (t) => {
  const findings = await findingsOf({
    voters: 'abcd',
    runners: 'abc',
    typedOn: 'b',
    ...removing('a'),
    atEnd(world) {
      requireMembers(world, 'bcd', 'bc');
      requireDismissed(world, 'a');
    },
  });
  t.deepEqual(findings, []);
});

test('remove-host: a host without a vote', async (t) => {
  const findings = await findingsOf({
    voters: 'abc',
    runners: 'abd',
    typedOn: 'b',
    ...removing('d'),
    atEnd(world) {
      requireMembers(world, 'abc', 'ab');
      requireDismissed(world, 'd');
    },
  });
  t.deepEqual(findings, []);
});

test('remove-host: a dead voter', async (t) => {
  const findings = await findingsOf({
    voters: 'abc',
    runners: 'abc',
    typedOn: 'b',
    before: (world) => lose(world, 'c'),
    ...removing('c'),
    atEnd: (world) => requireMembers(world, 'ab', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('remove-host: only the vote of one of two hosts', async (t) => {
  const findings = await findingsOf({
    voters: 'ab',
    runners: 'ab',
    typedOn: 'b',
    ...removing('a', { voteOnly: true }),
    atEnd: (world) => requireMembers(world, 'b', 'ab'),
  });
  t.deepEqual(findings, []);
});

test('remove-host: the only host with the last data is not removed', async (t) => {
  const world = clusterOf({ voters: 'abc', runners: 'ab', typedOn: 'c' });
  world.host('b').stop('runner');
  settle(world);
  await t.throwsAsync(removing('a').type(world, quietSession()), {
    message: 'only a has the latest data of db',
  });
  t.deepEqual(world.moments.trace, []);
});
