// Changes that administrators make to koi's accounts. These tests use the shared cluster.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { literal } from '../../../services/agent/src/mysql/server/session.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { checkBoundNames, checkListening } from '../common/listening.ts';
import { PASSWORD } from './mysql-files.ts';
import type { MysqlTrial } from './mysql-trial.ts';
import type { ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const accountOf = (trial: MysqlTrial, host: Host) =>
  `'koi-${host}'@'${trial.network.addressOf(host)}'`;

/** Changes a standby's account on the primary alone, and makes the standby log in again. */
function changeAccount(trial: MysqlTrial, primary: Host, standby: Host, statement: string): void {
  const ids = `select id from information_schema.processlist where user = 'koi-${standby}'`;
  const id = trial.sql(primary, `${ids} order by id desc limit 1`);
  trial.sql(primary, `set sql_log_bin = 0; ${statement}; kill ${id}`);
}

export function testAccounts(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);

  test("koi's accounts exist only for the addresses of the hosts", async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    const hostsOf = (user: string) =>
      trial.sql(a, `select host from mysql.user where user = '${user}' order by host`).split('\n');
    const addresses = [a, b, c].map((host) => trial.network.addressOf(host)).toSorted();
    trial.sql(a, `set sql_log_bin = 0; create user koi@'%' identified by ${literal(PASSWORD)}`);
    await trial.until("0.3.0's account is gone", () => !hostsOf('koi').includes('%'));
    t.deepEqual(hostsOf('koi'), [...addresses, 'localhost']);
    t.deepEqual(hostsOf(`koi-${b}`), [trial.network.addressOf(b)]);
  });

  test('a server that is configured for 127.0.0.1 listens only where koi needs it', async (t) => {
    const { trial, b } = await settledTrial(t, kind);
    await checkListening(t, trial, b, 3306);
  });

  test('a server that is bound to a name starts, and listens only there', async (t) => {
    const { trial, b } = await settledTrial(t, kind);
    const bind = (list: string) => trial.configure(b, `bind-address = ${list}`);
    await checkBoundNames(t, trial, b, 3306, (entry) => bind(`${entry},127.0.0.1`));
    trial.run(b, 'stop');
    bind('127.0.0.1');
    t.is(trial.run(b, 'start').code, 0);
  });

  test('the accounts follow the addresses that a host reports, and stay while it reports none', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    const usual = [a, b, c].map((host) => `${host}=${trial.network.addressOf(host)}`).join(' ');
    const query = "select user from mysql.user where host = '192.0.2.102' order by user";
    const untilUsers = (users: string, sources: string) =>
      trial.untilSeen(`the second address has the users "${users}"`, () => {
        trial.run(a, 'status', { KOI_MEMBER_SOURCES: sources });
        return trial.sql(a, query) === users;
      });
    await untilUsers(`koi\nkoi-${b}`, `${usual} ${b}=192.0.2.102`);
    trial.run(a, 'status');
    t.true(new Set(trial.sql(a, query).split('\n')).isSupersetOf(new Set(['koi', `koi-${b}`])));
    await untilUsers('', usual);
  });

  test("koi restores a standby's account after a new password, a lock and a revoked right", async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    changeAccount(
      trial,
      a,
      b,
      `alter user ${accountOf(trial, b)} identified by 'another' account lock`,
    );
    changeAccount(trial, a, c, `revoke replication slave on *.* from ${accountOf(trial, c)}`);
    await trial.untilSettled();
    trial.write(a, 'confirmed');
    t.is(trial.rows(a), 'confirmed');
  });

  test("koi drops a former host's account, and spares the owner's accounts with the same prefix", async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const owned = ["'koi-monitor'", "'koi-feed'"];
    trial.sql(
      a,
      `create user 'koi-monitor'; grant process on *.* to 'koi-monitor';
      create user 'koi-feed' identified by 'another' password expire never;
      grant replication slave on *.* to 'koi-feed'; create user 'koi-local'@localhost`,
    );
    const shown = owned
      .map((name) => `show create user ${name}; show grants for ${name}`)
      .join(';');
    const before = trial.sql(a, shown);
    trial.beginAs(t, a, 'koi-local', 'do sleep(300)');
    const sessions = "select count(*) from information_schema.processlist where user = 'koi-local'";
    await trial.untilAnswer(a, sessions, '1');
    trial.sql(
      a,
      `set sql_log_bin = 0; alter user ${accountOf(trial, b)} identified by 'older';
      rename user ${accountOf(trial, b)} to 'koi-former'`,
    );
    // As c33d94e made it.
    if (kind.agent === 'mariadb')
      trial.sql(
        a,
        `set sql_log_bin = 0;
        grant replication slave on *.* to 'koi-former2' identified by ${literal(PASSWORD)}`,
      );
    const former = "select count(*) from mysql.user where user like 'koi-former%'";
    await trial.until('it is dropped', () => trial.sql(a, former) === '0');
    await trial.untilSettled();
    t.is(trial.sql(a, sessions), '1');
    t.is(trial.sql(a, shown), before);
    trial.kill(a);
    trial.mustPromote(b);
    await trial.untilSettled();
    for (const host of [a, b]) t.is(trial.sql(host, shown), before);
    trial.sql(b, `drop user ${owned}, 'koi-local'@localhost`);
  });

  // These need an account that the server prefers to one for a single address, which MySQL does not have.
  if (kind.agent !== 'mariadb') return;

  // That may happen at a standby's first start, since MySQL creates an account before it grants the rights.
  test('a primary whose login to a standby has no rights says so, and logs in again', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const address = trial.network.addressOf(a);
    const rival = `koi@'${address}/255.255.255.255'`;
    trial.sql(a, `create user ${rival} identified by ${literal(PASSWORD)}`);
    await trial.untilHas(b, a);
    const ofPrimary = `user = 'koi' and host like '${address}:%'`;
    const id = trial.sql(
      b,
      `select min(id) from information_schema.processlist where ${ofPrimary}`,
    );
    trial.sql(b, `kill ${id}`);
    t.regex(
      await trial.untilCheck(a, 'sees-standbys', 'warning', [a, b]),
      new RegExp(`^the primary cannot query ${b} .Access denied; you need`),
    );
    trial.sql(a, `drop user ${rival}`);
    await trial.untilSettled();
    await trial.untilCheck(a, 'sees-standbys', 'passed');
  });

  test('a standby that cannot confirm leaves the hosts in sync, and says why', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const rival = `'koi-${b}'@'${trial.network.addressOf(b)}/255.255.255.255'`;
    changeAccount(trial, a, b, `create user ${rival} identified by 'another'`);
    await trial.until('it has left', () => trial.leader.set?.members.includes(b) === false);
    t.regex(
      await trial.untilCheck(b, 'confirms', 'failed', [a, b]),
      /Access denied for user 'koi-/,
    );
    trial.sql(a, `set sql_log_bin = 0; drop user ${rival}`);
    await trial.untilSettled();
    await trial.untilCheck(b, 'confirms', 'passed');
  });
}
