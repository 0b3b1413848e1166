// Tests that koi-admin shows the elector's verdict, refuses outdated daemons, and keeps a healthy cluster short.
import { VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import anyTest, { type ExecutionContext } from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin, writeConfig } from './koi-admin.ts';
import { judged } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

async function getCluster(t: ExecutionContext, part: object, ...flags: readonly string[]) {
  const cluster = { name: 'shop', leader: 'a', master: 'a', ...part };
  const { address } = await startFake(t, { cluster: { cluster, elector: 'a' } });
  return await koiAdmin(['get-cluster', ...flags, '--elector', address]);
}

test('a verdict of a later release counts as UNKNOWN', async (t) => {
  const verdict = { state: VerdictState.UNKNOWN + 1, reason: 'news' };
  t.like(await getCluster(t, { verdict }, '--check'), { exit: 3, out: 'UNKNOWN: news\n' });
});

test('an answer without a verdict counts as UNKNOWN', async (t) => {
  const out = 'UNKNOWN: the elector has sent no verdict\n';
  t.like(await getCluster(t, {}, '--check'), { exit: 3, out });
});

for (const [version, build] of [
  ['0.1.0', undefined],
  ['0.2.0', { version: '0.2.0' }],
] as const) {
  test(`an elector with koi ${version} is refused, with advice on the upgrade`, async (t) => {
    const electors = [{ name: 'a', ...(build && { build }) }];
    const view = { cluster: { leader: 'a', electors }, elector: 'a' };
    const local = { program: 'koi-elector', name: 'a', version };
    const fake = await startFake(t, { cluster: view, local }, 'socket');
    fake.views.write(view);
    const sockets = {
      elector: { socket: fake.address.slice('unix:'.length) },
      runner: { socket: '/nonexistent' },
    };
    const config = writeConfig(
      t,
      JSON.stringify({
        cluster: 'shop',
        name: 'a',
        electors: [{ name: 'a', address: '127.0.0.1:9' }],
        ...sockets,
      }),
    );
    for (const command of ['status', 'status --check', 'watch', 'promote b --wait', 'local']) {
      const { exit, err } = await koiAdmin([...command.split(' '), '--config', config]);
      t.is(exit, 1, command);
      t.regex(err, RegExp(`koi ${version} on \\w+ a is too old .* to 0.3.0 first .* or stop koi`));
    }
    t.deepEqual(fake.commands, []);
  });
}

test('five healthy hosts with four services fit on one screen', async (t) => {
  const names = [...'abcde'];
  const busy = { longestAway: { nanos: 299_000_000 }, sinceAway: { seconds: 17n } };
  const build = { version: '0.3.0' };
  const electors = names.map((name) => ({ name, heard: true, charter: true, build, ...busy }));
  const well = { state: ServiceState.STARTED, promotable: true, action: 'status' };
  const services = ['postgresql', 'redis', 'address', 'shop'].map((name) => ({ name, ...well }));
  const runners = names.map((name) => ({ name, state: RunnerState.STANDBY, services, ...busy }));
  const { out } = await getCluster(t, {
    electors,
    runners,
    ...judged({ state: VerdictState.READY }),
  });
  t.regex(out, /^(.{1,80}\n){1,23}$/);
  t.regex(out, /postgresql, redis, address, shop {2}started/);
  t.notRegex(out, /299 ms/);
  t.regex((await getCluster(t, { electors, runners }, '-o', 'wide')).out, /stalled for 299 ms/);
});
