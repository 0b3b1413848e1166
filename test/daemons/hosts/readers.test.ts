// Tests real electors with as many readers as they accept: no lease is lost, and an administrator is still served.
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import * as limits from '@koi/lib/rpc/limits';
import anyTest, { type ExecutionContext } from 'ava';
import { Status } from 'nice-grpc';
import { call, open } from '../../programs/tls/bounded-server.ts';
import { shownOf } from '../attacks/attack-orders.ts';
import { dial } from '../attacks/raw-caller.ts';
import { grpcMessage } from '../attacks/raw-frame.ts';
import { TESTER } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const test = anyTest.serial;
const ADMIN = '/koi.admin.v1.AdminService/';
const EMPTY = grpcMessage(new Uint8Array());

/** Each program has this many watches. That is below its own limit, so a refusal comes from the limit of all. */
const EACH = 16;
const PROGRAMS = Array.from({ length: limits.WATCHES_MAX / EACH }, (_, n) => `p${n}`);

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ web: false, http: true });
  for (const name of PROGRAMS) await cluster.pki?.issue({ name, roles: ['admin'] });
});
test.after.always('remove', () => cluster.close());

async function connectAs(t: ExecutionContext, name: string, elector: string) {
  const [host = '', port] = cluster.address(elector).split(':');
  const socket = await dial(
    { host, port: Number(port) },
    cluster.pki && shownOf(cluster.pki.tlsOf(name)),
  );
  const session = connect('http://koi', { createConnection: () => socket }).on('error', () => {});
  t.teardown(() => session.destroy());
  return session;
}

async function watch(session: ClientHttp2Session, method: string) {
  const stream = open(session, ADMIN + method).end(EMPTY);
  await once(stream, 'data', { signal: AbortSignal.timeout(30_000) });
  return stream;
}

async function switchOver(t: ExecutionContext, elector: string): Promise<void> {
  const { master, term, epoch } = await cluster.untilSettled();
  const [runner = ''] = cluster.others(master);
  await cluster.admin.of(elector).promoteRunner({ runner });
  t.like(await cluster.untilSettled(runner), { term, epoch: epoch + 1n });
}

for (const place of ['leader', 'follower']) {
  const begin = async (t: ExecutionContext) => {
    const { leader } = await cluster.untilSettled();
    const [elector = ''] = place === 'leader' ? [leader] : cluster.others(leader);
    const sessions = await Promise.all(PROGRAMS.map((name) => connectAs(t, name, elector)));
    return { elector, callers: sessions.flatMap((one) => Array.from({ length: EACH }, () => one)) };
  };

  test(`a ${place} that is full of watches refuses more, but serves an administrator`, async (t) => {
    const { elector, callers } = await begin(t);
    const watches = [];
    for (const method of ['WatchCluster', 'WatchEvents']) {
      watches.push(...(await Promise.all(callers.map((one) => watch(one, method)))));
      const refused = await call(await connectAs(t, 'p0', elector), ADMIN + method, EMPTY);
      t.is(refused.status, Status.RESOURCE_EXHAUSTED);
      t.regex(refused.message, / which all callers share, /);
      await watch(await connectAs(t, TESTER, elector), method);
    }
    await switchOver(t, elector);
    t.false(watches.some(({ closed }) => closed));
  });

  test(`programs that poll a ${place} without a pause cost no lease`, async (t) => {
    const { elector, callers } = await begin(t);
    const methods = ['GetCluster', 'Explain', 'ListEvents'];
    const over = new AbortController();
    t.teardown(() => over.abort());
    const statuses = new Set<number | undefined>();
    const poll = async (ask: () => Promise<{ status: number | undefined }>) => {
      while (!over.signal.aborted) statuses.add((await ask()).status);
    };
    const get = async (path: string) => {
      const response = await fetch(`http://${cluster.httpAddress(elector)}${path}`);
      await response.text();
      return response;
    };
    const polling = Promise.all([
      ...callers.map((one, n) => poll(() => call(one, ADMIN + methods[n % methods.length], EMPTY))),
      ...['/metrics', '/ui/events', '/cluster'].map((path) => poll(() => get(path))),
    ]);
    await delay(2_000);
    await switchOver(t, elector);
    over.abort();
    await polling;
    t.deepEqual([...statuses].sort(), [Status.OK, 200]);
  });
}

test('a command does not wait behind the reads of its certificate', async (t) => {
  const session = await connectAs(t, 'p0', (await cluster.untilSettled()).leader);
  // Without a request, these calls keep their places.
  for (let n = 0; n < limits.CALLS_RUNNING_MAX; n += 1) open(session, `${ADMIN}GetCluster`);
  t.is((await call(session, `${ADMIN}ElectMaster`, EMPTY)).status, Status.OK);
});
