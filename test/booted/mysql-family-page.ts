// Tests the manual's commands for MariaDB or MySQL by typing them on three hosts with koi. The first host has a
// database already, as the package has made it.

import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames, PATIENT_TIMES } from './guest-cluster.ts';
import { trialPackage } from './trial-package.ts';

const page = new MarkedPage('guides/mysql.md');
const routine = new MarkedPage('operation/routine.md');
const applications = new MarkedPage('guides/applications.md');
const [, address = ''] = /address=([\d.]+)/.exec(applications.line('address')) ?? [];
let cluster: GuestCluster;

/** Waits until both standbys have every confirmed commit. Returns the primary's host. */
async function untilReady(): Promise<string> {
  const { master } = await cluster.untilSettled();
  await cluster.until('all hosts are in sync', stayInSync(guestNames));
  await cluster.untilTrue('a failover is possible', async () => {
    const { out } = await cluster.guest(master).attempt('koi-admin get-cluster');
    return out.includes('automatic failover: READY') || undefined;
  });
  return master;
}

/** Writes an option into a file of its own if the package includes a directory, and otherwise into my.cnf. */
function configuring(option: string): string {
  return `file=/etc/my.cnf
    for place in /etc/my.cnf.d /etc/mysql/mariadb.conf.d; do [ ! -d $place ] || file=$place/90-shop.cnf; done
    printf '[mysqld]\\n${option}\\n' >>$file`;
}

/** `prepare` does what the page asks for before its first command. `missing`: what this machine lacks for that. */
export function testMysqlPage(
  agent: 'mariadb' | 'mysql',
  prepare: (cluster: GuestCluster) => Promise<void>,
  missing: Missing = undefined,
): void {
  const here = skipIfMissing(test.serial, missingForGuests(), missing);
  const asking = (statement: string) => `${agent} -N -e "${statement}"`;

  test.before('install', async (t) => {
    t.timeout(600_000);
    cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
    await prepare(cluster);
  });
  test.after.always('remove', async () => await cluster?.close());

  here(
    'its lines make a primary with two standbys, which clients find wherever it is',
    async (t) => {
      t.timeout(900_000);
      await cluster
        .guest('a')
        .type(`${agent} -e "create database old; create table old.deed (n int)"`);
      // No package has shipped MySQL's my.cnf here, so a new standby keeps its own.
      for (const guest of agent === 'mysql' ? cluster.others() : [cluster.guest('a')])
        await guest.type(configuring('max_connections = 173'));
      // add-service asks before it removes an anonymous account, as `mariadb-install-db` creates one.
      const anonymous = asking("select host from mysql.user where user = ''");
      const consent = (await cluster.guest('a').type(anonymous)) === '' ? '' : ' --yes';
      const adding = page
        .lines(`add-${agent}`)
        .map((one) => ({ ...one, line: one.line + consent }));
      await cluster.guest('c').type('koi-admin promote a --wait');
      await cluster.changeServices(adding, 1);
      await cluster.untilSettled();
      // The group has further services here, so the address has to say that it is for the database.
      const addressing = applications
        .lines('address')
        .map((one) => ({ ...one, line: `${one.line} for-databases=true` }));
      const [said = ''] = await cluster.changeServices(addressing, 1);
      await cluster.untilSettled();
      // Debian's server is local.
      if (said.includes('To finish, run `koi-admin restart`')) {
        await cluster.guest('a').type('koi-admin restart');
        await untilReady();
        await cluster.guest('c').type('koi-admin promote a --wait');
        await untilReady();
      }
      await cluster.typeLines(page.lines(`database-${agent}`));
      const [, password = ''] =
        /identified by '([^']+)'/.exec(page.block(`database-${agent}`)) ?? [];
      const ask = async (statement: string) => {
        const line = `MYSQL_PWD='${password}' ${agent} -h ${address} -u shop -N shop -e "${statement}"`;
        return await cluster.untilTrue(`${address} answers`, async () => {
          const { code, out } = await cluster.guest('c').attempt(line);
          return code === 0 ? out.trim() : undefined;
        });
      };
      await ask('create table deed (number int primary key)');
      await ask('insert into deed values (1)');
      await untilReady();
      await cluster.guest('c').type('koi-admin promote b --wait');
      t.is(await untilReady(), 'b');
      await ask('insert ignore into deed values (2)');
      t.is(await ask('select count(*) from deed'), '2');
      for (const guest of cluster.others()) {
        const { code } = await guest.attempt(`systemctl is-enabled ${agent}`);
        t.not(code, 0, 'only koi starts it');
        t.is(
          (await guest.type('koi-admin failures')).trim(),
          'no failures have been recorded',
          guest.name,
        );
        const found = await cluster.untilTrue(`${guest.name} has everything`, async () => {
          const { out } = await guest.attempt(`${agent} -N -e "select count(*) from shop.deed"`);
          return out.trim() === '2' ? out : undefined;
        });
        t.is(found.trim(), '2');
        t.is((await guest.type(`${agent} -N -e "select count(*) from old.deed"`)).trim(), '0');
        t.is(await guest.type(asking('select @@max_connections')), '173\n', guest.name);
      }
    },
  );

  here('nobody can write to a standby, not even root', async (t) => {
    const { master } = await cluster.untilSettled();
    for (const standby of cluster.others(master)) {
      const { err } = await standby.attempt(asking('insert into shop.deed values (3)'));
      t.regex(err, /^ERROR 1290 .*read-only/m, standby.name);
    }
  });

  here('a dump from a standby is restored on the primary', async (t) => {
    await cluster.guest('a').type('koi-admin promote a --wait');
    await untilReady();
    const dumps = new MarkedPage('guides/backups.md').lines('dump');
    await cluster.typeLines(dumps.filter(({ line }) => line.startsWith(agent)));
    const restore = `${agent} -e "drop database shop" && ssh root@b cat shop.sql | ${agent}`;
    await cluster.guest('a').type(restore);
    await cluster.untilTrue('c has the rows again', async () => {
      const { out } = await cluster
        .guest('c')
        .attempt(`${agent} -N -e "select count(*) from shop.deed"`);
      return out.trim() === '2' || undefined;
    });
    t.is(await untilReady(), 'a');
  });

  here('a host that was switched off comes back as a standby', async (t) => {
    const master = await untilReady();
    const before = await cluster.guest(master).type('stat -c %i /var/lib/mysql/ibdata1');
    // The socket unit of MariaDB's package would take the port at the next boot.
    if (agent === 'mariadb') await cluster.guest(master).type('systemctl enable mariadb.socket');
    await cluster.untilHandover(await cluster.cutPower(master));
    await cluster.switchOn(master);
    await cluster.untilSettled();
    const after = await cluster.guest(master).type('stat -c %i /var/lib/mysql/ibdata1');
    t.is(after, before, 'nothing was copied');
  });

  here('copy-config and the commands for an upgrade keep all hosts in sync', async (t) => {
    const since = Date.now();
    await cluster.guest(await untilReady()).type(configuring('wait_timeout = 7200'));
    const copied = await cluster.guest('a').type('koi-setup copy-config --yes');
    t.regex(copied, /wait_timeout is 28800, and will become 7200 after `koi-admin restart`/);
    await cluster.guest(await untilReady()).type(routine.line('restart'));
    await untilReady();
    // Without --force, the program finds that it has nothing to do.
    if (agent === 'mariadb')
      await cluster.typeEverywhere(() => `${routine.line('mariadb-upgrade')} --force`);
    await cluster.guest(await untilReady()).type(`${agent} -e "insert into shop.deed values (4)"`);
    for (const guest of cluster.others()) {
      await cluster.untilTrue(`${guest.name} follows`, async () => {
        const { out } = await guest.attempt(`${agent} -N -e "select max(number) from shop.deed"`);
        return out.trim() === '4' || undefined;
      });
      t.notRegex(await guest.journal('koi-runner', since), /copies all data/);
      t.is(await guest.type(asking('select @@global.wait_timeout')), '7200\n', guest.name);
    }
  });

  here('after a hand-back the standbys follow under systemd, also after a boot', async (t) => {
    t.timeout(600_000);
    const master = await untilReady();
    const primary = cluster.guest(master);
    const all = asking('select group_concat(number order by number) from shop.deed');
    const before = (await primary.type(all)).trim();
    await cluster.guest('a').type(`koi-setup hand-back ${agent} --keep-standbys --yes`);
    // As after an interruption just before a host has noted that it is done.
    const again = JSON.stringify({ step: 'release', services: [agent] });
    await cluster.typeEverywhere(() => `koi-setup hand-back-step '${again}'`);
    const assertHandedBack = async (rows: string) => {
      for (const guest of cluster.others()) {
        const ask = async (statement: string) => (await guest.type(asking(statement))).trim();
        await guest.untilSucceeds(`${all} | grep -x ${rows}`, 500);
        const server = await guest.type(`cat ${await ask('select @@pid_file')}`);
        t.is(await guest.property(agent, 'MainPID'), server.trim(), guest.name);
        t.is(await ask('select @@max_connections, @@global.wait_timeout'), '173\t7200', guest.name);
        // A host that has seen the virtual address on the master admits that one too.
        const accounts = `select user, host from mysql.user
          where user like 'koi%' and host <> '${address}' order by 2`;
        const expected = guestNames.map((name) => `koi\t${cluster.network.addressOf(name)}`);
        t.is(await ask(accounts), expected.join('\n'), guest.name);
        t.is(await ask("show tables from mysql like 'koi%'"), '', guest.name);
        t.notRegex(await ask("show variables like 'rpl_semi_sync%enabled'"), /\tON/, guest.name);
      }
      for (const standby of cluster.others(master)) {
        const { err } = await standby.attempt(asking('insert into shop.deed values (3)'));
        t.regex(err, /^ERROR 1290 .*read-only/m, standby.name);
      }
    };
    await primary.type(asking('insert into shop.deed values (5)'));
    await assertHandedBack(`${before},5`);

    await Promise.all(guestNames.map((name) => cluster.shutDown(name)));
    // No commit may wait for the standbys, which are still off.
    await cluster.switchOn(master);
    await primary.untilSucceeds(asking('do 1'), 500);
    await primary.type(asking('insert into shop.deed values (6)'));
    await Promise.all(cluster.others(master).map(({ name }) => cluster.switchOn(name)));
    await assertHandedBack(`${before},5,6`);
  });
}
