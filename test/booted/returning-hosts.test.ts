// Tests P14 on booted hosts with PostgreSQL: a removed host and a replaced machine boot again while a client writes.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster } from './guest-cluster.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());

let cluster: GuestCluster;
let database: PostgresGuests;

const type = (host: string, line: string) => cluster.guest(host).type(line);

async function lose(name: string): Promise<void> {
  await cluster.cutPower(name);
  await cluster.until(`${name} is no longer in sync`, ({ replicated, electors }) => {
    const isHeard = electors.some((one) => one.name === name && one.heard);
    return !isHeard && replicated[0]?.inSync.includes(name) === false;
  });
}

/** Boots a host, and checks that its runner gives up for this reason without starting PostgreSQL. */
async function bootInVain(t: ExecutionContext, name: string, reason: RegExp): Promise<void> {
  await cluster.switchOn(name);
  await cluster.guest(name).untilSucceeds('systemctl is-failed koi-runner');
  t.regex(await type(name, 'journalctl -b -u koi-runner'), reason);
  t.is(await type(name, 'pgrep -c -x postgres; true'), '0\n');
  t.not((await cluster.guest(name).attempt('koi-admin demote')).code, 0);
}

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await GuestCluster.open(trialPackage(), ['a', 'b', 'c', 'd']);
  database = new PostgresGuests(cluster);
  await database.installServers();
  await type('a', 'apt-get install -y ./koi.deb && koi-setup init a b c --package koi.deb');
  await type('a', 'koi-setup add-service postgresql --yes');
  await database.createTable(await database.untilInSync(['a', 'b', 'c']));
  await database.untilInSync(['a', 'b', 'c']);
  await type('d', 'systemctl stop postgresql');
  await database.startClients();
});

test.after.always('remove', async () => await database?.close());

here('P14: a dead voter that was removed stays out, until add-host admits it', async (t) => {
  t.timeout(600_000);
  await lose('c');
  t.regex(await type('a', 'koi-setup remove-host c'), /The cluster refuses it until.*with --vote/);
  await bootInVain(t, 'c', /c has been removed from the cluster/);
  await cluster.guest('c').untilSucceeds('koi-admin get-cluster 2>&1 | grep "c has been removed"');
  t.like(await cluster.membership(), { electors: 'ab', runners: 'ab' });
  await type('a', 'koi-setup add-host c --vote');
  t.like(await cluster.membership(), { electors: 'abc', runners: 'abc' });
  await database.assertNoLoss(t, ['a', 'b', 'c']);
});

here(
  'P14: a replaced machine stays out while its successor is off, until add-host admits it',
  async (t) => {
    t.timeout(600_000);
    const [old, successor] = ['c', 'd'].map((name) => cluster.network.addressOf(name));
    await type('a', `ssh-keyscan ${old} ${successor} >>.ssh/known_hosts`);
    await lose('c');
    await type('a', `koi-setup add-host c=${successor} --package koi.deb --yes`);
    await cluster.cutPower('d');
    await cluster.until(
      'c is no longer in sync',
      ({ replicated }) => replicated[0]?.inSync.length === 2,
    );
    await bootInVain(t, 'c', /the key of an earlier machine named c/);
    await type('a', `koi-setup add-host c=${old}`);
    await database.assertNoLoss(t, ['a', 'b', 'c']);
  },
);
