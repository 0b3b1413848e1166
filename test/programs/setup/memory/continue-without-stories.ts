// Interrupts `koi-setup continue-without` at every moment.
import assert from 'node:assert/strict';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import test from 'ava';
import { prepare } from '../../../../services/setup/src/commands/continue-without.ts';
import { prepare as setTimes } from '../../../../services/setup/src/commands/set-times.ts';
import { dataKept, oneMajority, requireMembers, wholeServices } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import { turnMaintenance } from './memory-admin.ts';
import { allowing, clusterOf, command, findingsOf, lose, settle } from './story-runner.ts';

function without(lost: string) {
  const type = command(prepare, [...lost], { yes: true });
  const retype = allowing(/^the cluster has no host named/, type);
  return { type, retype, always: [oneMajority, dataKept, wholeServices] };
}

test('continue-without: two of five electors continue with all data', async (t) => {
  let confirmed = 0;
  const findings = await findingsOf({
    voters: 'abcde',
    runners: 'abcde',
    typedOn: 'd',
    before(world) {
      lose(world, 'abc');
      confirmed = world.confirmed;
    },
    ...without('abc'),
    atEnd(world) {
      requireMembers(world, 'de', 'de');
      assert(world.confirmed > confirmed, 'commits are lost');
    },
  });
  t.deepEqual(findings, []);
});

test('continue-without: hosts that were not in sync continue, one of them without a vote', async (t) => {
  const findings = await findingsOf({
    voters: 'abc',
    runners: 'abcd',
    typedOn: 'c',
    before(world) {
      for (const name of 'cd') {
        world.host(name).stop('runner');
        settle(world);
      }
      lose(world, 'ab');
      for (const name of 'cd') world.host(name).start('runner', world.now);
      settle(world);
    },
    ...without('ab'),
    atEnd: (world) => requireMembers(world, 'c', 'cd'),
  });
  t.deepEqual(findings, []);
});

test('continue-without: a master that was lost in maintenance is confirmed down', async (t) => {
  const world = clusterOf({ voters: 'abc', runners: 'abc', typedOn: 'c' });
  const { type } = without('ab');
  turnMaintenance(world, true);
  lose(world, 'ab');
  await t.throwsAsync(type(world, quietSession()), { message: /maintenance was already on/ });
  turnMaintenance(world, false);
  await type(world, quietSession());
  t.true(world.moments.trace.includes('koi-admin confirm-down a on c'));
  requireMembers(world, 'c', 'c');
});

test('continue-without: while the hosts are still heard, it says to wait', async (t) => {
  const world = clusterOf({ voters: 'abc', runners: 'abc', typedOn: 'c' });
  const failure = await t.throwsAsync(without('ab').type(world, quietSession()));
  t.regex(Object(failure).hints.join(), /wait a few seconds and try again/);
});

test('continue-without: electors with different times are refused until their files agree', async (t) => {
  const world = clusterOf({ voters: 'abcde', runners: 'abcde', typedOn: 'd' });
  world.host('e').cutPower();
  settle(world);
  await command(setTimes, ['patient'], {})(world, quietSession());
  world.host('e').boot(world.now);
  lose(world, 'abc');
  const { type } = without('abc');
  const failure = await t.throwsAsync(type(world, quietSession()), {
    message: /^timing\.\w+ in koi\.yaml differs between d and e/,
  });
  t.regex(Object(failure).hints.join(), /^edit koi\.yaml/);
  const { disk } = world.host('e');
  disk.store(CONFIG_FILE, `${disk.read(CONFIG_FILE)}\ntiming: patient\n`);
  await type(world, quietSession());
  settle(world);
  requireMembers(world, 'de', 'de');
});
