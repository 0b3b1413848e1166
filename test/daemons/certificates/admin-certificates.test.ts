// Tests koi-admin on another host with certificates: every fault in its own certificate or in the elector's
// leads to a message that says what to do.
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { builtPrograms } from '../cluster/built-programs.ts';
import { TESTER } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import type { TestNode, TestPki, TestTls } from '../cluster/test-pki.ts';

/** Long enough for a busy machine. */
const TIMEOUT = '20s';

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
  await cluster.untilSettled();
});
test.after.always('remove', () => cluster.close());

function pki(): TestPki {
  if (cluster.pki === undefined) throw new Error('the cluster has no certificates');
  return cluster.pki;
}

/** The configuration on an administrator's own computer: the electors, and a certificate. */
function configurationOf(name: string, tls: TestTls | 'insecure', own = cluster.name): string {
  const electors = ['a', 'b', 'c'].map((elector) => ({
    name: elector,
    address: cluster.address(elector),
  }));
  const folder = join(dirname(pki().ca), name);
  mkdirSync(folder, { recursive: true });
  const file = join(folder, 'koi.yaml');
  const elector = { socket: join(folder, 'none.sock') };
  writeFileSync(file, JSON.stringify({ cluster: own, name, electors, elector, tls }));
  return file;
}

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

function run(...args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    const words = [builtPrograms.admin, '--timeout', TIMEOUT, ...args];
    const child = execFile(process.execPath, words, { encoding: 'utf8' }, (_error, out, err) => {
      resolve({ code: child.exitCode ?? -1, out, err });
    });
  });
}

async function issued(node: TestNode): Promise<string> {
  return configurationOf(node.file ?? node.name, await pki().issue(node));
}

test("any elector serves an administrator, and commands carry the administrator's name", async (t) => {
  const file = configurationOf(TESTER, pki().tlsOf(TESTER));
  const looked = await run('--config', file, 'get-cluster', '-o', 'json');
  t.is(looked.code, 0, looked.err);
  t.is(JSON.parse(looked.out).cluster.electors.length, 3);
  for (const elector of ['a', 'b', 'c']) {
    const ran = await run('--config', file, '--elector', cluster.address(elector), 'recover', 'a');
    t.is(ran.code, 0, ran.err);
  }
  const events = await run('--config', file, 'events', '-o', 'json');
  const texts = events.out
    .trimEnd()
    .split('\n')
    .map((line): string => JSON.parse(line).text);
  const mine = texts.filter((text) => text.includes(`recovered a`));
  t.is(mine.length, 3);
  for (const text of mine) t.true(text.endsWith(`(admin/${TESTER})`), text);
});

test("a runner's certificate is not enough, and the message says what to do", async (t) => {
  const file = configurationOf('a', pki().tlsOf('a'));
  // Without `--elector`, koi-admin would blame the missing socket of a's elector.
  const { code, err } = await run('--config', file, '--elector', cluster.address('b'), 'why');
  t.is(code, 1, err);
  t.regex(
    err,
    /^koi-admin: error: the admin API needs an administrator's certificate, but this one is for/,
  );
  t.regex(err, /koi-setup pki issue NAME --admin/);
});

for (const [flaw, said] of [
  ['expired', /its certificate expired on .*pki bundle bob --tls-only/],
  ['not-yet-valid', /its certificate is not valid before/],
] as const) {
  test(`the electors refuse a certificate: ${flaw}`, async (t) => {
    const file = await issued({ name: 'bob', roles: ['admin'], flaw, file: `bob-${flaw}` });
    const { code, err } = await run('--config', file, 'get-cluster');
    t.is(code, 1);
    t.regex(err, said);
    t.regex(err, /^koi-admin: hint: run `koi-setup pki show`/m);
  });
}

for (const [flaw, said] of [
  ['other-ca', /is signed by .*ca\.pem does not contain that CA/],
  ['other-cluster', /is for "other", but the configuration is for "koi-test-/],
] as const) {
  test(`koi-admin refuses a certificate before it sends anything: ${flaw}`, async (t) => {
    const file = await issued({ name: 'bob', roles: ['admin'], flaw, file: `bob-${flaw}` });
    const { code, err } = await run('--config', file, 'get-cluster');
    t.is(code, 1);
    t.regex(err, said);
  });
}

test('without a certificate the message says that one is needed', async (t) => {
  const { code, err } = await run('--config', configurationOf('plain', 'insecure'), 'get-cluster');
  t.is(code, 1);
  t.regex(err, /it connected without TLS, but TLS is required here/);
});

test('an elector with the wrong name is not asked', async (t) => {
  const file = configurationOf(`${TESTER}-2`, pki().tlsOf(TESTER));
  const swapped = JSON.stringify({
    cluster: cluster.name,
    name: TESTER,
    electors: [{ name: 'c', address: cluster.address('a') }],
    elector: { socket: join(dirname(file), 'none.sock') },
    tls: pki().tlsOf(TESTER),
  });
  writeFileSync(file, swapped);
  const { code, err } = await run('--config', file, 'get-cluster');
  t.is(code, 3);
  t.regex(err, /its certificate is for elector\/a, runner\/a, not for elector\/c/);
});

test('a person is warned during the last 30 days of a certificate, with the remedy', async (t) => {
  const day = 86_400_000;
  const seenBy = async (name: string, days: number) => {
    const file = await issued({
      name,
      roles: ['admin'],
      lifetime: days * day,
      file: `${name}-${days}`,
    });
    const { leader } = await cluster.untilSettled();
    return (await run('--config', file, '--elector', cluster.address(leader), 'get-cluster')).out;
  };
  const warning = /certificate of carol expires in 19 days.*pki bundle carol/s;
  t.regex(await seenBy('carol', 20), warning);
  const later = await seenBy('dave', 60);
  t.regex(later, warning, 'the warning does not end with the connection');
  t.notRegex(later, /certificate of dave/);
  t.notRegex(await seenBy('carol', 365), /certificate of carol/);
});
