// Finds out whether the transactions that a standby has written itself have changed data.

import { statSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import { writtenAt } from '../../io/owned-files.ts';
import { highest } from '../core/gtid-form.ts';
import { transactionsIn, Unreadable } from './binary-log.ts';
import { binaryLogsOf } from './data-facts.ts';
import type { MysqlInstance } from './instance.ts';
import type { LogPosition, ServerStatus } from './questions.ts';

/**
 * The margin for comparing a log's time with that of koi.role, which is written a moment after the observation that it
 * records.
 */
const NOTE_MAX: Duration = 60_000;

/**
 * Whether a binary log file may have data changes that this standby has made itself. True if the file is unreadable.
 */
export async function hasLocalWrites(
  { role, hostId }: MysqlInstance,
  file: string,
): Promise<boolean> {
  const known = highest([role?.own ?? 0n, role?.harmless ?? 0n]);
  try {
    for await (const { gtid, mayChangeData } of transactionsIn([file], { writer: hostId }))
      if (gtid.number > known && mayChangeData) return true;
    return false;
  } catch (error) {
    if (error instanceof Unreadable) return true;
    throw error;
  }
}

export class LocalWrites {
  readonly #instance: MysqlInstance;
  /** The end of the log after the last observation. The next observation covers everything before it. */
  #end: LogPosition | undefined;
  /** Nothing before this place has changed data. */
  #clean: LogPosition | undefined;
  #verdict: { readonly last: bigint; readonly areHarmless: boolean } | undefined;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  /**
   * Examines the standby's own transactions that koi.role does not record yet. Returns the number of the last one and
   * whether all are harmless, or undefined if there are none.
   */
  async judge(serverStatus: ServerStatus) {
    const { logged, writer } = serverStatus;
    const { role, dialect, hostId } = this.#instance;
    const isMariadb = dialect.name === 'MariaDB';
    const last = dialect.gtids.lastOf(logged, isMariadb ? `${hostId}` : writer);
    // MySQL writes under one name in both roles.
    const own = role?.own ?? (isMariadb ? 0n : last);
    const known = role === undefined ? last : highest([own, role.harmless]);
    const files = binaryLogsOf(this.#instance, serverStatus);
    if (last <= known) this.#verdict = undefined;
    else if (this.#verdict?.last !== last)
      this.#verdict = { last, areHarmless: await this.#areHarmless(files, known, last) };
    if (this.#verdict?.areHarmless !== false) this.#clean = this.#end;
    const file = files.at(-1) ?? '';
    this.#end = { file, offset: BigInt(statSync(file, { throwIfNoEntry: false })?.size ?? 0) };
    return this.#verdict;
  }

  /** Discards all results. Called when the server has stopped, and may get other logs. */
  forget(): void {
    this.#end = undefined;
    this.#clean = undefined;
    this.#verdict = undefined;
  }

  /** Whether the logs prove that the standby's own transactions after `known`, up to `last`, have changed no data. */
  async #areHarmless(all: readonly string[], known: bigint, last: bigint): Promise<boolean> {
    const instance = this.#instance;
    const { file = '', offset } = this.#clean ?? {};
    const notedAt = writtenAt(instance.inData('koi.role'));
    const files = all
      .slice(Math.max(0, all.indexOf(file)))
      .filter((one) => one === all.at(-1) || writtenAt(one) >= notedAt - NOTE_MAX);
    // The server may have been in the middle of an event there.
    for (const from of files[0] === file ? [Number(offset), undefined] : [undefined]) {
      let hasSeenLast = false;
      try {
        const writer = instance.hostId;
        for await (const { gtid, mayChangeData } of transactionsIn(files, { from, writer })) {
          if (gtid.writer !== writer || gtid.number <= known) continue;
          if (mayChangeData) return false;
          hasSeenLast ||= gtid.number === last;
        }
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error;
        if (from === undefined)
          instance.agent.log(
            `cannot tell what was written locally on this standby: ${error.message}`,
          );
      }
      if (hasSeenLast) return true;
    }
    return false;
  }
}
