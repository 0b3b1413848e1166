// Tests mutual TLS with a general gRPC client: it shows an administrator's certificate, and checks the
// elector's name in the other one.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { TESTER } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const run = promisify(execFile);
const BUF = fileURLToPath(new URL('../../../node_modules/.bin/buf', import.meta.url));

/** The limit of a call on a busy machine, in milliseconds. */
const CALL_MAX = 30_000;

test('buf curl verifies the elector, and is served as an administrator', async (t) => {
  const cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
  t.teardown(() => cluster.close());
  await cluster.untilSettled();
  const files = cluster.pki?.tlsOf(TESTER);
  if (files === undefined) throw new Error('the cluster has no certificates');
  const { ca, certificate, key } = files;
  const url = `https://${cluster.address('a')}/koi.admin.v1.AdminService/GetCluster`;
  const call = (servername: string) =>
    run(
      BUF,
      ['curl', '--protocol', 'grpc', '--cacert', ca, '--cert', certificate, '--key', key].concat([
        '--servername',
        servername,
        url,
      ]),
      { timeout: CALL_MAX },
    );
  const { stdout } = await call('a');
  t.is(JSON.parse(stdout).cluster.name, cluster.name);
  // The tool does not say that the name is wrong, but it refuses to continue.
  await t.throwsAsync(call('b'), { message: /Failure: / });
});
