// The last chapter: koi-setup changes the cluster over ssh while the client writes. d replaces a, PostgreSQL gets a new
// major version, and one host goes on alone. test/programs/setup tries every interruption of these plans on hosts in
// memory.

import { MarkedPage } from '../../static/man/marked-page.ts';
import { assertWithin } from '../../suite/deadline.ts';
import { SWITCHOVER_MAX } from '../postgres-guests.ts';
import { POWER_CUT_IN_CONVERSION, upgradeWith } from '../upgrade-interruption.ts';
import { cluster, database, here, type } from './story-hosts.ts';

const troubleshooting = new MarkedPage('operation/troubleshooting.md');

/** The hosts after d has replaced a. */
const LATER = ['b', 'c', 'd'];

const attempt = (host: string, line: string) => cluster.guest(host).attempt(line);

here('a host is added, also after an interruption, and the master stays', async (t) => {
  // These scripts have the name of their host in them, so d cannot get a copy.
  await type('a', 'rm -r /etc/koi/services/{10-store,20-web}');
  t.regex(await type('a', 'koi-setup copy-services --delete --yes'), /removes 20-web/);
  await type('a', 'koi-admin promote a --force --wait');
  await database.untilInSync();
  await cluster.switchOn('d');
  const before = await cluster.membership();
  const since = performance.now();
  // Its output ends when one elector has restarted with the new list, and so does the command.
  await type(
    'a',
    "koi-setup add-host d --vote --package koi.deb | grep -m 2 '^restarts koi-elector'",
  );
  t.regex(
    (await attempt('b', 'koi-setup remove-host c')).err,
    /an earlier command has not finished: koi-setup add-host d --vote/,
  );
  await type('b', 'koi-setup add-host d --vote');
  t.deepEqual(await cluster.membership(), { ...before, electors: 'abcd', runners: 'abcd' });
  await database.assertNoLoss(t, ['a', ...LATER]);
  assertWithin('the longest wait of the client', database.writer.gapSince(since), SWITCHOVER_MAX);
});

here('the master is removed, and keeps neither its keys nor its slots', async (t) => {
  t.regex(await type('d', 'koi-setup remove-host a'), /a has been removed/);
  t.like(await cluster.membership(), { maintenance: false, electors: 'bcd', runners: 'bcd' });
  t.is(
    await type('a', 'ls /etc/koi/tls; ls -d /etc/koi/pki 2>/dev/null; pgrep -c koi-; true'),
    '0\n',
  );
  for (const host of LATER) {
    await type(host, 'test -s /etc/koi/pki/ca.pem');
    t.notRegex(await database.sql(host, 'select slot_name from pg_replication_slots'), /_a$/m);
  }
  await database.assertNoLoss(t, LATER);
  await cluster.shutDown('a');
});

here(
  'a major upgrade comes to its end although the primary loses power during the conversion',
  async (t) => {
    await database.clearColumnOptions(await database.untilInSync(LATER));
    const { isBack } = await upgradeWith(t, database, POWER_CUT_IN_CONVERSION);
    if (isBack) await database.type('upgrade', 'b');
    await database.type('finish', 'b');
    await database.assertNoLoss(t, LATER);
    for (const name of LATER) t.is(await database.versionOn(name), database.version);
  },
);

here('a standby goes on without the others, which cannot lead when they come back', async (t) => {
  const primary = await database.untilInSync(LATER);
  const [survivor = '', other = ''] = LATER.filter((name) => name !== primary);
  const lost = [primary, other].toSorted();
  const command = troubleshooting.line('continue-without').replace(' a b', ` ${lost.join(' ')}`);
  const before = await cluster.membership();
  t.regex(
    (await attempt(survivor, `${command} --yes`)).err,
    /is still responding, so it is not lost/,
  );
  // The other standby goes first, so that each later commit needs the survivor, and the earlier ones reach it too.
  await cluster.cutPower(other);
  await database.writer.untilWrites(performance.now(), 60_000);
  await cluster.cutPower(primary);
  const question = await cluster.untilTrue('the lost hosts are not heard', async () => {
    const { err } = await attempt(survivor, command);
    return /still responding|still the leader|still a majority/.test(err) ? undefined : err;
  });
  t.regex(question, /needs --yes\n.*two masters[\s\S]*commits of postgresql/);
  await type(survivor, `${command} --yes`);
  const after = await cluster.membership();
  t.like(after, { master: survivor, electors: survivor, runners: survivor });
  t.true(after.epoch > before.epoch + 1_000n);
  await database.assertNoLoss(t, [survivor]);
  await Promise.all(lost.map((host) => cluster.switchOn(host)));
  for (const host of lost) {
    await cluster.untilTrue(
      `${host} stays out`,
      async () =>
        /differs from the charter's/.exec((await attempt(host, 'koi-admin local')).out) ??
        undefined,
    );
  }
  for (const host of lost)
    await cluster.guest(host).untilSucceeds('systemctl is-failed koi-runner');
  t.deepEqual(await cluster.membership(), after);
  await database.writer.untilWrites(performance.now(), 60_000);
  t.deepEqual(await database.missingRows(survivor, [...database.writer.confirmed]), []);
  await database.assertOnePrimary(t, survivor);
});
