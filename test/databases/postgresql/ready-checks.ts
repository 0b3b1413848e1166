// Tests that READY is not assumed: what would stop a takeover fails a named check before, with its remedy, or is put
// right.
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { checkListening } from '../common/listening.ts';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

test('a healthy cluster passes every check, and the primary reports the lag of each standby', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const unpassed = () =>
    HOSTS.flatMap((host) => trial.health(host).checks.filter(({ result }) => result !== 'passed'));
  await trial.until('all checks pass', () => unpassed().length === 0);
  const names = trial.health(b).checks.map(({ name }) => name);
  const wanted = [
    'configuration-loads',
    'accepts-clients',
    'disk-takes-writes',
    'logs-in-to-peers',
    'commits-wait',
    'replays',
  ];
  t.deepEqual(
    wanted.filter((name) => !names.includes(name)),
    [],
  );
  trial.network.dropBetween(a, c);
  trial.write(a, 'x'.repeat(1_000));
  trial.run(a, 'status');
  const { lags } = trial.health(a);
  trial.network.passAll();
  t.deepEqual(lags.map(({ host }) => host).toSorted(), [b, c].toSorted());
  t.true((lags.find(({ host }) => host === c)?.bytes ?? 0) >= 1_000);
});

test('a renewed key that the server would refuse at its next start is named', async (t) => {
  const { trial, b } = await settledTrial(t);
  const [certificate, key] = [trial.fileOf(b, 'renewed.crt'), trial.fileOf(b, 'renewed.key')];
  trial.files.write(certificate, '');
  const lines = `ssl = on\nssl_cert_file = '${certificate}'\nssl_key_file = '${key}'`;
  const undo = trial.configure(b, 'postgresql.conf', lines);
  const warning = () =>
    trial.health(b).checks.find(({ name }) => name === 'configuration-starts')?.text ?? '';
  await trial.untilCheck(b, 'configuration-starts', 'warning');
  t.regex(
    warning(),
    /^postgres cannot read its ssl_key_file, .*renewed\.key\. The server will not start/,
  );
  trial.files.write(key, '', 0o644);
  trial.run(b, 'status');
  t.regex(warning(), /^other users have access to the key .*: run chmod 600 /);
  chmodSync(key, 0o600);
  trial.run(b, 'status');
  t.is(warning(), '');
  undo();
});

test('a takeover that a mistake has stopped continues when that is corrected', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  const file = trial.fileOf(b, 'configuration/postgresql.conf');
  const before = readFileSync(file, 'utf8');
  trial.files.write(file, `${before}wal_keep_segments = 64\n`);
  trial.kill(a);
  t.is(trial.promote(b).code, 94);
  trial.files.write(file, before);
  // koi has stopped the server, which could not leave its source.
  t.is(trial.tend(b), 92);
  await trial.until('b is promoted', () => trial.promote(b).code === 0, []);
  await trial.untilFollows(a, c);
  t.is(trial.rows(b), '1');
});

test('a new password takes effect host by host, and no standby loses its connection', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const senders = "select string_agg(pid::text, ' ' order by pid) from pg_stat_replication";
  const connections = trial.sql(a, senders);
  const passfile = trial.fileOf(a, 'renewed');
  // libpq skips the lines for other servers.
  const renewed = 'reports:5432:*:*:another\n*:5433:*:koi:another\n*:*:*:koi:rénewed\r\n';
  trial.files.write(passfile, renewed, 0o600);
  const shared = readFileSync(trial.files.passfile, 'utf8');
  trial.enter(a, [], { passfile });
  await trial.untilSaid(a, /password of the role koi to the one in .*renewed/);
  const text = await trial.untilCheck(b, 'logs-in-to-peers', 'failed');
  t.regex(
    text,
    /password authentication failed .* Put the same password in .*passfile on all hosts/,
  );
  trial.files.write(trial.files.passfile, renewed, 0o600);
  for (const host of [b, c]) await trial.untilCheck(host, 'logs-in-to-peers', 'passed');
  t.is(trial.sql(a, senders), connections);
  trial.kill(a);
  trial.mustPromote(b);
  await trial.untilFollows(c);
  trial.write(b, '1');
  trial.files.write(trial.files.passfile, shared, 0o600);
  await trial.untilSaid(b, /setting the password of the role koi/);
});

test("a line of the passfile that only a standby's connection would take is named", async (t) => {
  const { trial, b } = await settledTrial(t);
  const passfile = trial.fileOf(b, 'mixed');
  const usual = readFileSync(trial.files.passfile, 'utf8');
  trial.files.write(passfile, `*:*:replication:*:another\n${usual}`, 0o600);
  trial.enter(b, [], { passfile });
  t.regex(
    await trial.untilCheck(b, 'logs-in-to-peers', 'failed'),
    /mixed has different passwords for the role koi on lines 2 and 1/,
  );
});

test('the role koi gets back what an administrator or a restored dump has taken', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const acts = [
    ["alter role koi password 'other'", /setting the password/],
    ["alter role koi nologin valid until '2020-01-01'", /restoring the privileges/],
    ['drop owned by koi; drop role koi', /recreating the role koi/],
    ['drop owned by koi; drop role koi; create role koi', /restoring the privileges/],
    ['alter role koi rename to former', /recreating the role koi/],
  ] as const;
  for (const [statement, sentence] of acts) {
    trial.sql(a, statement);
    await trial.untilSaid(a, sentence);
    t.is(
      trial.sql(
        a,
        "select rolcanlogin and pg_has_role(oid, 'pg_checkpoint', 'usage') from pg_roles where rolname = 'koi'",
      ),
      't',
    );
    const own =
      "select count(*) from pg_stat_replication where usename = 'koi' and state = 'streaming'";
    await trial.until('both standbys follow as koi', () => trial.sql(a, own) === '2');
    await trial.untilInStep(a, b, c);
    trial.write(a, '1');
  }
  trial.sql(a, 'drop owned by former; drop role former');
});

test('catalogs and functions that are hidden from tenants block nothing', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const found = (query: string) =>
    trial.sql(a, `select string_agg(name::text, ',') from (${query}) as one (name)`);
  const tables =
    found(`select oid::regclass from pg_class where relnamespace = 'pg_catalog'::regnamespace
    and relkind in ('r', 'v') and has_table_privilege('public', oid, 'select')`);
  // Without those behind operators and casts.
  const functions = found(`select oid::regprocedure from pg_proc
    where proname ~ '^(pg_(?!lsn)|has_|current_setting|set_config)' and proacl is null`);
  const rights = [
    `select on ${tables}`,
    `execute on function ${functions}`,
    'usage on schema pg_catalog',
  ];
  trial.sql(a, rights.map((right) => `revoke ${right} from public`).join(';'));
  // Logins are tried again when the passfile changes. The primary's agent is not called yet.
  const login = () => trial.health(b).checks.find(({ name }) => name === 'logs-in-to-peers');
  await trial.untilAnswers(c, "select has_table_privilege('koi', 'pg_roles', 'select')", 'f');
  trial.files.write(trial.files.passfile, readFileSync(trial.files.passfile, 'utf8'), 0o600);
  await trial.until('b has noticed', () => /^cannot check /.test(login()?.text ?? ''), [b]);
  t.is(login()?.result, 'warning');
  await trial.untilSaid(a, /restoring the privileges/);
  await trial.untilCheck(b, 'logs-in-to-peers', 'passed');
  trial.kill(a);
  trial.mustPromote(b);
  await trial.untilFollows(a, c);
  trial.sql(b, rights.map((right) => `grant ${right} to public`).join(';'));
});

test('a firewall between two standbys is seen before a takeover needs that way', async (t) => {
  const { trial, b, c } = await settledTrial(t);
  // A login may have failed in an earlier test.
  await trial.untilCheck(b, 'logs-in-to-peers', 'passed');
  trial.network.dropBetween(b, c);
  // Logins are tried again when the passfile changes.
  trial.files.write(trial.files.passfile, readFileSync(trial.files.passfile, 'utf8'), 0o600);
  t.regex(
    await trial.untilCheck(b, 'logs-in-to-peers', 'failed'),
    new RegExp(`^cannot log in to ${c}: `),
  );
  trial.network.passAll();
  await trial.untilCheck(b, 'logs-in-to-peers', 'passed');
});

test('a subscription that does not wait and an unlogged table get a warning', async (t) => {
  const { trial, a } = await settledTrial(t);
  await trial.untilCheck(a, 'all-commits-wait', 'passed');
  const nowhere = `host=${trial.fileOf(a, 'none')} password=hunter2`;
  const statements = [
    `create subscription feed connection '${nowhere}' publication feed with (connect = false)`,
    'alter subscription feed enable',
    'create unlogged table cache (text text)',
  ];
  for (const statement of statements) trial.sql(a, statement);
  const text = await trial.untilCheck(a, 'all-commits-wait', 'failed');
  t.regex(text, /^the subscription feed in the database postgres acknowledges rows /);
  t.notRegex(text, /hunter2/);
  t.regex(
    await trial.untilCheck(a, 'has-safe-tables', 'warning'),
    /empties these unlogged tables or sequences: postgres\.public\.cache\. /,
  );
  const check = () => trial.health(a).checks.find(({ name }) => name === 'has-safe-tables');
  t.is(check()?.prevents, 'step-down');
  trial.sql(
    a,
    'alter subscription feed set (synchronous_commit = on); alter table cache set logged',
  );
  for (const name of ['all-commits-wait', 'has-safe-tables'])
    await trial.untilCheck(a, name, 'passed');
  trial.sql(a, 'alter subscription feed disable; alter subscription feed set (slot_name = none)');
  trial.sql(a, 'drop subscription feed; drop table cache');
});

test('a server without listen_addresses listens only where koi needs it', async (t) => {
  const { trial, b } = await settledTrial(t);
  await checkListening(t, trial, b, 5432);
});

test('a query that blocks the replay of a standby does not keep it from sealing and following', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const undo = trial.configure(c, 'postgresql.conf', 'max_standby_streaming_delay = -1');
  trial.startClient(
    t,
    c,
    'psql',
    '-Xh',
    trial.fileOf(c, 'sockets'),
    '-c',
    'begin; table deed; select pg_sleep(600)',
  );
  await trial.untilAnswers(
    c,
    "select count(*) from pg_stat_activity where wait_event = 'PgSleep'",
    '1',
  );
  trial.sql(a, 'truncate deed');
  await trial.untilAnswers(
    c,
    "select wait_event_type from pg_stat_activity where backend_type = 'startup'",
    'Lock',
  );
  trial.network.unplug(a);
  trial.kill(a);
  await trial.until(
    'c has sealed',
    () => trial.run(c, 'status', { KOI_SEAL: '1' }).said.includes('terminated queries'),
    [],
  );
  trial.mustPromote(b);
  trial.network.plug(a);
  await trial.untilFollows(c);
  t.is(trial.sql(c, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"), '0');
  undo();
});

test('a removed standby.signal comes back, and does not stop a promotion', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const signalOf = (host: typeof b) => trial.fileOf(host, 'data/standby.signal');
  for (const host of [b, c]) rmSync(signalOf(host));
  trial.run(c, 'status');
  t.true(existsSync(signalOf(c)));
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote(b);
});

test('a standby that keeps ending says why', async (t) => {
  const { trial, b } = await settledTrial(t);
  const rules = trial.fileOf(b, 'configuration/pg_hba.conf');
  const before = readFileSync(rules, 'utf8');
  trial.run(b, 'stop');
  trial.files.write(rules, `${before}hots all all all trust\n`);
  t.regex(
    await trial.untilCheck(b, 'stays-up', 'failed'),
    /could not load .*pg_hba\.conf.* If its data is damaged/,
  );
  trial.files.write(rules, before);
  await trial.until(
    'the check is gone',
    () => !trial.health(b).checks.some(({ name }) => name === 'stays-up'),
    [b],
  );
});
