// Interrupts `koi-setup renew-certificates` and `koi-setup notify` at every moment.
import assert from 'node:assert/strict';
import test from 'ava';
import { prepare as renew } from '../../../../services/setup/src/commands/renew-certificates.ts';
import { prepare as notify } from '../../../../services/setup/src/commands/set-notify.ts';
import { showStatus } from '../../../../services/setup/src/commands/show-status.ts';
import { PKI } from '../../../../services/setup/src/hosts/host-facts.ts';
import { AUTHORITY_FILES, issuedFile } from './certificate-actions.ts';
import { AUTHORITIES, certificateFor } from './certificates.ts';
import { requireMembers } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import { executorOn } from './memory-executor.ts';
import { KEY } from './memory-host.ts';
import { clusterOf, command, findingsOf, lose, USUAL } from './story-runner.ts';

const WITH_WITNESS = { voters: 'abc', runners: 'ab', always: USUAL };

test('renew-certificates: the standby gets the CA, and the witness does not', async (t) => {
  const findings = await findingsOf({
    ...WITH_WITNESS,
    type: command(renew, [], { via: 'b' }),
    atEnd(world) {
      requireMembers(world, 'abc', 'ab');
      const holders = world.hosts.filter(({ disk }) => disk.list(PKI).length > 0);
      assert.deepEqual(
        holders.map(({ name }) => name),
        ['a', 'b'],
      );
    },
  });
  t.deepEqual(findings, []);
});

test('status warns as long as only one host has the CA, or a witness has it without need', async (t) => {
  const world = clusterOf({ ...WITH_WITNESS, typedOn: 'b' });
  const warnings = async () => {
    const lines: unknown[] = [];
    const session = quietSession();
    const terminal = { ...session.terminal, err: (text: unknown) => void lines.push(text) };
    await showStatus(executorOn(world), { ...session, terminal }, {});
    return lines.join('');
  };
  t.regex(await warnings(), /only a has the CA.*renew-certificates/);
  await command(renew, [], {})(world, quietSession());
  t.is(await warnings(), '');
  for (const [path, text] of Object.entries(AUTHORITY_FILES))
    world.host('c').disk.store(path, text);
  t.regex(await warnings(), /the witness c has a copy of the CA.*renew-certificates/);
  await command(renew, [], {})(world, quietSession());
  t.is(await warnings(), '');
  lose(world, 'a');
  t.notRegex(await warnings(), /has the CA/, 'a host that is off may have it');
});

test('renew-certificates keeps a key, unless any copy of the CA calls for a new one', async (t) => {
  const world = clusterOf(WITH_WITNESS);
  const keys = () => world.hosts.map(({ disk }) => disk.read(KEY) === 'first key');
  await command(renew, [], { via: 'a' })(world, quietSession());
  t.deepEqual(keys(), [true, true, true]);
  world
    .host('b')
    .disk.store(issuedFile('c'), certificateFor('c', true, 'other key', AUTHORITIES[1]));
  await command(renew, [], { via: 'a' })(world, quietSession());
  t.deepEqual(keys(), [true, true, false]);
});

test("notify: each host gets the webhook, and no host's koi.yaml has its address", async (t) => {
  const findings = await findingsOf({
    ...WITH_WITNESS,
    type: command(notify, ['https://chat.example/hunter2'], { via: 'b' }),
    atEnd(world) {
      for (const name of 'abc') {
        const { disk } = world.host(name);
        assert.equal(disk.read('/etc/koi/webhook'), 'https://chat.example/hunter2');
        assert.match(disk.read('/etc/koi/koi.yaml'), /people: file:\/etc\/koi\/webhook/);
      }
    },
  });
  t.deepEqual(findings, []);
});
