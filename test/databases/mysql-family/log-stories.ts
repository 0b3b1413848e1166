// A binary log that meets a full disk, or is damaged.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { COPIES, MysqlTrial } from './mysql-trial.ts';
import type { ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const WAITING = `select count(*) from information_schema.processlist
  where info like 'insert into shop.large%' and time > 1`;

export function testLogs(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);

  test('a switchover tears no event that waits for room in the binary log', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    const disks = (['a', 'b'] as const).map((host) => {
      const disk = join(trial.files.folder, host, 'logs');
      mkdirSync(disk);
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m,uid=mysql', 'tmpfs', disk]);
      t.teardown(() => execFileSync('umount', ['--lazy', disk]));
      trial.configure(host, `log_bin = ${disk}/bin`);
      return disk;
    });
    trial.mustPromote('a');
    await trial.untilInStep('a', 'b');
    const tables = 'create table shop.deed (text varchar(9) primary key)';
    trial.sql('a', `create database shop; ${tables}; create table shop.large (text text)`);
    const turns = [
      { from: 'a', to: 'b', hasRoomAgain: false },
      { from: 'b', to: 'a', hasRoomAgain: true },
    ] as const;
    for (const [index, { from, to, hasRoomAgain }] of turns.entries()) {
      await trial.untilConfirmed(to);
      trial.write(from, from);
      const filler = join(disks[index] ?? '', 'filler');
      spawnSync('cp', ['/dev/zero', filler]);
      trial.begin(t, from, `insert into shop.large values ('${'x'.repeat(10_000)}')`);
      await trial.untilAnswer(from, WAITING, '1');
      t.regex(await trial.untilCheck(from, 'disk-has-room', 'failed'), /logs is full/);
      // The standby cannot get the half of a transaction, which is no reason to drop it.
      await trial.untilCheck(from, 'commits-flow', 'warning');
      const end = Date.now() + 3_000;
      await trial.until('a stalled standby would be gone', () => Date.now() > end, [from]);
      t.deepEqual(trial.leader.leaving, []);
      if (hasRoomAgain) rmSync(filler);
      const { code, said } = trial.run(from, 'demote', { KOI_REASON: 'planned', KOI_TIME: '6000' });
      t.is(code, 0);
      t.regex(said, /is waiting for disk space|a commit is stuck/);
      trial.mustPromote(to);
      if (!hasRoomAgain) {
        t.regex(
          trial.run(from, 'start').said,
          /cannot start until the disk that holds \S+logs has/,
        );
        t.is(trial.run(from, 'stop', { KOI_REASON: 'failure' }).code, 0);
      }
      rmSync(filler, { force: true });
      await trial.untilInStep('a', 'b');
    }
    await trial.until('b has the rows', () => trial.rows('b') === 'a b', ['a', 'b']);
    t.is(trial.rows('a'), 'a b');
  });

  test("a standby that cannot get past a damaged event of the primary's log is copied once", async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    t.is(trial.run(b, 'stop').code, 0);
    await trial.untilInStep(a, c);
    trial.write(a, 'damaged');
    trial.write(a, 'later');
    const data = join(trial.files.folder, a, 'data');
    const log = join(
      data,
      readdirSync(data).findLast((name) => /bin(log)?\.\d+$/.test(name)) ?? '',
    );
    const text = readFileSync(log, 'latin1').replaceAll('damaged', 'DAMAGED');
    writeFileSync(log, text, { encoding: 'latin1', flag: 'r+' });
    await trial.untilSettled();
    t.is(trial.rows(b), 'damaged later');
    t.is(trial.said(b).split(COPIES).length - 1, 1);
  });
}
