// Tests a reader's certificate with koi-admin and real daemons.
import test, { type ExecutionContext } from 'ava';
import { koiAdmin, startKoiAdmin, writeConfig } from '../../programs/cli/koi-admin.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import type { TestNode } from '../cluster/test-pki.ts';

/** The options of koi-admin for a new certificate. As in a bundle, the configuration names a host's sockets. */
async function optionsFor(t: ExecutionContext, cluster: TestCluster, roles: TestNode['roles']) {
  const config = {
    cluster: cluster.name,
    name: 'monitor',
    electors: ['a', 'b', 'c'].map((name) => ({ name, address: cluster.address(name) })),
    elector: { socket: cluster.socket('a', 'elector') },
    runner: { socket: cluster.socket('a', 'runner') },
    tls: await cluster.pki?.issue({ name: 'monitor', roles }),
  };
  return ['--timeout', '20s', '--config', writeConfig(t, JSON.stringify(config))];
}

async function checkOnlyReads(t: ExecutionContext, options: readonly string[]): Promise<void> {
  const words = (command: string) => [...options, ...command.split(' ')];
  for (const command of ['get-cluster', 'get-node b', 'events', 'failures', 'why']) {
    const { exit, err } = await koiAdmin(words(command));
    t.is(exit, 0, `${command}: ${err}`);
  }
  for (const [command, text] of [
    ['watch -o json', '"leader"'],
    ['events --follow', 'leads'],
  ] as const) {
    const running = startKoiAdmin(words(command));
    await running.until(text);
    running.interrupt();
    await running.result;
  }
  for (const command of ['maintenance on', 'recover b', 'test-notify']) {
    const { exit, err } = await koiAdmin(words(command));
    t.is(exit, 1, command);
    t.regex(err, /reader\/monitor does not have permission to call .* is read-only.*--admin/);
  }
  t.regex((await koiAdmin(words('reconfigure'))).err, /is a read-only client's configuration/);
}

test.serial(
  'koi-admin only reads, at each elector and next to a socket that it could open',
  async (t) => {
    const cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
    t.teardown(() => cluster.close());
    await cluster.untilSettled();
    const options = await optionsFor(t, cluster, ['reader']);
    await checkOnlyReads(t, options);
    for (const name of ['b', 'c'])
      await checkOnlyReads(t, [...options, '--elector', cluster.address(name)]);
  },
);
