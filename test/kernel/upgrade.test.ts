// Upgrades a cluster of the last release while an application writes files. The master has an armed watchdog, and the
// standby has files that the last release has set aside.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { packRelease } from '../booted/other-version.ts';
import { LAST_RELEASE, missingRelease } from '../booted/released-programs.ts';
import { KernelCluster, LEASE, PRESENT, writing } from './kernel-cluster.ts';
import { missingForKernel } from './kernel-layer.ts';
import { sinceBoot } from './sightings.ts';
import { assertNoReset, untilWatchdogIs } from './watchdog-checks.ts';

const withKernel = skipIfMissing(test.serial, missingForKernel(), missingRelease(LAST_RELEASE));

/** Writes the files 1, 2, 3 and so on, each with its number. */
const WRITER = `my $number = () = glob('/srv/uploads/[0-9]*');
while (++$number) {
  open(my $file, '>', "/srv/uploads/$number") or die;
  print $file "$number\\n";
  close $file;
  sleep 2;
}`;

const SERVICES = `set -e
  mkdir /srv/uploads
  cd /etc/koi/services
  ${writing('50-files/koi-service.yaml', 'agent: files\nfirst-host: a\ndirectory: /srv/uploads')}
  ${writing('80-writer/koi-service.yaml', 'agent: command\ncommand: [/usr/bin/perl, write.pl]')}
  ${writing('80-writer/write.pl', WRITER)}`;

const ASIDE = 'grep -rh "" /var/lib/koi-files/*/aside --include=old-upload';
const WRITERS = 'pgrep -f "^/usr/bin/perl (write|send).pl"';

const place = mkdtempSync(join(tmpdir(), 'koi-release-'));
let cluster: KernelCluster;

test.after.always(async () => {
  rmSync(place, { recursive: true });
  await cluster?.close();
});

withKernel('the last release arms a watchdog, and sets a file aside', async (t) => {
  cluster = await KernelCluster.open({
    deb: await packRelease(LAST_RELEASE, join(place, 'last'), '--deb'),
    // An emulated koi-runner starts too slowly for the usual lease.
    lease: 5 * LEASE,
    async prepare(a, b) {
      await Promise.all([a.type(SERVICES), b.type(SERVICES)]);
      await b.type('echo only on b >/srv/uploads/old-upload');
    },
    beforeStandby: ({ c }) => c.type('koi-setup watchdog --yes'),
  });
  await untilWatchdogIs(cluster, 'active');
  t.not((await cluster.c.type('koi-admin --version')).trim(), VERSION);
  t.is(await cluster.b.type(ASIDE), 'only on b\n');
});

withKernel('all hosts are upgraded without a reset, and no service restarts', async (t) => {
  const { a, b, c } = cluster;
  const { epoch } = await cluster.until('a is master', ({ master }) => master === 'a');
  const writers = await a.type(WRITERS);
  const turns = await assertNoReset(t, cluster, async () => {
    for (const host of [b, c, a]) {
      await host.type(`dpkg -i ${PRESENT}`);
      await cluster.untilReady('a');
    }
  });
  t.is(turns, 'a');
  t.is(await a.type(WRITERS), writers);
  const after = await cluster.until('both runners are new', ({ runners }) => {
    return runners.every(({ build }) => build?.version === VERSION);
  });
  t.is(after.epoch, epoch);
  await untilWatchdogIs(cluster, 'active');
  t.regex(await c.type('koi-admin why a'), /watchdog.*\barmed\b/);
});

withKernel('the file that was set aside is still reported, and can be restored', async (t) => {
  const { a, b, c } = cluster;
  t.regex(await c.type('koi-admin why b'), /set aside/);
  t.is(await b.type(ASIDE), 'only on b\n');
  await c.type('koi-setup restore-files --all --yes');
  t.is(await a.type('cat /srv/uploads/old-upload'), 'only on b\n');
});

withKernel('after a switchover, the standby has every file of the writer', async (t) => {
  const { a, b, c } = cluster;
  const since = sinceBoot();
  const written = (await a.type('cat /srv/uploads/[0-9]* | wc -l')).trim();
  await c.type('koi-admin promote b --wait');
  await cluster.untilReady('b');
  const wanted = Array.from({ length: Number(written) }, (_, index) => `${index + 1}\n`);
  t.true(wanted.length > 10);
  t.is(await b.type(`cd /srv/uploads && cat $(seq ${written})`), wanted.join(''));
  t.regex(cluster.turnsSince(since), /^(a )?b$/);
});
