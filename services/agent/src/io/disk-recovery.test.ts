// Tests the memory of an I/O error on real files, with a server whose flush the test controls.
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Invocation } from '../core/facts/invocation.ts';
import { diskErrorIn as inMysqlLog } from '../mysql/disk-errors.ts';
import { hidesErrors, diskErrorIn as inPostgresLog } from '../postgresql/disk-errors.ts';
import { diskErrorIn as inRedisLog } from '../redis/disk-errors.ts';
import type { Agent } from './database.ts';
import { type DataState, DiskRecovery, FAULT_FILE } from './disk-recovery.ts';

const ERROR = 'could not fsync file "base/16384": Input/output error';
const PANIC = `2027-01-10 12:00:00 UTC [7] PANIC:  ${ERROR}\n`;
const START = '2027-01-10 12:00:09 UTC [9] LOG:  starting PostgreSQL 15.14 on x86_64\n';

function hostWith(t: ExecutionContext, log: string) {
  const data = mkdtempSync(join(tmpdir(), 'koi-disk-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  mkdirSync(join(data, 'base'));
  writeFileSync(join(data, 'log'), log);
  const server = { flushes: 0, flush: async () => {} };
  /** Starts an agent's process, and returns the function that calls its status. */
  const startAgent = (host = 'a') => {
    const agent = { log: () => {}, askStatus: () => {} } as unknown as Agent;
    const recovery = new DiskRecovery(agent, {
      places: () => ({ data, log: join(data, 'log'), note: FAULT_FILE }),
      restartsItself: true,
      errorIn: inPostgresLog,
      hidesErrors,
      flush: () => {
        server.flushes += 1;
        return server.flush();
      },
    });
    const invocation = {
      host,
      action: 'status',
      isPromoted: false,
      isSealing: false,
    } as Invocation;
    return async (state: DataState) => {
      await recovery.tend(invocation);
      await recovery.observe(state, invocation, true);
      await recovery.tend(invocation);
      return await recovery.observe(state, invocation, true);
    };
  };
  return { data, server, startAgent };
}

test('an I/O error is remembered without the log, until the server has flushed', async (t) => {
  const { data, server, startAgent } = hostWith(t, PANIC);
  t.like(await startAgent()('stopped'), {
    diskError: ERROR,
    diskChecks: [{ name: 'disk-has-recovered', result: 'failed', prevents: 'serving' }],
  });
  writeFileSync(join(data, 'log'), START);
  t.deepEqual((await startAgent('b')('running')).diskChecks, []);
  t.true((await startAgent()('running')).diskChecks?.[0]?.text.includes(ERROR));
  t.is(server.flushes, 0);
  t.deepEqual((await startAgent()('ready')).diskChecks, []);
  t.is(server.flushes, 1);
  t.false(existsSync(join(data, FAULT_FILE)));
});

test('a failed flush keeps the check, and is not repeated at once', async (t) => {
  const { server, startAgent } = hostWith(t, PANIC);
  server.flush = () => Promise.reject(new Error('the checkpoint has failed'));
  const status = startAgent();
  for (const _ of [1, 2])
    t.regex((await status('ready')).diskChecks?.[0]?.text ?? '', /the checkpoint has failed/);
  t.is(server.flushes, 1);
});

test('the server is not made to flush while koi cannot sync the file', async (t) => {
  const { data, server, startAgent } = hostWith(t, PANIC);
  // A sync of this device fails.
  symlinkSync('/dev/null', join(data, 'base/16384'));
  t.regex((await startAgent()('ready')).diskChecks?.[0]?.text ?? '', /base\/16384: EINVAL/);
  t.is(server.flushes, 0);
});

test('an exit counts as an I/O error until the next flush, unless the log shows that it was none', async (t) => {
  const translated =
    '2027-01-10 12:00:00 UTC [7] PANIK:  konnte Datei nicht fsyncen: Eingabe-/Ausgabefehler\n';
  for (const [log, count] of [
    [translated, 1],
    ['', 1],
    [START, 0],
  ] as const) {
    const { server, startAgent } = hostWith(t, log);
    const status = startAgent();
    t.deepEqual((await status('stopped')).diskChecks, []);
    await status('running');
    t.is((await status('stopped')).diskChecks?.length, count);
    await status('running');
    t.deepEqual((await status('ready')).diskChecks, []);
    t.is(server.flushes, count);
  }
});

test('a new copy of the data ends the check', async (t) => {
  const status = hostWith(t, PANIC).startAgent();
  t.is((await status('stopped')).diskChecks?.length, 1);
  await status('discarded');
  t.deepEqual((await status('stopped')).diskChecks, []);
});

test("PostgreSQL's I/O errors count since its last start, and no client can fake one", (t) => {
  const fatal = PANIC.replace('PANIC', 'FATAL');
  t.is(inPostgresLog(START + fatal, false)?.text, ERROR);
  t.is(inPostgresLog(START + fatal, true), undefined);
  for (const log of [
    PANIC + START,
    PANIC.replace('Input/output error', 'No space left on device'),
    'FATAL:  role "Input/output error" does not exist\n',
    `ERROR:  syntax error\n\t${PANIC}`,
  ])
    t.is(inPostgresLog(log, false), undefined, log);
});

test('the I/O errors of MariaDB and MySQL are found by their numbers, too', (t) => {
  const line = (text: string) => `2027-01-10 12:00:00 0 [ERROR] ${text}\n`;
  for (const text of [
    '[FATAL] InnoDB: fdatasync() returned 5',
    '[InnoDB] [FATAL] fsync() returned EIO, aborting',
    'InnoDB: Operating system error number 117 in a file operation',
    'mariadbd: Error writing file \'koi-bin\' (errno: 5 "Input/output error")',
  ])
    t.is(inMysqlLog(line(text))?.text, text);
  for (const log of [
    line('InnoDB: Operating system error number 28 in a file operation.'),
    line('[InnoDB] Assertion failure: os0file.cc:2852:ib::fatal triggered thread 1'),
    line('InnoDB: Operating system error number 55 in a file operation.'),
    line("Slave SQL: Duplicate entry 'Input/output error', Internal MariaDB error code: 1062"),
    `${line('[FATAL] InnoDB: fdatasync() returned 5')}0 [Note] Starting MariaDB 10.11.14\n`,
  ])
    t.is(inMysqlLog(log), undefined, log);
});

test("Redis' I/O errors count since its last start", (t) => {
  const text =
    "Can't persist AOF for fsync error when the AOF fsync policy is 'always': Input/output error";
  const log = `7:M 10 Jan 2027 12:00:00.000 # ${text}. Exiting...\n`;
  t.is(inRedisLog(log)?.text, text);
  t.is(
    inRedisLog(`${log}9:C 10 Jan 2027 12:00:09.000 # oO0OoO0OoO0Oo Redis is starting\n`),
    undefined,
  );
});
