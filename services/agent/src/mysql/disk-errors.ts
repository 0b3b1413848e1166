// The part of MariaDB and MySQL in the recovery from an I/O error: the proof is a checkpoint of InnoDB.
import * as v from 'valibot';
import { ERROR_NUMBER, namesDiskError, sinceLastStart } from '../core/rules/disk-errors.ts';
import {
  FAULT_FILE,
  FLUSH_MAX,
  type LoggedError,
  type RecoveringServer,
} from '../io/disk-recovery.ts';
import { becomesTrue } from '../io/waiting.ts';
import { redactLogLine } from './core/server-errors.ts';
import { MARIADB } from './server/dialect.ts';
import type { MysqlInstance } from './server/instance.ts';
import { type MysqlSession, Text } from './server/session.ts';

/** InnoDB gives only the number, and adds 200 to it in one message. MySQL asserts that a sync fails only with EIO. */
const NUMBERED = new RegExp(
  `(sync\\(\\) returned|system error( number)?|IO Error:|\\berrno:?|Errcode:) ${ERROR_NUMBER}` +
    '|returned OS error (205|230|274|316|317|321)\\b|sync\\(\\) returned EIO|Assertion failure: os0file(?!.*ib::fatal)',
  'i',
);

/** MariaDB's checkpoint lies before its own record, which has at most so many bytes. */
const CHECKPOINT_RECORD = 16n;

export function diskErrorIn(log: string): LoggedError | undefined {
  const text = sinceLastStart(log, /\] Starting MariaDB |\) starting as process \d/)
    .split('\n')
    .filter((line) => line.includes('[ERROR]'))
    .map((line) => redactLogLine(line).replace(/^.*?\[ERROR\]\s*(\[MY-\d+\] )?/, ''))
    .findLast((line) => namesDiskError(line) || NUMBERED.test(line));
  return text === undefined ? undefined : { text: text.trim().replace(/\.$/, '') };
}

async function positionsOf(session: MysqlSession) {
  const { Status } = await session.row(
    'show engine innodb status',
    v.looseObject({ Status: Text }),
  );
  // Statements of clients come before this section.
  const section = Status.slice(Status.lastIndexOf('\nLOG\n'));
  const numberAfter = (words: string) => {
    const digits = new RegExp(`^${words} +(\\d+)`, 'm').exec(section)?.[1];
    if (digits === undefined) throw new Error(`InnoDB's status has no line "${words}"`);
    return BigInt(digits);
  };
  return { end: numberAfter('Log sequence number'), checkpoint: numberAfter('Last checkpoint at') };
}

/** MySQL writes its changed pages by itself. MariaDB keeps them in memory, unless it may have no dirty pages. */
async function flush(session: MysqlSession, keepsPages: boolean): Promise<void> {
  const { end } = await positionsOf(session);
  const isFlushed = async () => (await positionsOf(session)).checkpoint + CHECKPOINT_RECORD >= end;
  const { share } = await session.row(
    'select cast(@@innodb_max_dirty_pages_pct as char) as share',
    v.object({ share: v.pipe(Text, v.decimal()) }),
  );
  const allow = async (value: string) =>
    keepsPages && (await session.run(`set global innodb_max_dirty_pages_pct = ${value}`));
  await allow('0');
  const waiting = { limit: FLUSH_MAX, every: 500, signal: new AbortController().signal };
  try {
    if (!(await becomesTrue(isFlushed, waiting)))
      throw new Error('InnoDB has not made a checkpoint yet');
  } finally {
    await allow(share);
  }
}

export function recoveringMysql(instance: MysqlInstance): RecoveringServer {
  return {
    places: () => ({ data: instance.data, log: instance.places.log, note: FAULT_FILE }),
    errorIn: diskErrorIn,
    flush: async () =>
      await (await instance.openLocal()).use((one) => flush(one, instance.dialect === MARIADB)),
  };
}
