// koi's proof of synchronous_standby_names (D1). A step gives a proof, and each observation tries to refute it.
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';
import { sleepsAfterHangup } from '../../io/server-processes.ts';
import { STANDBY_NAMES_SETTING, settingIn, standbyNamesText } from '../core/server-settings.ts';
import { autoSetting } from './auto-settings.ts';
import type { ServerStatus } from './questions.ts';
import type { RunFiles } from './run-files.ts';
import { backgroundProcessOf } from './server-processes.ts';
import { STAND_IN } from './stand-in-standby.ts';

/** The value of synchronous_standby_names with which commits wait only for the agent's stand-in. */
export const STAND_IN_NAMES = standbyNamesText({ needed: 1, hosts: [STAND_IN] });

/** A value of the setting, in the server with this main process. */
interface ServerStandbyNames {
  readonly server: number;
  readonly names: string;
}

interface Files {
  readonly data: string;
  readonly run: RunFiles;
}

/** Remembers which value of synchronous_standby_names the running server is known to have applied. */
export class StandbyNamesProof {
  readonly #files: Files;
  /** The proved value. With `isPresumed` it holds only until the server gives koi a session. */
  #proved: (ServerStandbyNames & { readonly isPresumed?: boolean }) | undefined;
  /**
   * The latest value, as long as every value since this was first recorded has made commits wait. `isSeen`: the
   * checkpointer is known to have applied one of them.
   */
  #waiting: (ServerStandbyNames & { isSeen: boolean }) | undefined;

  constructor(files: Files) {
    this.#files = files;
  }

  /** The postmaster's process id if commits wait for the stand-in, or else undefined. */
  get standInServer(): number | undefined {
    return this.#proved?.names === STAND_IN_NAMES ? this.#proved.server : undefined;
  }

  /** Records that the server has applied this value. `undefined` discards the proof. */
  noteProved(proved: (ServerStandbyNames & { readonly isPresumed?: boolean }) | undefined): void {
    this.#proved = proved;
  }

  /** Records a value that makes commits wait. `isSeen`: the checkpointer is known to have applied such a value. */
  noteWaiting(waiting: (ServerStandbyNames & { readonly isSeen: boolean }) | undefined): void {
    this.#waiting = waiting && { ...waiting };
  }

  /** Whether both koi's own file and postgresql.auto.conf have this value. */
  isWritten(names: string): boolean {
    const { data, run } = this.#files;
    return (
      settingIn(run.read('confirmers.conf'), STANDBY_NAMES_SETTING) === names &&
      autoSetting(data, STANDBY_NAMES_SETTING) === names
    );
  }

  /** Whether the checkpointer makes commits wait: it was seen to, and all values since then have named somebody. */
  isWaitingOn(server: number, serverStatus: ServerStatus | undefined): boolean {
    const waiting = this.#waiting;
    if (
      waiting?.server !== server ||
      waiting.names !== autoSetting(this.#files.data, STANDBY_NAMES_SETTING) ||
      serverStatus?.names === ''
    ) {
      this.#waiting = undefined;
      return false;
    }
    // After a start, it applies the value before it sleeps for the first time.
    waiting.isSeen ||= sleepsAfterHangup(backgroundProcessOf(server, 'checkpointer')?.id ?? 0);
    return waiting.isSeen;
  }

  /**
   * Returns the synchronous standbys that are in force now, and stay so after the next reload. Returns undefined if
   * there is no proof or it no longer holds, and then discards it.
   */
  inForce(server: number, serverStatus: ServerStatus | undefined): SynchronousStandbys | undefined {
    const proved = this.#proved;
    // Each observation has to notice what an administrator has changed.
    this.isWaitingOn(server, serverStatus);
    const lacksStandIn =
      proved?.names === STAND_IN_NAMES &&
      serverStatus?.isStandby === false &&
      !serverStatus.senders.some(({ name }) => name === STAND_IN);
    const isRefuted =
      serverStatus !== undefined && (proved?.names !== serverStatus.names || proved.isPresumed);
    if (proved?.server !== server || isRefuted || lacksStandIn || !this.isWritten(proved.names)) {
      this.#proved = undefined;
      return undefined;
    }
    if (proved.names === STAND_IN_NAMES) return { needed: 0, hosts: [] };
    const hosts = [...proved.names.matchAll(/"([^"]+)"/g)].map(([, host = '']) => host);
    return { needed: Number(/^ANY (\d+)/.exec(proved.names)?.[1] ?? 0), hosts };
  }
}
