// Tests `koi-admin try PATH`, for a service that is not in the services directory yet.
import { join } from 'node:path';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import anyTest from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { serviceText, TrialHost, writeExecutable } from './trial-host.ts';

const test = anyTest.serial;

function tried(host: TrialHost, path: string, ...words: readonly string[]) {
  return koiAdmin(['--config', host.config, 'try', join(host.folder, path), ...words]);
}

test('a new service is tried while the state directory is in use, and promoted only with --only-here', async (t) => {
  const host = new TrialHost(t);
  writeExecutable(join(host.folder, 'next/20-web'), serviceText(host.folder));
  writeExecutable(join(host.folder, 'state/.keep'), '');
  const lock = await lockDirectory(join(host.folder, 'state'));
  t.teardown(() => lock.release());
  const standby = await tried(host, 'next/20-web');
  t.is(standby.exit, 0, standby.out + standby.err);
  t.notRegex(standby.out, /^ {2}promote/m);
  const master = await tried(host, 'next/20-web', '--only-here');
  t.is(master.exit, 0, master.out + master.err);
  t.regex(master.out, /^ {2}promote +succeeded.*web has passed\n$/ms);
  t.deepEqual(host.processes, []);
});

test('it refuses the name of a live service, and a path without a service', async (t) => {
  const host = new TrialHost(t);
  host.serve('30-web');
  writeExecutable(join(host.folder, 'next/20-web'), serviceText(host.folder));
  const twin = await tried(host, 'next/20-web');
  t.like(twin, { exit: 1, out: '' });
  t.regex(twin.err, /a trial would interfere with the service web in /);
  const nothing = await tried(host, 'next/40-nothing');
  t.is(nothing.exit, 1);
  t.regex(nothing.err, /40-nothing is not a service/);
});
