// The one set of booted hosts on which all chapters of booted.test.ts play. d is off until it is added.
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { GuestCluster, guestNames } from '../guest-cluster.ts';
import { packRelease } from '../other-version.ts';
import { LAST_RELEASE, missingRelease } from '../released-programs.ts';
import { trialPackage } from '../trial-package.ts';
import { missingForUpgrades, NEWEST_HOME, UpgradeCluster } from '../upgrade-cluster.ts';

export const here = skipIfMissing(test.serial, missingForUpgrades(), missingRelease(LAST_RELEASE));

/** What a host needs to send notifications to itself, by name and by mail. */
export const RECEIVER_PACKAGES = ['ca-certificates', 'curl', 'dnsmasq-base'];

export let cluster: GuestCluster;
export let database: UpgradeCluster;
/** The path of the current package on this machine. */
export let presentPackage: string;
/** The path of the last release's package in all guests. */
export let lastPackage: string;

test.before('boot, and install PostgreSQL', async (t) => {
  t.timeout(900_000);
  presentPackage = trialPackage();
  cluster = await GuestCluster.open(presentPackage, [...guestNames, 'd']);
  database = new UpgradeCluster(cluster);
  [lastPackage] = await Promise.all([
    packRelease(LAST_RELEASE, join(cluster.shared, 'last'), '--deb'),
    database.installServers(...RECEIVER_PACKAGES),
  ]);
  await database.addVersion(NEWEST_HOME);
  await cluster.shutDown('d');
});

test.after.always('remove', async () => await database?.close());

export function type(host: string, line: string): Promise<string> {
  return cluster.guest(host).type(line);
}

/** Waits until all hosts work again, and checks the rows. Resolves with the master. */
export async function recovers(t: ExecutionContext): Promise<string> {
  await cluster.untilSettled();
  return await database.assertNoLoss(t, guestNames);
}

/** When the server of a host has started. */
export function serverStart(host: string): Promise<string> {
  return database.sql(host, 'select pg_postmaster_start_time()');
}

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await cluster.guest('b').attempt('koi-admin events | tail -n 40')).out);
  t.log(cluster.tell());
});
