// Tests a Python client with real daemons: it is generated with the commands in docs/reference/api.md and Debian's
// protoc, and runs the program in examples/python.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { missingPythonGrpc, PYTHON } from './python-grpc.ts';

const run = promisify(execFile);

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** The limit of a program on a busy machine, in milliseconds. */
const RUN_MAX = 60_000;

const program = skipIfMissing(test, missingPythonGrpc());

program('a Python client made by the documented commands does what the page says', async (t) => {
  const out = mkdtempSync(join(tmpdir(), 'koi-client-'));
  t.teardown(() => rmSync(out, { recursive: true, force: true }));
  await run('sh', ['-euc', new MarkedPage('reference/api.md').block('generate')], {
    cwd: ROOT,
    env: { ...process.env, OUT: out },
  });

  const cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
  t.teardown(() => cluster.close());
  const tls = await cluster.pki?.issue({ name: 'monitor', roles: ['reader'] });
  t.truthy(tls);
  if (tls === undefined) return;
  const client = (...args: readonly string[]) =>
    run(PYTHON, [join(ROOT, 'examples/python/client.py'), ...args], {
      env: { ...process.env, PYTHONPATH: out },
      timeout: RUN_MAX,
      killSignal: 'SIGKILL',
    });
  const uri = (elector: string) => `spiffe://${cluster.name}/elector/${elector}`;
  const { leader, master } = await cluster.untilSettled();
  for (const elector of ['a', 'b', 'c']) {
    const files = [tls.ca, tls.certificate, tls.key];
    const { stdout } = await client(cluster.address(elector), uri(elector), ...files);
    const lines = stdout.split('\n');
    t.is(lines[0], `leader ${leader} master ${master} epoch 1`);
    t.regex(lines[1] ?? '', new RegExp(`^why .*${master}`));
    t.regex(lines[2] ?? '', /^refused NOT_FOUND True there is no runner named nobody/);
    t.regex(lines[3] ?? '', /^event 1 leader [abc] leads \(term \d+\)/);
  }

  // A server with another name is refused, and so is a server without TLS, with a reason.
  const files = [tls.ca, tls.certificate, tls.key];
  const other = await t.throwsAsync(client(cluster.address('a'), uri('b'), ...files));
  t.regex(other?.message ?? '', /Peer name \[spiffe:.*elector\/b\] is not in peer certificate/);
  const plain = await t.throwsAsync(client(cluster.address('a')));
  t.regex(
    plain?.message ?? '',
    /UNAUTHENTICATED[\s\S]*it connected without TLS, but TLS is required/,
  );
});
