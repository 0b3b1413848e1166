// Tests that removed hosts and replaced machines stay out, and that `add-host` lets them return.
import assert from 'node:assert/strict';
import test from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as continueWithout } from '../../../../services/setup/src/commands/continue-without.ts';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import { prepare as renewCertificates } from '../../../../services/setup/src/commands/renew-certificates.ts';
import { keysIn } from '../../../../services/setup/src/hosts/excluded-machines.ts';
import { requireMembers } from './host-invariants.ts';
import { KILL, quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { CERTIFICATE, KEY, PROGRAM } from './memory-host.ts';
import { clusterOf, command, findingsOf, lose, settle } from './story-runner.ts';

const THREE = { voters: 'abc', runners: 'abc', typedOn: 'b' };
const WITH_D = { voters: 'abc', runners: 'abd', typedOn: 'b' };

function boot(world: MemoryCluster, name: string): void {
  world.lost.delete(world.host(name));
  world.host(name).boot(world.now);
  settle(world);
}

function requireOut(world: MemoryCluster, name: string): void {
  boot(world, name);
  assert(!world.charter.runners.includes(name), `${name} has rejoined`);
}

/** Excludes the key that a dead host has, as `remove-host` does, or as `add-host` does for its successor. */
function shutOut(world: MemoryCluster, name: string, how: 'removed' | 'replaced'): void {
  lose(world, name);
  const keys = keysIn(world.host(name).disk.read(CERTIFICATE));
  const exclusions = [...(how === 'removed' ? [''] : []), ...keys].map((key) => ({
    host: name,
    key,
  }));
  const runners = world.charter.runners.filter((one) => how === 'replaced' || one !== name);
  world.commit({ exclusions, runners });
  boot(world, name);
}

test('P14: a dead host stays out after remove-host, wherever that was interrupted', async (t) => {
  const findings = await findingsOf({
    ...WITH_D,
    before: (world) => lose(world, 'd'),
    type: command(removeHost, ['d'], {}),
    faults: [KILL],
    atEnd: (world) => requireOut(world, 'd'),
  });
  t.deepEqual(findings, []);
});

test('P14: remove-host excludes a host that the cluster has forgotten, and later deletes its keys', async (t) => {
  const world = clusterOf(WITH_D);
  const remove = command(removeHost, ['d'], {});
  lose(world, 'd');
  world.commit({ runners: ['a', 'b'] });
  await remove(world, quietSession());
  requireOut(world, 'd');
  await remove(world, quietSession());
  t.false(world.host('d').disk.has(KEY));
});

test('P14: the hosts that continue-without gives up stay out', async (t) => {
  const world = clusterOf({ ...THREE, typedOn: 'c' });
  lose(world, 'ab');
  await command(continueWithout, ['a', 'b'], { yes: true })(world, quietSession());
  t.notThrows(() => requireOut(world, 'a'));
});

test('P14: add-host excludes the key of the machine that it replaces, and not the new one', async (t) => {
  let [old] = [''];
  const findings = await findingsOf({
    ...THREE,
    before(world) {
      [old = ''] = keysIn(world.host('c').disk.read(CERTIFICATE));
      world.host('c').replaceMachine();
      settle(world);
    },
    type: command(addHost, ['c'], { package: 'koi.deb' }),
    faults: [KILL],
    atEnd(world) {
      requireMembers(world, 'abc', 'abc');
      assert(
        world.charter.exclusions?.some(({ key }) => key === old),
        'the old key is accepted',
      );
    },
  });
  t.deepEqual(findings, []);
});

for (const [how, layout, name] of [
  ['removed', WITH_D, 'd'],
  ['replaced', THREE, 'c'],
] as const) {
  test(`P14: add-host lets a ${how} machine return, with a new key`, async (t) => {
    const findings = await findingsOf({
      ...layout,
      before: (world) => shutOut(world, name, how),
      type: command(addHost, [name], {}),
      faults: [KILL],
      atEnd(world) {
        requireMembers(world, layout.voters, layout.runners);
        assert.notEqual(world.host(name).disk.read(KEY), 'first key');
      },
    });
    t.deepEqual(findings, []);
  });
}

test('P14: a replaced machine gets no new key, and does not return while its name is in sync', async (t) => {
  const world = clusterOf(THREE);
  shutOut(world, 'c', 'replaced');
  await t.throwsAsync(command(renewCertificates, [], {})(world, quietSession()), {
    message: /is an earlier machine named c/,
  });
  world.commit({ maintenance: true });
  world.inSync = ['a', 'b', 'c'];
  await t.throwsAsync(command(addHost, ['c'], {})(world, quietSession()), {
    message: /may lack data of db, for which c still counts as in sync/,
  });
  t.is(world.host('c').disk.read(KEY), 'first key');
});

test('P14: remove-host promises no exclusion while an elector has an older release', async (t) => {
  const world = clusterOf(WITH_D);
  world.host('c').disk.store(PROGRAM, '0.4.0');
  lose(world, 'd');
  const lines: string[] = [];
  await command(removeHost, ['d'], {})(world, quietSession(lines));
  t.regex(lines.join(' '), /Keep it switched off, because koi on c is too old/);
  t.is(world.charter.exclusions, undefined);
});
