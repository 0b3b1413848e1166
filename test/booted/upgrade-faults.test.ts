// Tests major upgrades that do not take the straight way, on hosts with the configuration in the data directory.
// KOI_UPGRADE_FAULTS=all tries every interruption, of which test/booted/story has one.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { guestNames } from './guest-cluster.ts';
import { ADMIT } from './postgres-guests.ts';
import { missingForUpgrades, UpgradeCluster } from './upgrade-cluster.ts';
import { INTERRUPTIONS, interrupt, upgradeWith } from './upgrade-interruption.ts';

const here = skipIfMissing(test.serial, missingForUpgrades());
let cluster: UpgradeCluster;

/** With the configuration inside, as in Red Hat's family. */
const DATA = '/srv/pg/data';

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await UpgradeCluster.open({
    before: 'pg_dropcluster --stop $(ls /etc/postgresql) main && install -d -o postgres /srv/pg',
    // Without a cluster of Debian's, nothing else says which of the two versions is meant.
    settings: (version) => `cluster: ${version}/main\ndata: ${DATA}\nconfiguration: ${DATA}\n`,
  });
  await cluster.untilInSync();
  await cluster.startClients();
});
test.after.always('remove', async () => await cluster?.close());

// After this step an upgrade continues, so that the way back is taken too.
const TRIED = INTERRUPTIONS.filter(
  ({ moment, victim }) =>
    process.env['KOI_UPGRADE_FAULTS'] === 'all' || (moment.step === 'open' && victim === 'command'),
);

for (const interruption of TRIED) {
  here(`${interruption.title}, and again on the way back`, async (t) => {
    t.timeout(900_000);
    const { isBack, host, victim } = await upgradeWith(t, cluster, interruption);
    if (interruption.moment.step === 'open') t.false(isBack);
    if (isBack) return;
    const command = cluster.command('go-back');
    const log = await interrupt(cluster, { host, command }, { step: 'undo' }, victim);
    await cluster.type('go-back', host);
    await cluster.writer.untilWrites(performance.now(), 120_000);
    await cluster.assertNoLoss(t, guestNames, { since: performance.now(), log });
    await cluster.guests.typeEverywhere(() => `rm -rf ${DATA}-${cluster.version}`);
  });
}

here('the hosts end the pause by themselves if the command is killed', async (t) => {
  t.timeout(900_000);
  const host = await cluster.untilInSync();
  const since = performance.now();
  const command = cluster.command('upgrade');
  const log = await interrupt(cluster, { host, command }, { step: 'convert' });
  await cluster.writer.untilWrites(performance.now(), 90_000);
  await cluster.assertNoLoss(t, guestNames, { since, log });
  t.regex((await cluster.attempt('upgrade')).err, /the interrupted upgrade has been rolled back/);
});

here('a conversion that fails goes back by itself, also without a terminal', async (t) => {
  t.timeout(900_000);
  const primary = await cluster.untilInSync();
  const since = performance.now();
  const guest = cluster.guests.guest(primary);
  // pg_upgrade refuses this type, which arrives after the checks. The reader of the output ends at the same time.
  const running = guest.attempt(
    `${cluster.command('upgrade')} 2>errors | sed '/^prepares/q' >seen`,
  );
  await guest.untilSucceeds('grep prepares seen');
  await cluster.sql(primary, 'create table late (one regproc)');
  await running;
  t.regex(
    await guest.type('cat errors'),
    /pg_upgrade failed.*public\.late\.one.*did not take place/s,
  );
  await cluster.assertNoLoss(t, guestNames, { since });
  await cluster.sql(await cluster.untilInSync(), 'drop table late');
});

here('data that were converted by hand are handed to koi', async (t) => {
  t.timeout(900_000);
  const primary = await cluster.untilInSync();
  const { bin, version } = cluster;
  const data = `${DATA}-${version}`;
  const guest = cluster.guests.guest(primary);
  const adopt = cluster.command('adopt').replace('--adopt a', `--adopt ${primary}`);
  const since = performance.now();
  await cluster.writer.untilWrites(since, 60_000);
  t.regex((await guest.attempt(adopt)).err, /is the primary, and may have taken writes/);
  await guest.type('koi-admin maintenance on --wait');
  t.regex((await guest.attempt(adopt)).err, /there is no data in/);
  const old = `/usr/lib/postgresql/${cluster.packaged}/bin`;
  await guest.type(`cd /tmp && runuser -u postgres -- sh -ec '
    ${old}/pg_ctl stop -D ${DATA}
    ${bin}/initdb --no-sync -A peer ${data}
    ${bin}/pg_upgrade --link --no-sync -b ${old} -B ${bin} -d ${DATA} -D ${data}
    echo ${ADMIT} >>${data}/pg_hba.conf'`);
  await guest.type(adopt);
  await cluster.assertNoLoss(t, guestNames, { since });
  for (const name of guestNames) t.is(await cluster.versionOn(name), version);
});
