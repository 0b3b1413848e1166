// Tests on one real server what a primary reports of its own installation, and of its predecessor (T5).
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import * as v from 'valibot';
import { ON_B } from '../../../services/agent/src/core/synchronous/snapshots.fixture.ts';
import { POSTGRESQL_SETTINGS } from '../../../services/agent/src/io/agent-settings.ts';
import { PostgresComparison } from '../../../services/agent/src/postgresql/comparison.ts';
import { Instance } from '../../../services/agent/src/postgresql/server/instance.ts';
import { withLocal } from '../../../services/agent/src/postgresql/server/local-session.ts';
import { PROFILE_FILE } from '../../../services/agent/src/postgresql/server/profile-questions.ts';
import { RunFiles } from '../../../services/agent/src/postgresql/server/run-files.ts';
import { BIN, VERSION } from './postgres-files.ts';

const test = skipIfMissing(anyTest.serial, missingRoot());

// The tests skip the pauses between the agent's attempts.
const realNow = performance.now.bind(performance);
let skipped = 0;
performance.now = () => realNow() + skipped;

/** Starts a server that listens only on its socket, as that of the host b. Its master a is down. */
function startServer(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-primary-'));
  chmodSync(folder, 0o777);
  const data = join(folder, 'data');
  const run = (program: string, ...words: readonly string[]) =>
    execFileSync('runuser', ['-u', 'postgres', '--', join(BIN, program), ...words], {
      cwd: folder,
      stdio: 'pipe',
    });
  run(
    'initdb',
    '-N',
    '-A',
    'trust',
    '-E',
    'UTF8',
    '--locale=C',
    '--locale-provider=icu',
    '--icu-locale=en',
    data,
  );
  run('pg_ctl', 'start', '-D', data, '-l', join(folder, 'log'), '-o', `-k ${folder} -h '' -p 5432`);
  const settings = v.parse(POSTGRESQL_SETTINGS, {
    passfile: join(folder, 'passfile'),
    log: join(folder, 'log'),
    sockets: folder,
    synchronous: 'available',
    delay: 0,
    port: 5432,
    tls: 'prefer',
  });
  const agent = { wake() {}, askStatus() {}, log() {}, background: () => t.fail('a job began') };
  const places = {
    data,
    configuration: data,
    rules: '',
    bin: BIN,
    version: Number(VERSION),
    unit: '',
  };
  const orders = { invocation: ON_B, settings, electors: [], successor: '' };
  const instance = new Instance(agent, new RunFiles(join(folder, 'run')), { orders, places });
  instance.withPeer = () => Promise.reject(new Error('a is down'));
  t.teardown(() => {
    instance.local.close();
    run('pg_ctl', 'stop', '-D', data, '-m', 'immediate');
    rmSync(folder, { recursive: true });
  });
  const comparison = new PostgresComparison(instance);
  return {
    comparison,
    instance,
    sql: (text: string, database = 'postgres') =>
      run('psql', '-h', folder, '-d', database, '-c', text),
    /** Observes the server in a role until its faults match. The comparison learns the role only from its caller. */
    async untilFaults(isStandby: boolean, form: RegExp) {
      const faults = () =>
        comparison.checks
          .filter(({ result }) => result !== 'passed')
          .map(({ name, text }) => `${name}: ${text}`)
          .join('\n');
      const look = async () => {
        skipped += 1_000;
        comparison.refresh({ ...(await instance.serverStatus()), isStandby }, false);
        return form.test(faults()) && existsSync(instance.inData(PROFILE_FILE));
      };
      await until(look, { what: `${form}`, limit: 600_000, every: 50, explain: faults });
    },
  };
}

test('T5: a primary names outdated collations and missing software, until they are repaired', async (t) => {
  const { sql, untilFaults } = startServer(t);
  sql('create database shop');
  sql(
    "create collation german (provider = icu, locale = 'de', version = '1'); create table t (a text collate german)",
    'shop',
  );
  sql(
    "create extension citext; update pg_proc set probin = '$libdir/gone' where proname = 'citext_eq'",
    'shop',
  );
  sql("update pg_database set datcollversion = '1' where datname = 'shop'");
  await untilFaults(
    false,
    /^sorts-correctly: the database shop has collation version 1, .*\n.* gone\.so/,
  );
  sql('alter database shop refresh collation version');
  await untilFaults(false, /^sorts-correctly: the collation german in shop /);
  sql('alter collation german refresh version; drop extension citext', 'shop');
  await t.notThrowsAsync(untilFaults(false, /^$/));
});

test('T5: a difference outlasts a takeover while the old primary is down, until it is corrected', async (t) => {
  const { comparison, instance, sql, untilFaults } = startServer(t);
  const setReadOnly = (value: string) => {
    sql(`alter system set default_transaction_read_only = ${value}`);
    sql('select pg_reload_conf()');
  };
  // The profile that this server has now serves as that of a.
  await untilFaults(true, /^$/);
  chmodSync(instance.inData(PROFILE_FILE), 0o644);
  await withLocal(instance.address, 10_000, (session) => comparison.fetchProfile('a', session));
  setReadOnly('on');
  await untilFaults(true, /^serves-same-clients: default_transaction_read_only is on here/);
  for (let round = 0; round < 20; round += 1)
    await untilFaults(
      false,
      /^serves-same-clients: this host has taken over although default_transaction/,
    );
  setReadOnly('off');
  await t.notThrowsAsync(untilFaults(false, /^$/));
});
