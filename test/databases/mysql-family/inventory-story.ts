// What `add-service` learns from a real MariaDB or MySQL on which koi has no account.
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest from 'ava';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { SurveyedHost } from '../../programs/setup/adding/surveyed-host.ts';
import type { ServerKind } from './server-kind.ts';

export function testInventory(kind: ServerKind): void {
  const test = skipIfMissing(anyTest, kind.missing, missingNamespaces('mount'));

  test(`${kind.name} shows its accounts and databases, running or stopped`, async (t) => {
    const host = new SurveyedHost(t, kind.agent, 'mysql');
    const [port] = await freePorts(1);
    const lines = `bind-address = 127.0.0.2\nport = ${port}\ndatadir = HERE/etc/data\nsocket = HERE/etc/socket`;
    const files = host.files.add({ 'my.cnf': `[mysqld]\n${lines}\n${kind.configuration}` });
    const [configuration, directory] = [files.pathOf('my.cnf'), files.pathOf('data')];
    const found = () => host.server({ ...kind.settings, configuration });
    const start = () =>
      host.start([kind.server, `--defaults-file=${configuration}`], /ready for connections/);
    const sql = (text: string) =>
      host.run(
        [kind.client, '--no-defaults', '-u', 'root', '-S', files.pathOf('socket')],
        `set names utf8mb4; ${text}`,
      );

    host.run([...kind.initialize, '--user=mysql', `--datadir=${directory}`]);
    const { accounts, ...fresh } = found();
    t.deepEqual(accounts, []);
    t.like(fresh, {
      directory,
      port,
      isRunning: false,
      data: 'empty',
      isLocalOnly: true,
    });

    let stop = await start();
    sql("create user 'bü'@'10.%', koi, 'koi-monitor', gone, ''@web; drop user gone");
    const made = ["'bü'@'10.%'", "'koi'@'%'", "'koi-monitor'@'%'"].map(
      (one) => `the account ${one}`,
    );
    // MySQL writes its pages some seconds later.
    if (kind.agent === 'mysql') await until(() => `${found().accounts}` === `${made}`);
    const running = found();
    await stop();
    const stopped = found();
    t.deepEqual([running.isRunning, stopped.isRunning], [true, false]);
    for (const { data, hasOnlyAccounts, contents, losses } of [running, stopped])
      t.deepEqual([data, hasOnlyAccounts, contents, losses], ['own', true, made, []]);
    t.deepEqual(stopped.koiNames, ['koi', 'koi-monitor']);
    // After a hand-back, the account koi is koi's own.
    files.add({ 'my.cnf': `${files.textOf('my.cnf')}\nrelay-log = koi-relay\n` });
    t.deepEqual(found().koiNames, []);

    stop = await start();
    sql('create database shop');
    const filled = found();
    t.like(filled, { data: 'own', contents: ['the database shop'], hasOnlyAccounts: undefined });
    t.deepEqual(filled.risks, []);
    sql('create table shop.visit (page int) engine = MyISAM');
    t.like(found().risks, [{ kind: 'non-innodb-tables' }]);
    t.regex(`${filled.losses}`, /will remove the anonymous account ''@'web'/);
    await stop();
    const table = kind.agent === 'mysql' ? 'mysql.ibd' : 'mysql/global_priv.MAI';
    host.run(['truncate', '--size=0', `${directory}/${table}`]);
    const unread = found();
    t.is(unread.accounts, undefined);
    t.regex(`${unread.accountsError}`, /mysql\.ibd is encrypted, or|; ERROR: .*'global_priv'$/);
    t.regex(`${unread.losses}`, /may have to remove anonymous accounts.*(mysql\.ibd|global_priv)/);
    host.moveAway(filled);
    t.is(found().data, 'none');
  });
}
