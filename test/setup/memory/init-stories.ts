// Interrupts `koi-setup init` at every moment.
import test from 'ava';
import { prepare } from '../../../services/setup/src/commands/init.ts';
import { authorityKept, oneMajority, requireMembers } from './host-invariants.ts';
import { SERVICES } from './memory-host.ts';
import { DATABASE, PASSWORD, putService } from './service-files.ts';
import { command, findingsOf } from './story-runner.ts';

test('init: three new hosts', async (t) => {
  const findings = await findingsOf({
    voters: '',
    runners: '',
    blank: 'abc',
    before({ hosts }) {
      for (const host of hosts) {
        putService(host, SERVICES, DATABASE, 'old');
        host.disk.store(PASSWORD, 'secret');
      }
    },
    type: command(prepare, ['a', 'b', 'c'], { package: 'koi.deb' }),
    always: [oneMajority],
    atEnd(world) {
      requireMembers(world, 'abc', 'abc');
      authorityKept(world);
    },
  });
  t.deepEqual(findings, []);
});
