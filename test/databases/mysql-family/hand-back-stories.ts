// Tests how real servers leave koi.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Findings } from '@koi/lib/services/hand-back';
import anyTest, { type ExecutionContext } from 'ava';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { LeavingHost } from '../../programs/setup/leaving/leaving-host.ts';
import { MysqlFiles, PASSWORD } from './mysql-files.ts';
import { MysqlTrial } from './mysql-trial.ts';
import type { ServerKind } from './server-kind.ts';

const PAIR = ['a', 'b'] as const;
const ACCOUNTS = "select user, host from mysql.user where user like 'koi%'";

/** Longer than koi waits for an ordinary answer. */
const LOCK_SECONDS = 18;

/** Returns a line of shell that locks a grant table once the server is up, as mariadb-upgrade does. */
function lockGrants(client: string): string {
  const until = (query: string) =>
    `for try in $(seq 300); do ${client} -e "${query}" 2>/dev/null | grep -q 1 && break; sleep 0.1; done`;
  const lock = `${client} -e 'lock tables mysql.db write; do sleep(${LOCK_SECONDS})' >/dev/null 2>&1`;
  const locked = "select 1 from information_schema.processlist where state = 'User sleep'";
  return `${until('select 1')}; ${lock} & ${until(locked)}`;
}

/** The configuration of a belongs to root, as on Debian. That of b is in a directory of mysql. */
async function openPair(
  t: ExecutionContext,
  kind: ServerKind,
  keepsStandbys: boolean,
  afterStart: (client: string) => string = () => ':',
) {
  t.timeout(600_000);
  const files = new MysqlFiles(kind, PAIR);
  const trial = new MysqlTrial(kind.agent, await TestNetwork.open(PAIR), files, PAIR);
  t.teardown(() => trial.close());
  const { folder } = files;
  mkdirSync(join(folder, 'conf.d'));
  writeFileSync(
    join(folder, 'my.cnf'),
    `!include ${folder}/a/my.cnf\n!includedir ${folder}/conf.d/\n`,
  );
  const leaving = (host: Host, configuration: string) => {
    trial.enter(host, [], { configuration });
    trial.run(host, 'start');
    const settings = files.settingsOf(host, { agent: kind.agent, configuration });
    const start = `${kind.server} --defaults-file=${configuration} --user=mysql`;
    const unit = { start, afterStart: afterStart(files.sessionOf(host).join(' ')) };
    return new LeavingHost(t, { of: [trial, host], keepsStandbys, settings, ...unit });
  };
  const [a, b] = [leaving('a', `${folder}/my.cnf`), leaving('b', `${folder}/b/my.cnf`)];
  trial.mustPromote('a');
  await trial.settle();
  const stop = () => {
    trial.run('a', 'demote');
    for (const host of PAIR) t.is(trial.run(host, 'stop').code, 0);
  };
  return { trial, folder, a, b, stop };
}

/** Without these rights, koi fails to drop its accounts while it has unlocked a standby of MySQL. */
function changeRights(trial: MysqlTrial, verb: 'grant' | 'revoke'): void {
  const change = `${verb} create user, delete on *.* ${verb === 'grant' ? 'to' : 'from'} koi@localhost`;
  const lock = 'set global super_read_only';
  trial.sql('b', `set sql_log_bin = 0; ${lock} = 0; ${change}; ${lock} = 1`);
}

/** Returns the findings that a00140ec stores for a host. The path of its data directory ends with a slash. */
function firstFormOfFindings(
  trial: MysqlTrial,
  kind: ServerKind,
  host: Host,
  main: string,
): Findings {
  const place = join(trial.files.folder, host);
  const hasLogOfKoi = trial.sql(host, 'select @@log_bin_basename').endsWith('koi-bin');
  return {
    units: [`${kind.agent}.service`],
    places: { data: `${place}/data/`, socket: `${place}/socket`, main },
    settings: {
      ...(hasLogOfKoi && { 'log-bin': 'koi-bin' }),
      port: '3306',
      'bind-address': `127.0.0.1,${trial.network.addressOf(host)}`,
      'server-id': trial.sql(host, 'select @@server_id'),
    },
  };
}

export function testHandBack(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);

  test('a hand-back of a00140ec continues, and the standby stays locked', async (t) => {
    const { trial, folder, a, b, stop } = await openPair(t, kind, true);
    b.withdrawWith(firstFormOfFindings(trial, kind, 'b', `${folder}/b/my.cnf`));
    a.withdrawWith(firstFormOfFindings(trial, kind, 'a', `${folder}/my.cnf`));
    if (kind.agent === 'mysql') changeRights(trial, 'revoke');
    stop();
    a.take('release');
    if (kind.agent === 'mysql') {
      t.throws(() => b.take('release'), { message: /CREATE USER/ });
      t.is(trial.sql('b', 'select @@super_read_only, @@event_scheduler'), '1\tON');
      changeRights(trial, 'grant');
    }
    for (const host of [a, b, b]) host.take('release');
    await b.untilFollows();
    trial.write('a', 'after');
    await trial.untilAnswer('b', 'select * from shop.deed', 'after');
    t.throws(() => trial.write('b', 'astray'), { message: /read-only/ });
    const left = PAIR.map((host) => `koi\t${trial.network.addressOf(host)}`).join('\n');
    for (const host of PAIR) t.is(trial.sql(host, ACCOUNTS), left);
    t.true(existsSync(join(folder, 'conf.d/zz-after-koi.cnf')));
    trial.sql('b', `stop ${kind.replica} sql_thread`);
    t.regex(b.take('follows').missing ?? '', /is not replicating from a/);
    a.signal('STOP');
    t.throws(() => a.take('release'), { message: /no answer within/ });
  });

  test('a primary leaves alone, although its password file has a line end of Windows', async (t) => {
    const { trial, folder, a, b, stop } = await openPair(t, kind, false);
    trial.sql('a', "create user 'koi-monitor'");
    writeFileSync(join(folder, 'password'), `${PASSWORD}\r\n`);
    for (const host of [b, a]) t.deepEqual(host.withdraw(), []);
    t.is(trial.sql('a', `select @@rpl_semi_sync_${kind.source}_enabled`), '0');
    stop();
    for (const host of [a, a, b]) host.take('release');
    trial.write('a', 'after');
    t.is(trial.sql('a', ACCOUNTS), 'koi-monitor\t%');
    for (const host of PAIR) t.false(existsSync(join(folder, host, 'data/koi.role')));
    const stopParked = await trial.startByHand('b');
    t.throws(() => trial.write('b', 'astray'), { message: /read-only/ });
    await stopParked();
  });

  if (kind.agent === 'mariadb')
    test("the hand-back waits while Debian's unit upgrades the grant tables", async (t) => {
      const { trial, a, b, stop } = await openPair(t, kind, false, lockGrants);
      for (const host of [b, a]) host.withdraw();
      stop();
      a.take('release');
      t.is(trial.sql('a', ACCOUNTS), '');
    });
}
