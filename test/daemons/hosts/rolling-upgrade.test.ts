// Upgrades a cluster of the last release daemon by daemon. The new programs open the records that the old ones have
// written, and both call each other. No service may notice, and the next failover must work.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { buildRelease, LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { builtPrograms } from '../cluster/built-programs.ts';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const HOSTS = ['a', 'b', 'c'];

const here = skipIfMissing(test.serial, missingNamespaces('mount'), missingRelease(LAST_RELEASE));

here('a cluster of the last release is upgraded, and only status scripts run', async (t) => {
  const place = mkdtempSync(join(tmpdir(), 'koi-release-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  const released = await buildRelease(LAST_RELEASE, place);
  // Hosts read this object each time they start a daemon.
  const programs = { ...released };
  const cluster = await TestCluster.start({ programs });
  t.teardown(() => cluster.close());
  const before = await cluster.untilSettled();
  const since = Date.now();
  Object.assign(programs, builtPrograms);

  /** Both versions of koi-admin ask each elector, which relays the call unless it leads. */
  async function askAll(): Promise<void> {
    const { leader, warnings } = await cluster.untilSettled(before.master);
    // Only the new version warns of a missing receiver.
    const others = warnings.filter((text) => !text.startsWith('nobody is notified'));
    t.deepEqual(others, before.warnings, 'old and new hosts do not count as different');
    for (const name of HOSTS) await cluster.untilFollows(name, leader);
    for (const admin of [released.admin, builtPrograms.admin]) {
      for (const name of HOSTS) {
        const elector = `unix:${cluster.socket(name, 'elector')}`;
        const given = [admin, '--elector', elector, 'get-cluster', '-o', 'json'];
        const { stdout } = await promisify(execFile)(process.execPath, given);
        t.like(JSON.parse(stdout), { elector: leader, cluster: { master: before.master } });
      }
    }
  }

  for (const name of HOSTS) {
    const host = cluster.host(name);
    t.is(await host.stop('elector'), 0);
    host.startDaemon('elector');
    await askAll();
    host.signal('runner', 'SIGUSR2');
    await cluster.until(`the runner of ${name} has ended`, () => !host.runs('runner'));
    host.startDaemon('runner');
    await askAll();
  }
  t.is((await cluster.untilSettled(before.master)).epoch, before.epoch);
  const scripts = HOSTS.flatMap((name) => scriptsRunIn(cluster.log(), name, since));
  t.deepEqual(scripts, []);

  cluster.host(before.master).kill();
  await cluster.until(
    'another host is master',
    ({ master }) => ![before.master, ''].includes(master),
  );
  t.deepEqual(cluster.faults(), []);
});
