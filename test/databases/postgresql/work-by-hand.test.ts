// Tests standbys on which an administrator has worked while koi did not look, and standbys with damaged files.

import {
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import type { ExecutionContext } from 'ava';
import {
  historyName,
  SEGMENT_NAME,
} from '../../../services/agent/src/postgresql/core/wal-names.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { run } from './own-server.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

const COPIES = /copies all data/;
const REPAIRS = /pg_rewind|copies all data/;
const OWN_ROW = "set synchronous_commit = local; insert into deed values ('drill')";

/** `restart` keeps the options that koi has given the server. */
function control(trial: PostgresTrial, host: Host, action: 'promote' | 'stop' | 'restart'): void {
  run(trial, host, 'pg_ctl', '-D', trial.fileOf(host, 'data'), '-l', trial.logFileOf(host), action);
}

function signalStandby(trial: PostgresTrial, host: Host): void {
  trial.files.write(trial.fileOf(host, 'data/standby.signal'), '');
}

/** Starts a host while the leader asks to seal, and waits until it names the command instead. */
async function startInDoubt(t: ExecutionContext, trial: PostgresTrial, host: Host): Promise<void> {
  trial.run(host, 'start');
  await trial.untilSeen('it names the command', () => {
    t.is(trial.run(host, 'status', { KOI_SEAL: '1' }).code, 93);
    return JSON.stringify(trial.health(host)).includes('promote HOST --accept-loss');
  });
}

const timelineOf = (trial: PostgresTrial, host: Host) => Number.parseInt(trial.dataOf(host), 10);

for (const starter of ['koi', 'hand']) {
  test(`a standby rewound by hand, and started by ${starter}, is in the primary's timeline`, async (t) => {
    const { trial, a, b } = await settledTrial(t);
    trial.forgetOutput(b);
    control(trial, b, 'promote');
    trial.sql(b, OWN_ROW);
    control(trial, b, 'stop');
    trial.write(a, 'meanwhile');
    // The rewound server then needs a record that pg_rewind cannot copy yet.
    trial.sql(a, 'select pg_switch_wal()');
    const file = trial.fileOf(b, 'data/postmaster.opts');
    const options = readFileSync(file, 'utf8');
    const source = `--source-server=host=${trial.fileOf(a, 'sockets')}`;
    run(trial, b, 'pg_rewind', '-D', trial.fileOf(b, 'data'), source);
    signalStandby(trial, b);
    trial.write(a, 'next');
    trial.files.write(file, options);
    if (starter === 'hand') control(trial, b, 'restart');
    t.regex(trial.run(b, 'dry-run').said, /kept: /);
    await trial.untilSettled();
    t.is(timelineOf(trial, b), timelineOf(trial, a));
    t.is(trial.rows(b), 'meanwhile next');
    t.notRegex(trial.said(b), REPAIRS);
  });
}

test('a running standby that was promoted by hand is rewound, and not copied', async (t) => {
  const { trial, b } = await settledTrial(t);
  trial.forgetOutput(b);
  control(trial, b, 'promote');
  trial.sql(b, OWN_ROW);
  t.is(trial.run(b, 'status').code, 90);
  trial.run(b, 'demote', { KOI_REASON: 'planned' });
  await trial.untilSettled();
  t.notRegex(trial.said(b), COPIES);
});

test('a foreign history file costs a standby neither its start nor its data', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.forgetOutput(b);
  const timeline = timelineOf(trial, b);
  const fork = trial.sql(b, 'select pg_last_wal_replay_lsn()');
  trial.write(a, 'later');
  await trial.untilHas(b, a);
  trial.run(b, 'stop');
  trial.files.write(
    trial.fileOf(b, `data/pg_wal/${historyName(timeline + 1)}`),
    `${timeline}\t${fork}\tpromoted\n`,
  );
  await trial.untilSettled();
  t.notRegex(trial.said(b), REPAIRS);
});

test('a standby that has written in the same timeline does not seal, and is copied', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  control(trial, b, 'stop');
  rmSync(trial.fileOf(b, 'data/standby.signal'));
  control(trial, b, 'restart');
  trial.sql(b, OWN_ROW);
  control(trial, b, 'stop');
  signalStandby(trial, b);
  // The primary passes that position, which then proves nothing.
  trial.sql(a, "select pg_logical_emit_message(true, 'filler', repeat('x', 200000))");
  trial.write(a, 'confirmed');
  await startInDoubt(t, trial, b);
  await trial.untilSettled();
  t.is(trial.rows(b), 'confirmed');
});

test('a standby that was started by hand seals only after a comparison', async (t) => {
  const { trial, b } = await settledTrial(t);
  trial.forgetOutput(b);
  control(trial, b, 'restart');
  control(trial, b, 'stop');
  await startInDoubt(t, trial, b);
  await trial.untilCheck(b, 'own-history', 'passed');
  await trial.untilSettled();
  t.notRegex(trial.said(b), REPAIRS);
});

test('a standby that was restored by hand seals only after it has caught up', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.forgetOutput(b);
  const [data, backup] = [trial.fileOf(b, 'data'), trial.fileOf(b, 'backup')];
  t.teardown(trial.configure(a, 'pg_hba.conf', 'local replication postgres peer'));
  run(
    trial,
    b,
    'pg_basebackup',
    '-N',
    '-c',
    'fast',
    '-h',
    trial.fileOf(a, 'sockets'),
    '-D',
    backup,
  );
  trial.write(a, 'confirmed');
  control(trial, b, 'stop');
  rmSync(data, { recursive: true });
  renameSync(backup, data);
  await startInDoubt(t, trial, b);
  await trial.untilCheck(b, 'own-history', 'passed');
  await trial.untilSettled();
  t.is(trial.rows(b), 'confirmed');
  t.notRegex(trial.said(b), REPAIRS);
});

for (const [what, damage] of [
  ['emptied', (file: string) => truncateSync(file)],
  ['removed', (file: string) => rmSync(file)],
  ['cut short', (file: string) => truncateSync(file, 100)],
] as const) {
  test(`a standby whose WAL was ${what} fetches it again`, async (t) => {
    const { trial, a, b } = await settledTrial(t);
    trial.forgetOutput(b);
    trial.write(a, 'confirmed');
    trial.kill(b);
    const wal = trial.fileOf(b, 'data/pg_wal');
    for (const name of readdirSync(wal)) if (SEGMENT_NAME.test(name)) damage(`${wal}/${name}`);
    await trial.untilSettled();
    t.is(trial.rows(b), 'confirmed');
    t.notRegex(trial.said(b), REPAIRS);
  });
}

test('a standby with a damaged control file names the command for a copy', async (t) => {
  const { trial, b } = await settledTrial(t);
  trial.kill(b);
  truncateSync(trial.fileOf(b, 'data/global/pg_control'));
  const advice = new RegExp(`run koi-setup rebuild-standby ${b}`);
  await trial.untilSeen('b names them', () => {
    for (const action of ['start', 'status'] as const) trial.run(b, action);
    return advice.test(trial.said(b) + JSON.stringify(trial.health(b)));
  });
  writeFileSync(trial.fileOf(b, 'data.koi'), 'broken\n');
  await trial.untilSettled();
  t.regex(trial.said(b), COPIES);
});
