// Tests that the WAL which one primary has not archived reaches the archive through the other hosts.
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

type Host = (typeof HOSTS)[number];

const COMMANDS = {
  comparing: 'if test -e DIR/%f; then cmp %p DIR/%f; else cp %p DIR/%f; fi',
  /** The example in PostgreSQL's manual. */
  refusing: 'test ! -f DIR/%f && cp %p DIR/%f',
  /** koi cannot tell where this one stores a file. */
  opaque: 'test ! -f DIR/%f && cat %p >DIR/%f',
};

/** A cluster whose archive is away, and lacks three segments of the primary a. */
async function clusterWithBacklog(
  t: ExecutionContext,
  command: keyof typeof COMMANDS,
  mode = 'on',
) {
  const trial = await PostgresTrial.openFor(t);
  const [archive, away] = [trial.fileOf('a', 'sockets'), trial.fileOf('a', 'away')];
  const lines = `archive_mode = ${mode}
archive_command = 'test ! -e ${away} && ${COMMANDS[command].replaceAll('DIR', archive)}'
wal_keep_size = 0
`;
  for (const host of HOSTS)
    appendFileSync(trial.fileOf(host, 'configuration/postgresql.conf'), lines);
  await trial.settle();
  trial.files.write(away, '');
  const fill = (host: Host) => {
    trial.write(host, 'row');
    const name = trial.sql(host, 'select pg_walfile_name(pg_switch_wal())');
    trial.write(host, 'row');
    return name;
  };
  const segments = [fill('a'), fill('a'), fill('a')] as const;
  const { size } = statSync(trial.fileOf('a', `data/pg_wal/${segments[0]}`));
  const isStored = (name: string) =>
    statSync(join(archive, name), { throwIfNoEntry: false })?.size === size;
  return {
    trial,
    archive,
    segments,
    fill,
    /** As the old primary does in its last moments. */
    store: (name: string) => asPostgres('cp', trial.fileOf('a', `data/pg_wal/${name}`), archive),
    /** A full segment wakes the archiver. */
    mend: (primary: Host) => {
      rmSync(away);
      return fill(primary);
    },
    untilStored: (names: readonly string[], ...hosts: Host[]) =>
      trial.until(`the archive has ${names}`, () => names.every(isStored), hosts),
  };
}

/** Lets the hosts look at their servers for so long. */
async function runFor(trial: PostgresTrial, seconds: number, ...hosts: Host[]): Promise<void> {
  for (let count = 0; count < seconds; count += 2) {
    for (const host of hosts) trial.run(host, 'status');
    await delay(2_000);
  }
}

function complaintsOf(trial: PostgresTrial, host: Host): string {
  const checks = trial.health(host).checks.filter(({ name }) => name.startsWith('archive'));
  return checks.map(({ text }) => text).join('');
}

test('a file that the dead primary has cut short is named, and archived when it is gone', async (t) => {
  const { trial, archive, segments, mend, untilStored } = await clusterWithBacklog(t, 'comparing');
  trial.kill('a');
  trial.mustPromote('b');
  await trial.untilFollows('c');
  await trial.untilSaid('b', /the server will archive/);
  trial.files.write(join(archive, segments[1]), 'the first bytes');
  mend('b');
  const isNamed = () => complaintsOf(trial, 'b').includes(`truncated copy of ${segments[1]}`);
  await trial.until('b names the cut file', isNamed, ['b']);
  await runFor(trial, 4, 'b');
  rmSync(join(archive, segments[1]));
  await untilStored(segments, 'b');
  await trial.untilCheck('b', 'archives', 'passed');
  t.is(complaintsOf(trial, 'b'), '');
});

for (const command of ['refusing', 'opaque'] as const)
  test(`a command that takes no file twice does not stop the archive: ${command}`, async (t) => {
    const { trial, segments, store, mend, untilStored } = await clusterWithBacklog(t, command);
    store(segments[0]);
    store(segments[1]);
    trial.kill('a');
    trial.mustPromote('b');
    await trial.untilFollows('c');
    await trial.untilSaid('b', /the server will archive/);
    await untilStored([...segments, mend('b')], 'b');
    await trial.untilCheck('b', 'archives', 'passed');
    if (command === 'refusing') return void t.is(complaintsOf(trial, 'b'), '');
    await runFor(trial, 80, 'b');
    const warning = await trial.untilCheck('b', 'archive-has-no-gap', 'warning');
    t.true(warning.includes(` to ${segments[1]}`), warning);
  });

test('the backlog outlasts checkpoints, a failover, and a switchover whose old primary dies', async (t) => {
  const { trial, archive, segments, fill, mend, untilStored } = await clusterWithBacklog(
    t,
    'comparing',
  );
  // The slots advance after the first checkpoint, and the second removes WAL.
  for (const seconds of [26, 0]) {
    trial.write('a', 'row');
    trial.sql('a', 'checkpoint');
    await trial.untilInStep('a', 'b', 'c');
    for (const host of ['b', 'c'] as const) trial.sql(host, 'checkpoint');
    await runFor(trial, seconds, ...HOSTS);
  }
  trial.kill('a');
  trial.mustPromote('b');
  await trial.untilFollows('c');
  const second = fill('b');
  await trial.untilInStep('b', 'c');
  trial.run('b', 'demote', { KOI_REASON: 'planned' });
  trial.kill('b');
  trial.mustPromote('c');
  await runFor(trial, 56, 'c');
  await untilStored([...segments, second, mend('c')], 'c');
  t.true(existsSync(join(archive, `${second.slice(0, 8)}.history`)));
});

for (const repair of ['rewind', 'copy'])
  test(`WAL that only the old primary has is a gap for each primary, and outlasts a ${repair}`, async (t) => {
    const { trial, archive, segments, mend, untilStored } = await clusterWithBacklog(
      t,
      'comparing',
    );
    const onlyCopy = `data/pg_wal/${segments[0]}`;
    const content = readFileSync(trial.fileOf('a', onlyCopy));
    trial.sql('a', 'checkpoint');
    trial.write('a', 'row');
    await trial.untilInStep('a', 'b', 'c');
    for (const host of ['b', 'c'] as const) {
      trial.sql(host, 'checkpoint');
      trial.kill(host);
      rmSync(trial.fileOf(host, onlyCopy));
    }
    trial.sql('a', "set synchronous_commit = local; insert into deed values ('lost')");
    trial.kill('a');
    for (const host of ['b', 'c'] as const) await trial.untilStatus(host, 91);
    trial.mustPromote('b');
    const warning = await trial.untilCheck('b', 'archive-has-no-gap', 'warning');
    t.true(warning.includes(`${segments[0]}. Take a new base backup`), warning);
    if (repair === 'copy') trial.files.write(trial.fileOf('a', 'data.koi'), 'broken\n');
    await trial.untilFollows('a', 'c');
    t.regex(trial.said('a'), repair === 'copy' ? /copies all data from b/ : /running pg_rewind/);
    await untilStored([...segments, mend('b')], 'a', 'b');
    t.true(content.equals(readFileSync(join(archive, segments[0]))));
    t.false(existsSync(trial.fileOf('a', 'data/koi.wal')));

    trial.run('b', 'demote', { KOI_REASON: 'planned' });
    trial.mustPromote('c');
    await trial.untilFollows('a', 'b');
    t.is(await trial.untilCheck('c', 'archive-has-no-gap', 'warning'), warning);
    trial.sql('c', /ALTER ROLE .*/.exec(warning)?.[0] ?? '');
    await trial.until('the warning ends', () => complaintsOf(trial, 'c') === '', ['c']);
  });

test('a new primary does not queue the segments that its copy has left unmarked', async (t) => {
  const { trial, segments } = await clusterWithBacklog(t, 'comparing');
  await trial.untilInStep('a', 'b', 'c');
  const mark = trial.fileOf('b', `data/pg_wal/archive_status/${segments[0]}.done`);
  rmSync(mark);
  trial.run('a', 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote('b');
  t.true(existsSync(mark));
});

for (const mode of ['on', 'always'])
  test(`old bytes behind a WAL switch do not stop the archive, with archive_mode = ${mode}`, async (t) => {
    const { trial, segments, store, mend, untilStored } = await clusterWithBacklog(
      t,
      'comparing',
      mode,
    );
    const fileOn = (host: Host) => trial.fileOf(host, `data/pg_wal/${segments[2]}`);
    await trial.untilInStep('a', 'b', 'c');
    store(segments[2]);
    const stale = readFileSync(fileOn('a')).fill('old', 1_000_001);
    for (const host of ['b', 'c'] as const) writeFileSync(fileOn(host), stale);
    trial.kill('a');
    trial.mustPromote('b');
    await trial.untilFollows('c');
    await trial.untilSaid('b', /the server will archive/);
    t.true(readFileSync(fileOn('a')).equals(readFileSync(fileOn('b'))));
    // The second failover comes before the archive is back.
    trial.kill('b');
    await trial.untilStatus('a', 91);
    trial.mustPromote('c');
    await trial.untilInStep('a', 'c');
    await untilStored([...segments, mend('c')], 'a', 'c');
    await trial.untilCheck('c', 'archives', 'passed');
    t.is(complaintsOf(trial, 'c'), '');
  });

test('the .partial and the history file of a promotion by hand do not stop the archive', async (t) => {
  const { trial, archive, segments, mend, untilStored } = await clusterWithBacklog(t, 'refusing');
  const present = trial.sql('a', 'select pg_walfile_name(pg_current_wal_lsn())');
  trial.files.write(join(archive, `${present}.partial`), 'fewer records');
  trial.files.write(join(archive, '00000002.history'), '1\t0/2000000\tby hand\n');
  // Nobody is promoted in epoch 2, so b skips that timeline.
  trial.kill('a');
  trial.epoch += 1;
  trial.mustPromote('b');
  await trial.untilFollows('c');
  await untilStored([...segments, mend('b')], 'b');
  await trial.untilCheck('b', 'archives', 'passed');
  t.is(complaintsOf(trial, 'b'), '');
  t.true(existsSync(join(archive, '00000003.history')));
});

test('unarchived WAL that a new primary lacks is a gap, also after a power cut of all hosts', async (t) => {
  const { trial, segments } = await clusterWithBacklog(t, 'comparing');
  trial.sql('a', 'checkpoint');
  trial.write('a', 'row');
  await trial.untilInStep('a', 'b', 'c');
  await runFor(trial, 8, 'b');
  trial.sql('b', 'checkpoint');
  for (const host of HOSTS) trial.cutPower(host);
  const wal = trial.fileOf('b', 'data/pg_wal');
  for (const name of readdirSync(wal)) if (name <= segments[0]) rmSync(join(wal, name));
  for (const host of ['b', 'c'] as const) await trial.untilStatus(host, 91);
  trial.mustPromote('b');
  const warning = await trial.untilCheck('b', 'archive-has-no-gap', 'warning');
  t.true(warning.includes(`${segments[0]}. Take a new base backup`), warning);
});
