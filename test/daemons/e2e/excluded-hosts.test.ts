// Tests P14 with real daemons: a removed host and a replaced machine stay out when they boot.
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { keyFingerprint } from '@koi/lib/tls/key-fingerprint';
import test, { type ExecutionContext } from 'ava';
import { TestCluster } from '../cluster/test-cluster.ts';

/** Starts a cluster in which a is master, and kills c. Returns it with a client of its leader. */
async function withDeadHost(t: ExecutionContext, tls = true) {
  const cluster = await TestCluster.start({ tls, times: { preset: 'patient', status: 1_000 } });
  t.teardown(() => cluster.close());
  const { leader } = await cluster.untilSettled();
  const admin = cluster.admin.of(leader);
  const refusal = await t.throwsAsync(admin.excludeHost({ host: 'c' }));
  t.regex(refusal.message, /c is still responding/);
  await admin.promoteRunner({ runner: 'a' });
  await cluster.untilSettled('a');
  cluster.host('c').kill();
  const { leader: next } = await cluster.until(
    'c is not heard',
    ({ runners }) => runners.find(({ name }) => name === 'c')?.state === RunnerState.DISCONNECTED,
  );
  return { cluster, admin: cluster.admin.of(next) };
}

async function bootInVain(t: ExecutionContext, cluster: TestCluster, reason: RegExp) {
  const host = cluster.host('c');
  const scripts = cluster.log().length;
  host.start();
  await cluster.untilTrue("c's runner exits", () => !host.runs('runner'));
  t.regex(host.tail(), /--- runner of c, ended by code 78/);
  t.regex(
    host.lines('runner').findLast((line) => line.includes('the leader has refused')) ?? '',
    reason,
  );
  const starts = cluster
    .log()
    .slice(scripts)
    .filter((line) => line.kind === 'end' && line.host === 'c' && line.action === 'start');
  t.deepEqual(starts, []);
}

for (const tls of [true, false]) {
  test.serial(
    `P14: a removed host stays out until it is admitted, TLS ${tls ? 'on' : 'off'}`,
    async (t) => {
      const { cluster, admin } = await withDeadHost(t, tls);
      await admin.excludeHost({ host: 'c' });
      await admin.forgetRunner({ runner: 'c' });
      await bootInVain(t, cluster, /c has been removed from the cluster.*koi-setup add-host c/);
      const { runners, exclusions } = await cluster.untilSettled('a');
      t.deepEqual(
        runners.map(({ name }) => name),
        ['a', 'b'],
      );
      t.like(exclusions, [{ host: 'c', key: '' }]);

      await admin.admitHost({ host: 'c' });
      cluster.host('c').start();
      t.deepEqual((await cluster.untilSettled('a')).exclusions, []);
      t.deepEqual(cluster.faults(), []);
    },
  );
}

test.serial(
  'P14: a replaced machine neither runs services nor votes, and its successor does',
  async (t) => {
    const { cluster, admin } = await withDeadHost(t);
    const { certificate = '' } = cluster.pki?.tlsOf('c') ?? {};
    const key = keyFingerprint(new X509Certificate(readFileSync(certificate)));
    await admin.excludeHost({ host: 'c', key });
    await bootInVain(t, cluster, /the key of an earlier machine named c/);
    const [a, c] = [cluster.host('a'), cluster.host('c')];
    const refuses = (text: string) => (line: string) =>
      line.includes(text) && line.includes('earlier machine named c');
    await cluster.untilTrue('a refuses to call c', () =>
      a.lines('elector').some(refuses('no connection to elector c')),
    );
    await cluster.untilTrue('a refuses the calls of c', () =>
      c.lines('elector').some(refuses('no connection to elector a')),
    );
    const { cluster: seen } = await admin.getCluster({});
    t.like(
      seen?.electors.find(({ name }) => name === 'c'),
      { heard: false },
    );

    c.kill();
    await cluster.pki?.issue({ name: 'c', roles: ['elector', 'runner'] });
    c.start();
    await cluster.untilSettled('a');
    t.deepEqual(cluster.faults(), []);
  },
);
