// Lets the commits of a primary without standbys continue while its checkpointer is busy. Only that process can end the
// waiting, and it reads no configuration during a fast or a late checkpoint. But each WAL sender itself reads whom
// commits wait for. So for that time the agent connects as a standby, and confirms what the primary has on disk.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { within } from '../../io/waiting.ts';
import { lsnOf } from '../core/wal-names.ts';
import { type LocalAddress, openLocal } from './local-session.ts';
import { Offset, type Session } from './session.ts';

/** The stand-in's application_name. No host has a space in its name. */
export const STAND_IN = 'koi alone';

const CONNECT_MAX: Duration = 2_000;
const RETRY_EVERY: Duration = 500;

/**
 * How often the stand-in repeats its report. The server ignores one that comes before it has read the stand-in's name,
 * or has sent all WAL.
 */
const REPORT_EVERY: Duration = 20;

const FLUSHED = {
  text: `select to_json((pg_current_wal_flush_lsn() - '0/0')::text)`,
  answer: Offset,
};

/** A message with WAL has its kind, its position, two further numbers, and then the WAL. */
const WAL_KIND = 'w'.charCodeAt(0);
const WAL_HEADER_BYTES = 25;

/** A standby's report: how far it has written, synced and replayed. Its clock and its wish for an answer are 0. */
function reportOf(offset: bigint): Buffer {
  const report = Buffer.alloc(34);
  report.write('r');
  for (const place of [1, 9, 17]) report.writeBigUInt64BE(offset, place);
  return report;
}

/** A replication connection of the agent that confirms the primary's WAL in the place of a standby. */
export class StandIn {
  readonly #log: (text: string) => void;
  #session: Session | undefined;
  #watch: NodeJS.Timeout | undefined;

  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  /**
   * Connects, and starts to confirm commits. It reconnects by itself as long as `isNamed` holds, since no status call
   * runs in maintenance.
   */
  async begin(address: LocalAddress, isNamed: () => boolean): Promise<void> {
    this.end();
    await this.#connect(address);
    const mend = async () => {
      if (this.#session !== undefined) return;
      if (isNamed()) await this.#connect(address);
      else this.end();
    };
    const watch = setTimeout(async () => {
      // The break has been logged, and the check commits-wait reports one that lasts.
      await mend().catch(() => {});
      if (this.#watch === watch) watch.refresh();
      else if (this.#watch === undefined) this.end();
    }, RETRY_EVERY).unref();
    this.#watch = watch;
  }

  async #connect(address: LocalAddress): Promise<void> {
    // With a database, the line of pg_hba.conf for koi's own session admits it.
    const opening = openLocal(address, undefined, {
      application_name: STAND_IN,
      replication: 'database',
    });
    const session = await within(CONNECT_MAX, opening).catch((error) => {
      // The caller gets the first error.
      opening.then((late) => late.close()).catch(() => {});
      throw error;
    });
    // The server would never again wait for a position that was once confirmed. So this is never more than it has.
    let received = await within(CONNECT_MAX, session.ask(FLUSHED)).catch((error) => {
      session.close();
      throw error;
    });
    this.#session?.close();
    this.#session = session;
    const report = () => session.send(reportOf(received));
    const timer = setInterval(report, REPORT_EVERY);
    session
      .stream(`START_REPLICATION PHYSICAL ${lsnOf(received)}`, (message) => {
        if (message[0] === WAL_KIND && message.length >= WAL_HEADER_BYTES)
          received = message.readBigUInt64BE(1) + BigInt(message.length - WAL_HEADER_BYTES);
        report();
      })
      .catch((error) => {
        if (this.#session === session)
          this.#log(
            `koi has stopped confirming commits in place of a standby: ${messageOf(error)}`,
          );
      })
      .finally(() => {
        clearInterval(timer);
        session.close();
        if (this.#session === session) this.#session = undefined;
      });
  }

  end(): void {
    clearTimeout(this.#watch);
    this.#watch = undefined;
    this.#session?.close();
    this.#session = undefined;
  }
}
