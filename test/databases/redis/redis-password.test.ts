// Tests that running Redis servers take a password that has changed in its file, one host after the other.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

const NEW = `a "new" \\ $HOME one`;

test('servers take a new password without a restart, and keep the old one until then', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  t.is(trial.told('a', 'pending'), undefined);
  const runs = hosts.map((host) => infoOf(network, host, 'run_id'));
  const askWithNew = (host: string, ...command: string[]) =>
    ask(network, host, '-a', NEW, ...command);
  t.regex(askWithNew('a', 'ping'), /NOAUTH/);

  writeFileSync(join(trial.files.folder, 'password'), `${NEW}\n`);
  for (const [host, code] of [
    ['a', 90],
    ['b', 91],
  ] as const) {
    const { code: found, said } = trial.run(host, 'status');
    t.is(found, code, said);
    t.regex(said, /^giving the server the new password from /);
    t.regex(trial.told(host, 'pending') ?? '', /the removal of the old password/);
    t.deepEqual([askWithNew(host, 'ping'), ask(network, host, 'ping')], ['PONG', 'PONG']);
    t.is(ask(network, host, 'config', 'get', 'masterauth'), `masterauth\n${NEW}`);
  }
  t.deepEqual(
    hosts.map((host) => infoOf(network, host, 'run_id')),
    runs,
  );

  for (const action of ['stop', 'start'] as const) t.is(trial.run('b', action).code, 0);
  trial.run('b', 'status');
  t.is(trial.told('b', 'pending'), undefined);
  t.regex(ask(network, 'b', 'ping'), /NOAUTH/);
  t.is(askWithNew('b', 'ping'), 'PONG');
});
