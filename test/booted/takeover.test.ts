// Tests docs/guides/postgresql-takeover.md by typing its commands on three hosts with a running PostgreSQL cluster: koi
// takes it over without a copy, while clients read and write, and gives it back.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { makeByHand, makeWithPatroni, makeWithRepmgr, OLD_MANAGERS } from './old-clusters.ts';
import { goBack, type Takeover, takeOver } from './takeover-steps.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(900_000);
  // The page names this release's PostgreSQL.
  cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES, undefined, 'trixie');
  await fetchPackages(cluster, 'postgresql', ...OLD_MANAGERS);
  // These scripts have the name of their host in them, so copy-services must leave them alone.
  await cluster.typeEverywhere(
    () => "echo 'runner: { differs: [store, web] }' >>/etc/koi/koi.yaml && koi-admin reconfigure",
  );
});
test.after.always('remove', async () => await cluster?.close());

const olds: readonly (readonly [Takeover['section'], (made: GuestCluster) => Promise<void>])[] = [
  ['No manager', makeByHand],
  ['repmgr', makeWithRepmgr],
  ['Patroni', makeWithPatroni],
];

for (const [section, make] of olds) {
  here(`${section}: koi takes its cluster over, and gives it back`, async (t) => {
    t.timeout(900_000);
    await make(cluster);
    const takeover = { service: section.toLowerCase().replace(' ', '-'), section };
    await takeOver(t, cluster, takeover);
    await goBack(cluster, takeover);
  });
}

here('a cluster that was given back can be taken over again', async (t) => {
  t.timeout(900_000);
  await takeOver(t, cluster, { service: 'database', section: 'Patroni', isRepeated: true });
});
