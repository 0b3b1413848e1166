// Tests how real servers leave koi. Their configuration belongs to root.
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { LeavingHost } from '../../programs/setup/leaving/leaving-host.ts';
import { BIN, PostgresFiles, VERSION } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());
const PAIR = ['a', 'b'] as const;

async function openPair(t: ExecutionContext, keepsStandbys: boolean) {
  t.timeout(600_000);
  const files = new PostgresFiles(PAIR);
  const trial = new PostgresTrial('postgresql', await TestNetwork.open(PAIR), files, PAIR);
  t.teardown(() => trial.close());
  files.copyTemplate('a');
  const leaving = (host: Host) => {
    const [data, own] = [trial.fileOf(host, 'data'), trial.fileOf(host, 'configuration')];
    appendFileSync(join(own, 'postgresql.conf'), `data_directory = '${data}'\n`);
    execFileSync('chown', ['-R', 'root', own]);
    trial.run(host, 'start');
    return new LeavingHost(t, {
      of: [trial, host],
      keepsStandbys,
      settings: files.settingsOf(host, { agent: 'postgresql' }),
      start: `setpriv --reuid=postgres --regid=postgres --init-groups ${BIN}/postgres -D ${own}`,
      mounts: `mount --mkdir --bind ${own} /etc/postgresql/${VERSION}/main
        chown root /etc/postgresql /etc/postgresql/${VERSION}`,
    });
  };
  const [a, b] = [leaving('a'), leaving('b')];
  trial.mustPromote('a');
  trial.sql('a', 'create table deed (text text)');
  await trial.untilSettled();
  const stop = () => {
    trial.run('a', 'demote');
    for (const host of PAIR) t.is(trial.run(host, 'stop').code, 0);
  };
  return { trial, a, b, stop };
}

test('a hand-back of a00140ec continues, and the standby follows', async (t) => {
  const { trial, a, b, stop } = await openPair(t, true);
  for (const [name, host] of [
    ['b', b],
    ['a', a],
  ] as const) {
    const file = (path: string) => trial.fileOf(name, path);
    host.withdrawWith({
      units: [`postgresql@${VERSION}-main.service`],
      places: {
        data: file('data'),
        rules: file('configuration/pg_hba.conf'),
        configuration: file('configuration'),
        bin: BIN,
      },
      settings: {
        unix_socket_directories: file('sockets'),
        listen_addresses: `localhost,${trial.network.addressOf(name)}`,
        wal_keep_size: '1024',
      },
    });
  }
  stop();
  for (const host of [a, a, b, b]) host.take('release');
  await b.untilFollows();
  trial.write('a', 'after');
  t.is(await trial.replayedRows('b'), 'after');
  t.is(trial.sql('a', 'select sync_state from pg_stat_replication'), 'async');
  t.is(a.textOf('enabled'), 'postgresql.service\n');
  t.is(readFileSync(trial.fileOf('a', 'configuration/start.conf'), 'utf8'), 'auto\n');
  a.signal('STOP');
  t.throws(() => a.take('release'), { message: /no answer within/ });
});

test('without standbys, nothing of koi stays', async (t) => {
  const { trial, a, b, stop } = await openPair(t, false);
  // postgres could put another directory in the place of root's.
  t.throws(() => a.take('check'), { message: /pg_hba.conf, but the user postgres cannot write/ });
  for (const host of PAIR) execFileSync('chown', ['root', trial.fileOf(host, '')]);
  const places = join(trial.recordOf('a'), 'places');
  const found = readFileSync(places, 'utf8');
  writeFileSync(places, found.replace(/\n$/, 'other.service\n'));
  t.throws(() => a.take('check'), { message: /no systemd unit starts/ });
  writeFileSync(places, found);
  trial.sql(
    'a',
    "select pg_create_physical_replication_slot(name) from unnest('{koi_b,mine}'::name[]) name",
  );
  // As after these were revoked from PUBLIC.
  trial.sql('a', 'grant select on pg_roles to koi; grant usage on schema pg_catalog to koi');
  for (const host of [b, a]) t.deepEqual(host.withdraw(), []);
  await trial.untilAnswers('a', 'show synchronous_standby_names', '');
  stop();
  for (const host of [a, a, b]) t.deepEqual(host.take('release').notes, []);
  trial.write('a', 'after');
  t.is(trial.sql('a', "select to_regrole('koi')"), '');
  t.deepEqual(readdirSync(trial.fileOf('a', 'data/pg_replslot')), ['mine']);
  for (const host of PAIR) {
    t.notRegex(readFileSync(trial.fileOf(host, 'configuration/pg_hba.conf'), 'utf8'), /koi/);
    t.false(existsSync(trial.fileOf(host, 'data.koi')));
  }
  t.true(existsSync(trial.fileOf('b', 'data/standby.signal')));
  t.false(existsSync(join(b.folder, 'pid')));
});
