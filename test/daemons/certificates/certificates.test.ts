// Tests the renewal of certificates in a running cluster: the CA and all certificates are replaced without a
// change of the leader or master and without any script. Certificates that expire soon are reported.
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { renderPage } from '@koi/lib/terminal/page';
import test from 'ava';
import { clusterPage } from '../../../services/admin-cli/src/render/cluster-page.ts';
import {
  loadingOf,
  whyNotLockedOut,
} from '../../../services/setup/src/own-host/certificate-trials.ts';
import { REPLACED } from '../../../services/setup/src/pki/ca-replacement.ts';
import type { CertifiedKey } from '../../../services/setup/src/pki/certificate-maker.ts';
import {
  type Pki,
  readAuthorities,
  readPki,
} from '../../../services/setup/src/pki/pki-directory.ts';
import { TESTER } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import type { TestPki } from '../cluster/test-pki.ts';

const HOSTS = ['a', 'b', 'c'];
const DAEMONS = ['elector', 'runner'] as const;
const DAY: Duration = 86_400_000;

let cluster: TestCluster;
/** The current CA. */
let authority: CertifiedKey;

test.before('start', async () => {
  cluster = await TestCluster.start({ times: { preset: 'patient' } });
  authority = pki().authority;
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

function pki(): TestPki {
  if (cluster.pki === undefined) throw new Error('the cluster has no certificates');
  return cluster.pki;
}

/** How often each daemon has loaded new certificates. */
function taken(): readonly number[] {
  return HOSTS.flatMap((host) =>
    DAEMONS.map((daemon) => {
      const lines = cluster.host(host).lines(daemon);
      return lines.filter((line) => line.includes('loaded the certificates')).length;
    }),
  );
}

/** Changes files, then waits until every daemon has loaded them and is connected again. */
async function change(files: () => Promise<void>): Promise<void> {
  const before = taken();
  await files();
  await cluster.untilTrue('every daemon has loaded the files', () =>
    taken().every((count, index) => count > (before[index] ?? 0)),
  );
  await cluster.untilSettled();
}

async function issueAll(by: CertifiedKey, lifetime?: Duration): Promise<void> {
  for (const name of HOSTS) {
    const time = lifetime === undefined ? {} : { lifetime };
    await pki().issue({ name, roles: ['elector', 'runner'], ...time }, by);
  }
  await pki().issue({ name: TESTER, roles: ['admin'] }, by);
}

/** Returns a PKI directory in which `replace-ca` is replacing one CA by another. */
function replacement(old: CertifiedKey, next: CertifiedKey): Pki {
  const directory = mkdtempSync(join(dirname(pki().ca), 'pki-'));
  for (const [name, { certificate, key }] of [
    [REPLACED, old],
    ['ca.pem', next],
  ] as const) {
    writeFileSync(join(directory, name), certificate);
    for (const { keyFile } of readAuthorities(join(directory, name))) writeFileSync(keyFile, key);
  }
  return readPki(directory);
}

/** The decisions so far, and all scripts except status. */
function history({ term, leader, epoch, master }: Cluster) {
  const scripts = cluster
    .log()
    .filter((line) => line.kind === 'killed' || line.action !== 'status');
  return { term, leader, epoch, master, scripts: scripts.length };
}

test.serial(
  'CA and certificates are replaced: no leader changes, and no script runs',
  async (t) => {
    const before = history(await cluster.untilSettled());
    const old = authority;
    const next = await pki().makeAuthority();

    const directory = replacement(old, next);
    const trial = (address = cluster.address('a')) =>
      whyNotLockedOut(directory, { name: 'a', address }, Date.now());
    const final = {
      authorities: [new X509Certificate(next.certificate).fingerprint256],
      certificate: undefined,
    };
    const loadings = () =>
      Promise.all(DAEMONS.map((daemon) => loadingOf(cluster.socket('a', daemon), final)));
    t.regex(String(await trial()), /cannot be tested/);

    await change(async () => pki().trust(old, next));
    authority = next;
    await change(() => issueAll(next));
    t.regex(String(await trial()), /still accepts a certificate from the old CA/);
    t.deepEqual(await loadings(), ['previous', 'previous']);
    const other = cluster.others(before.leader)[0] ?? '';
    await change(async () => {
      pki().trust(next);
      // A signal has the same effect as changed files.
      cluster.host(other).signal('elector', 'SIGHUP');
    });

    t.is(await trial(), undefined);
    t.regex(
      String(await trial(cluster.address('b'))),
      /cannot be tested/,
      'a failed connection is no refusal',
    );
    t.deepEqual(await loadings(), ['current', 'current']);
    t.deepEqual(history(await cluster.untilSettled()), before);
    const lines = HOSTS.flatMap((host) =>
      DAEMONS.flatMap((daemon) => cluster.host(host).lines(daemon)),
    );
    const errors = lines.filter((line) => line.includes('"level":"error"'));
    t.deepEqual(errors, []);
  },
);

test.serial('the log and get-cluster show certificates that expire within 90 days', async (t) => {
  await change(() => issueAll(authority, 6 * DAY));
  const seen = await cluster.until('it warns', ({ warnings }) => warnings.length >= HOSTS.length);
  const page = renderPage(clusterPage(seen, seen.leader, false), false);
  for (const host of HOSTS) {
    const warning = `warning: the certificate of ${host} expires in 5 days, on 20.*renew-certificates`;
    t.regex(page, new RegExp(warning));
    for (const daemon of DAEMONS) {
      const lines = cluster.host(host).lines(daemon).join('\n');
      t.regex(lines, /"level":"warn".*this host's certificate \(CN=.*\) expires in 5 days/);
    }
  }
  t.is(seen.electors.filter(({ certificateExpiry }) => certificateExpiry !== undefined).length, 3);
  t.is(seen.runners.filter(({ certificateExpiry }) => certificateExpiry !== undefined).length, 3);
});
