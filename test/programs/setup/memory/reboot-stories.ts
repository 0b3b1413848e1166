// Interrupts `koi-setup reboot` at every moment.
import assert from 'node:assert/strict';
import test from 'ava';
import { prepare } from '../../../../services/setup/src/commands/reboot.ts';
import { oneAwayAtMost, requireMembers } from './host-invariants.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { command, findingsOf, USUAL } from './story-runner.ts';

const THREE = { voters: 'abc', runners: 'abc', always: [...USUAL, oneAwayAtMost] };

/** A host that has booted after a power cut needs no reboot. */
function requireBooted(world: MemoryCluster, names: string): void {
  requireMembers(world, 'abc', 'abc');
  for (const { name, boots, reboots } of world.hosts) {
    if (names.includes(name)) assert(boots > 1, `${name} has not booted`);
    else assert(reboots === 0, `${name} was rebooted`);
  }
}

test('reboot: all hosts, from a machine outside the cluster', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    type: command(prepare, [], { via: 'b' }),
    atEnd: (world) => requireBooted(world, 'abc'),
  });
  t.deepEqual(findings, []);
});

test('reboot: the master and a standby, from the third host', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    typedOn: 'c',
    type: command(prepare, ['a', 'b'], {}),
    atEnd: (world) => requireBooted(world, 'ab'),
  });
  t.deepEqual(findings, []);
});

test('reboot: all hosts, from the master, whose own reboot ends the command', async (t) => {
  const findings = await findingsOf({
    ...THREE,
    typedOn: 'a',
    async type(world, session) {
      try {
        await command(prepare, [], {})(world, session);
      } catch (error) {
        if (world.host('a').reboots === 0 || world.host('a').isOn) throw error;
      }
    },
    atEnd: (world) => requireBooted(world, 'abc'),
  });
  t.deepEqual(findings, []);
});
