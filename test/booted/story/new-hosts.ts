// The first chapter: hosts that only have Debian, an ssh server and each other's names become a cluster. It gets its
// database under the last release, and is upgraded under a writing client.
import { basename, join } from 'node:path';
import { VERSION } from '@koi/lib/base/version';
import { ROOT } from '../../../packaging/bundles.ts';
import { guestNames, LONG_LEASES } from '../guest-cluster.ts';
import { install, PRESENT, rollOut } from '../package-rollout.ts';
import { DATABASE, passfileLine } from '../postgres-guests.ts';
import { LAST_VERSION } from '../released-programs.ts';
import {
  cluster,
  database,
  here,
  lastPackage,
  presentPackage,
  serverStart,
  type,
} from './story-hosts.ts';

/** As on a machine with a copy of the repository. */
const SETUP = `${process.execPath} ${join(ROOT, 'services/setup/dist/koi-setup.js')}`;

here('init prints its lines, then does them, and does nothing twice', async (t) => {
  const init = `init a b c --package /root/${basename(presentPackage)}`;
  const lines = await type('a', `${SETUP} ${init} --dry-run`);
  t.regex(lines, /^# installs koi_\S+ on a\nssh root@a '.*apt-get install -y .*' <\/root\/koi_/m);
  t.is(await type('a', 'ls /usr/lib/koi 2>/dev/null || true'), '', 'nothing was done');
  const said = await type('a', `${SETUP} ${init}`);
  for (const name of guestNames) t.regex(said, new RegExp(`^starts koi on ${name}$`, 'm'));
  t.regex(said, /\n +cluster koi, as a sees it\n +leader: [abc] /);

  await cluster.typeEverywhere(() => 'systemctl stop koi-runner koi-elector');
  await cluster.addServices();
  await cluster.typeEverywhere(
    () => `sed -i '/^timing: virtual$/d' /etc/koi/koi.yaml &&
      echo 'timing: { ${LONG_LEASES}, initialPromotion: 1s }' >>/etc/koi/koi.yaml &&
      systemctl start koi-elector koi-runner`,
  );
  await cluster.untilSettled();
  await type('a', 'koi-admin promote a --wait');
  const before = await cluster.untilSettled();
  await type('a', `koi-admin ${init}`);
  const after = await cluster.untilSettled();
  t.deepEqual([after.master, after.epoch], [before.master, before.epoch]);
  const { code, err } = await cluster.guest('a').attempt('koi-setup init a b nowhere');
  t.is(code, 1);
  t.regex(err, /cannot log in to nowhere: .*\n.*ssh root@nowhere must work/);
});

here('downgraded to the last release, no service notices', async (t) => {
  await rollOut(t, cluster, LAST_VERSION, (name) => install(cluster, name, lastPackage));
});

here('the last release makes a primary with two standbys', async (t) => {
  await cluster.typeEverywhere(() => passfileLine('secret'));
  await cluster.addService('50-postgresql', `${DATABASE}cluster: ${database.packaged}/main\n`);
  await type('a', 'koi-admin reconfigure --all');
  await database.createTable(await database.untilInSync());
  await database.untilInSync();
  await database.startClients();
  t.is(await database.assertNoLoss(t, guestNames), 'a');
});

here('upgraded from the last release, no service notices and no server restarts', async (t) => {
  const before = await Promise.all(guestNames.map(serverStart));
  await rollOut(t, cluster, VERSION, (name) => install(cluster, name, PRESENT));
  await database.assertNoLoss(t, guestNames);
  t.deepEqual(await Promise.all(guestNames.map(serverStart)), before);
});
