// T3: what the files and processes of a server show while it gives koi no session.

import { existsSync } from 'node:fs';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Position } from '../core/facts/position.ts';
import { namesIn, writtenAt } from '../io/owned-files.ts';
import { childrenOf, processText, sleepsAfterHangup } from '../io/server-processes.ts';
import { now, within } from '../io/waiting.ts';
import type { PostgresSilent, Sessionless } from './core/situation.ts';
import { SEGMENT_NAME, segmentName } from './core/wal-names.ts';
import { type Control, readControl } from './server/control-data.ts';
import { isInDoubt } from './server/foreign-start.ts';
import type { Instance } from './server/instance.ts';
import {
  awaitsQuery,
  backgroundProcessOf,
  connectionsOf,
  openSegmentOf,
} from './server/server-processes.ts';
import { durableEndOf, hadTimelineAtStart } from './server/wal-end.ts';
import { reachedIn } from './server/wal-files.ts';
import { archiveUseOf, settingNeedingRestart } from './server-view.ts';
import { sourceOf, valueAfterReload } from './steps/configure.ts';

/**
 * How long an observation waits for the WAL to be read. A longer reading continues, and a later observation gets its
 * result.
 */
const READING_MAX: Duration = 2_000;

interface Reading {
  /** The state of the files and the seal at its start. */
  readonly circumstances: string;
  readonly since: Instant;
  readonly end: Promise<Position | undefined>;
  isOver: boolean;
}

/** Whether the replay sleeps because it has found no more WAL. */
function awaitsSource(server: number): boolean {
  const startup = backgroundProcessOf(server, 'startup');
  if (startup === undefined || awaitsQuery(startup)) return false;
  const { id } = startup;
  // A child would be the restore_command.
  return sleepsAfterHangup(id) && openSegmentOf(id) === undefined && childrenOf(id).length === 0;
}

/** Whether the replay sleeps in the last segment, and its receiver may bring more. */
function awaitsReceiver(server: number, end: Position, { segmentBytes }: Control): boolean {
  const startup = backgroundProcessOf(server, 'startup');
  if (startup === undefined || awaitsQuery(startup)) return false;
  const bytes = BigInt(segmentBytes);
  return (
    backgroundProcessOf(server, 'walreceiver') !== undefined &&
    sleepsAfterHangup(startup.id) &&
    openSegmentOf(startup.id) === segmentName(end.history, end.offset / bytes, bytes)
  );
}

/**
 * For a primary with no connected standby, returns whether its commits may still wait for one. Returns undefined while
 * the processes of the postmaster `server` show a standby. One whose login still waits does not count.
 */
export function lonePrimaryStateOf(instance: Instance, server: number): PostgresSilent['alone'] {
  const hasStandby = connectionsOf(server, 'walsender').some(
    ({ title }) => title.includes(': walsender koi ') && !/ (authentication|startup)\b/.test(title),
  );
  return hasStandby
    ? undefined
    : { doCommitsWait: instance.standbyNames.inForce(server, undefined)?.needed !== 0 };
}

export class SessionlessView {
  readonly #instance: Instance;
  /** The server and the state of its files for which the seal is proved. */
  #sealed: string | undefined;
  #reading: Reading | undefined;
  /** The server and the state of its WAL with which the replay was seen to wait, and since when. */
  #waiting: { readonly circumstances: string; readonly since: Instant } | undefined;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /**
   * Describes the server from its files and processes: as a `standby` if its data are consistent, or by the WAL that
   * it lacks for that. Empty if it follows the master, or is still busy. Rejects if its WAL is unreadable.
   */
  async recoveryOf(server: number): Promise<Pick<PostgresSilent, 'standby' | 'lackedWal'>> {
    const instance = this.#instance;
    const { master, isSealing } = instance.invocation;
    const receiver = backgroundProcessOf(server, 'walreceiver')?.id;
    const follows =
      master !== undefined && !isSealing && sourceOf(instance)?.epoch === master.epoch;
    // No rule needs its position then, and each observation would have to read the WAL again.
    if (follows && receiver !== undefined) return {};
    const control = await readControl(instance.places);
    if (control === undefined || backgroundProcessOf(server, 'startup') === undefined) return {};
    if (!existsSync(instance.inData('standby.signal'))) return {};
    // Before the end of a copy or rewind, the data are not a database.
    if (control.isInBackup || existsSync(instance.inData('backup_label')))
      return this.#lackOf(server, control);
    const isSealed = await this.#isSealed(server);
    const reading = this.#read(control, `${server} ${this.#sealed}`);
    const position = await within(READING_MAX, reading.end);
    if (position === undefined) return this.#lackOf(server, control);
    const { minimum = position, redo } = control;
    if (position.history < minimum.history || position.offset < minimum.offset)
      return this.#lackOf(server, control);
    const isAtEnd = isSealed || awaitsSource(server) || awaitsReceiver(server, position, control);
    const standby: Sessionless = {
      kind: 'standby',
      position,
      isInDoubt: isInDoubt(instance),
      hadTimelineAtStart: hadTimelineAtStart(instance, position.history),
      replayed: isAtEnd ? position.offset : redo,
      isReceiving: receiver !== undefined,
      connection: receiver,
      isSealed,
      hasReplayedAll: isSealed,
      isPaused: false,
      outdatedStart: settingNeedingRestart(instance),
      lackingSetting: undefined,
      archive: archiveUseOf(instance),
      synchronousStandbys: instance.standbyNames.inForce(server, undefined),
      pending: [],
      stillFor: now() - reading.since,
    };
    return { standby };
  }

  /** For data that are not consistent: returns what they need, once the replay has run out of WAL. */
  #lackOf(server: number, control: Control): Pick<PostgresSilent, 'lackedWal'> {
    const archive = archiveUseOf(this.#instance);
    const circumstances = `${server} ${sourceOf(this.#instance)?.epoch} ${archive} ${this.#lastWrite()}`;
    if (this.#waiting?.circumstances !== circumstances) {
      if (!awaitsSource(server)) return {};
      this.#waiting = { circumstances, since: now() };
    }
    const stillFor = now() - this.#waiting.since;
    return { lackedWal: { from: control.redo, to: reachedIn(control), archive, stillFor } };
  }

  /** Returns when a segment was last written. */
  #lastWrite(): number {
    const instance = this.#instance;
    return namesIn(instance.inData('pg_wal'))
      .filter((name) => SEGMENT_NAME.test(name))
      .reduce((last, name) => Math.max(last, writtenAt(instance.inData('pg_wal', name))), 0);
  }

  /**
   * Whether the standby can get no more WAL (D3): its files name no source, it has read them, and no receiver is left.
   */
  async #isSealed(server: number): Promise<boolean> {
    const instance = this.#instance;
    const { run } = instance;
    const state = `${server} ${writtenAt(run.pathOf('follow.conf'))}`;
    const mayReceive = () =>
      sourceOf(instance) !== undefined ||
      archiveUseOf(instance) === 'used' ||
      backgroundProcessOf(server, 'walreceiver') !== undefined;
    if (this.#sealed === state && !mayReceive()) return true;
    this.#sealed = undefined;
    const readsOwnFile = processText(server, 'cmdline').includes(run.pathOf('postgresql.conf'));
    if (mayReceive() || !readsOwnFile || !awaitsSource(server)) return false;
    if ((await valueAfterReload(instance, 'primary_conninfo')) !== '') return false;
    // The main process passes the signal on before it sleeps again.
    if (!sleepsAfterHangup(server) || !awaitsSource(server) || mayReceive()) return false;
    this.#sealed = state;
    return true;
  }

  /**
   * Starts to search for the end of the WAL, or returns the last search if neither the WAL nor the seal has changed.
   * Throws if an outdated search still runs.
   */
  #read(control: Control, seal: string): Reading {
    const instance = this.#instance;
    const circumstances = `${seal} ${this.#lastWrite()}`;
    const before = this.#reading;
    if (before?.circumstances === circumstances) return before;
    if (before?.isOver === false) throw new Error('an earlier read is still in progress');
    const end = durableEndOf(instance, control);
    const reading: Reading = { circumstances, since: now(), end, isOver: false };
    this.#reading = reading;
    end.then(
      () => {
        reading.isOver = true;
      },
      // The observation that waits for this reading reports the error, and the next one tries again.
      () => {
        this.#reading = undefined;
      },
    );
    return reading;
  }
}
