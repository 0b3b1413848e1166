// Tests docs/MARIADB.md or docs/MYSQL.md, and the page that they share, by typing their commands on three hosts with
// koi. The first host has a database already, as the package has made it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { typedLines } from './page-lines.ts';
import { trialPackage } from './trial-package.ts';

let page: string;
let cluster: GuestCluster;

async function typeSection(title: string): Promise<void> {
  for (const { host, line } of typedLines(page, title)) await cluster.guest(host).type(line);
}

/** Waits until both standbys have every confirmed commit. Returns the primary's host. */
async function untilReady(): Promise<string> {
  const { master } = await cluster.untilSettled();
  await cluster.until('all hosts are in sync', (now) => now.replicated[0]?.inSync.length === 3);
  await cluster.untilTrue('a failover is possible', async () => {
    const { out } = await cluster.guest(master).attempt('koi-admin get-cluster');
    return out.includes('automatic failover: READY') || undefined;
  });
  return master;
}

/** Adds the page's services, the database first. */
async function addServices(): Promise<void> {
  const files = page.matchAll(
    /^# \/etc\/koi\/services\/(\S+)\/koi-service\.yaml\n([\s\S]*?)^```$/gm,
  );
  for (const [, name = '', settings = ''] of files) {
    await cluster.addService(name, settings);
    await cluster.untilSettled();
  }
}

/** The commands in a row of the table "Day to day". */
function commandsTo(task: string): readonly string[] {
  const [row = ''] = new RegExp(`^\\| ${task}.*`, 'm').exec(page) ?? [];
  return [...row.matchAll(/`([^`]+)`/g)].map(([, command = '']) => command);
}

/** `prepare` does what the page asks for before its first command. `missing`: what this machine lacks for that. */
export function testSqlPage(
  agent: 'mariadb' | 'mysql',
  prepare: (cluster: GuestCluster) => Promise<void>,
  missing: Missing = undefined,
): void {
  const here = skipIfMissing(test.serial, missingForGuests(), missing);
  const pages = [agent.toUpperCase(), 'MYSQL-FAMILY'];
  page = pages.map((name) => readFileSync(join(ROOT, `docs/${name}.md`), 'utf8')).join('\n');

  test.before('install', async (t) => {
    t.timeout(600_000);
    cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
    await prepare(cluster);
  });
  test.after.always('remove', async () => await cluster?.close());

  here(
    'its lines make a primary with two standbys, which clients find wherever it is',
    async (t) => {
      await typeSection('From nothing');
      await cluster
        .guest('a')
        .type(`${agent} -e "create database old; create table old.deed (n int)"`);
      await addServices();
      await typeSection('The first database');
      const [, address = ''] = /^addresses: ([\d.]+)/m.exec(page) ?? [];
      const [, password = ''] = /identified by '([^']+)'/.exec(page) ?? [];
      const ask = async (statement: string) => {
        const line = `MYSQL_PWD='${password}' ${agent} -h ${address} -u shop -N shop -e "${statement}"`;
        return await cluster.untilTrue(`${address} answers`, async () => {
          const { code, out } = await cluster.guest('c').attempt(line);
          return code === 0 ? out.trim() : undefined;
        });
      };
      await ask('create table deed (number int primary key)');
      await ask('insert into deed values (1)');
      const [order = ''] = commandsTo('make b the primary');
      await untilReady();
      await cluster.guest('c').type(order);
      t.is(await untilReady(), 'b');
      await ask('insert ignore into deed values (2)');
      t.is(await ask('select count(*) from deed'), '2');
      for (const guest of cluster.others()) {
        const { code } = await guest.attempt(`systemctl is-enabled ${agent}`);
        t.not(code, 0, 'only koi starts it');
        t.is(
          (await guest.type('koi-admin failures')).trim(),
          'no failures are on record',
          guest.name,
        );
        const found = await cluster.untilTrue(`${guest.name} has everything`, async () => {
          const { out } = await guest.attempt(`${agent} -N -e "select count(*) from shop.deed"`);
          return out.trim() === '2' ? out : undefined;
        });
        t.is(found.trim(), '2');
        t.is((await guest.type(`${agent} -N -e "select count(*) from old.deed"`)).trim(), '0');
      }
    },
  );

  here('nobody can write to a standby, not even root', async (t) => {
    const { master } = await cluster.untilSettled();
    for (const standby of cluster.others(master)) {
      const { code } = await standby.attempt(`${agent} -e "insert into shop.deed values (3)"`);
      t.not(code, 0, standby.name);
    }
  });

  here('a dump from a standby is restored on the primary', async (t) => {
    await cluster.guest('a').type('koi-admin promote a --wait');
    await untilReady();
    const lines = typedLines(page, 'Backups');
    for (const { host, line } of agent === 'mariadb' ? lines.slice(0, 3) : lines.slice(3)) {
      if (host === 'a') await cluster.guest(host).type(`${agent} -e "drop database shop"`);
      await cluster.guest(host).type(line);
    }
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

  here('the commands for an upgrade keep all hosts in sync', async (t) => {
    const since = Date.now();
    const [restart = '', ...onEachHost] = commandsTo('upgrade');
    await cluster.guest(await untilReady()).type(restart);
    await untilReady();
    // Without --force, the program finds that it has nothing to do.
    for (const line of onEachHost) await cluster.typeEverywhere(() => `${line} --force`);
    await cluster.guest(await untilReady()).type(`${agent} -e "insert into shop.deed values (4)"`);
    for (const guest of cluster.others()) {
      await cluster.untilTrue(`${guest.name} follows`, async () => {
        const { out } = await guest.attempt(`${agent} -N -e "select max(number) from shop.deed"`);
        return out.trim() === '4' || undefined;
      });
      t.notRegex(await guest.journal('koi-runner', since), /copies all data/);
    }
  });
}
