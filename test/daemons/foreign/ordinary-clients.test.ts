// Tests what ordinary programs do with real electors: many calls, cancelled watches, a tool that shows errors, and a
// daemon that stops. The calls go to an elector that does not lead, so they are relayed too.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Health, HealthCheckResponse_ServingStatus } from '@koi/gen/grpc/health/v1/health_pb';
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import anyTest, { type ExecutionContext } from 'ava';
import { TESTER, testerDial } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const test = anyTest.serial;
const withGrpcurl = skipIfMissing(test, missingProgram('grpcurl') && 'grpcurl');

/** The limit of a call on a busy machine, in milliseconds. */
const CALL_MAX = 30_000;

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
});
test.after.always('remove', () => cluster.close());

async function connectToFollower(t: ExecutionContext) {
  const { leader } = await cluster.untilSettled();
  const [follower = ''] = cluster.others(leader);
  const tls = testerDial(cluster.pki, cluster.name)(follower);
  const channel = openChannel(cluster.address(follower), { tls, connectTimeout: CALL_MAX });
  t.teardown(() => channel.close());
  const admin = openClient(grpcDefinition(AdminService), channel);
  return { leader, follower, admin, health: openClient(grpcDefinition(Health), channel) };
}

test('300 commands at once all reach the leader', async (t) => {
  const { admin } = await connectToFollower(t);
  const answers = await Promise.all(Array.from({ length: 300 }, () => admin.electMaster({})));
  t.is(answers.filter(({ held }) => held).length, 300);
});

test('a watch outlives a hundred others that are cancelled on its channel', async (t) => {
  const { admin } = await connectToFollower(t);
  const lasting = admin.watchCluster({})[Symbol.asyncIterator]();
  await lasting.next();
  for (let n = 0; n < 100; n += 1) for await (const _view of admin.watchCluster({})) break;
  await admin.setMaintenance({ on: true });
  let view = await lasting.next();
  while (!view.done && view.value.cluster?.maintenance !== true) view = await lasting.next();
  t.false(view.done === true);
  await lasting.return?.();
  await admin.setMaintenance({ on: false });
});

withGrpcurl('grpcurl shows the reason of an error', async (t) => {
  const files = cluster.pki?.tlsOf(TESTER);
  if (files === undefined) throw new Error('the cluster has no certificates');
  const tls = ['-cacert', files.ca, '-cert', files.certificate, '-key', files.key];
  const call = ['-d', '{"name":"zz"}', cluster.address('a'), `${AdminService.typeName}/GetNode`];
  const given = [...tls, '-authority', 'a', ...call];
  await t.throwsAsync(promisify(execFile)('grpcurl', given, { timeout: CALL_MAX }), {
    message: /"reason": "NODE_UNKNOWN"/,
  });
});

test('an elector that stops says NOT_SERVING, and ends watches with a reason', async (t) => {
  const { follower, health } = await connectToFollower(t);
  const { SERVING, NOT_SERVING } = HealthCheckResponse_ServingStatus;
  const told: HealthCheckResponse_ServingStatus[] = [];
  const ended = await t.throwsAsync(async () => {
    for await (const { status } of health.watch({})) {
      if (told.push(status) === 1) cluster.host(follower).signal('elector', 'SIGTERM');
    }
  });
  t.deepEqual(told, [SERVING, NOT_SERVING]);
  t.is(koiReason(ended)?.reason, 'STREAM_ENDED');
});
