// Tests how `koi-admin restart` follows a restart that fails, takes long or is interrupted; restart.txt has the rest.
import { setTimeout as sleep } from 'node:timers/promises';
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { createServer, listen } from '@koi/lib/server/server';
import anyTest, { type ExecutionContext } from 'ava';
import { ServerError, Status } from 'nice-grpc';
import { serveAdmin } from '../../../services/elector/src/io/admin/admin-stage.fixture.ts';
import { startFake } from './fake-elector.ts';
import { koiAdmin, startKoiAdmin } from './koi-admin.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

/** The cluster, with a as master and a restart at this step. */
function seen(step: RestartStep, more: object = {}) {
  const restart = { number: 1n, step, left: ['b', 'a'], ...more };
  const runners = [{ name: 'a' }, { name: 'b' }];
  return { cluster: { revision: 12n, leader: 'a', master: 'a', runners, restart }, elector: 'a' };
}

/** Starts the command, and waits until b is being stopped. */
async function following(t: ExecutionContext, ...words: readonly string[]) {
  const fake = await startFake(t, { cluster: seen(RestartStep.STOP) });
  fake.views.write(seen(RestartStep.STOP));
  const run = startKoiAdmin(['restart', '--elector', fake.address, ...words]);
  await run.until('stopping b');
  return { fake, run };
}

test('if a host does not come back, it reports the state and the command that continues', async (t) => {
  const { fake, run } = await following(t);
  fake.views.write(seen(RestartStep.OVER, { failure: 'b has failed: no disk' }));
  const { exit, out, err } = await run.result;
  t.is(exit, 1);
  t.is(out, 'restarting all hosts (revision 12)\nstopping b\n');
  t.regex(err, /^koi-admin: error: b has failed: no disk$/m);
  t.regex(err, /^koi-admin: hint: a is master$/m);
  t.regex(err, /^koi-admin: hint: restarted: none; still to do: b, a$/m);
  t.regex(err, /^koi-admin: hint: to continue, run `koi-admin restart b a`$/m);
  t.deepEqual(fake.commands, ['restart']);
});

test('Ctrl-C ends the command, and not the restart', async (t) => {
  const { fake, run } = await following(t);
  run.interrupt();
  const { exit, err } = await run.result;
  t.is(exit, 130);
  t.regex(err, /restarting all hosts \(revision 12\) continues in the background/);
  t.deepEqual(fake.commands, ['restart']);
});

test('the end of a later restart is not taken for its own', async (t) => {
  const { fake, run } = await following(t);
  fake.views.write(seen(RestartStep.OVER, { number: 2n }));
  const { exit, err } = await run.result;
  t.is(exit, 1);
  t.regex(err, /the leader no longer has a record of this restart/);
});

test('--timeout limits each step, and not their sum', async (t) => {
  const { fake, run } = await following(t, '--timeout', '3s');
  for (const step of [RestartStep.START, RestartStep.SWITCHOVER, RestartStep.STOP]) {
    await sleep(1_200);
    fake.views.write(seen(step));
  }
  const { exit, out, err } = await run.result;
  t.is(exit, 1);
  t.regex(out, /another host is taking over from b\nstopping b\n$/);
  t.regex(err, /did not complete within 3 ?s/);
});

test('a leader of an earlier release is named as the cause, also behind another elector', async (t) => {
  const server = createServer();
  const unknown = () => {
    throw new ServerError(Status.UNIMPLEMENTED, 'no such method');
  };
  const methods = Object.keys(AdminService.method).map((name) => [name, unknown]);
  server.add(AdminService, Object.fromEntries(methods));
  const leader = await listen(server, '127.0.0.1:0');
  t.teardown(() => leader.destroy());
  const addresses = new Map([['a', leader.address]]);
  (await serveAdmin(t, 'b', addresses)).state.leader = 'a';
  for (const address of addresses.values()) {
    const { exit, err } = await koiAdmin(['restart', '--no-wait', '--elector', address]);
    t.is(exit, 1);
    t.regex(err, /an earlier release of koi.*upgrade koi on all electors/s);
  }
});
