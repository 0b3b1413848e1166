// Tests M18 with real daemons: after a power failure of all hosts, a user's own service waits for its last master.
import test from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

test('the verdict names the last master, and the line in the manual continues without it', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const { leader } = await cluster.untilSettled();
  await cluster.admin.of(leader).promoteRunner({ runner: 'c' });
  await cluster.untilSettled('c');
  for (const host of ['a', 'b', 'c']) cluster.host(host).kill();
  for (const host of ['a', 'b']) cluster.host(host).start();
  await cluster.until('it waits for c', ({ waiting }) => waiting.includes('the last master, c,'));

  const [, ...words] = new MarkedPage('operation/troubleshooting.md')
    .line('last-master')
    .split(' ');
  const elector = `unix:${cluster.socket('a', 'elector')}`;
  const { exit, err } = await koiAdmin(['--elector', elector, ...words]);
  t.is(exit, 0, err);
  t.is(await cluster.answers(), 'b');
  t.deepEqual(cluster.faults(), []);
});
