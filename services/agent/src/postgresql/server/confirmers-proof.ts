// koi's proof of synchronous_standby_names (D1). A step gives a proof, and each look tries to refute it.
import type { Confirmers } from '../../core/synchronous/facts/snapshot.ts';
import { sleepsAfterHangup } from '../../io/server-processes.ts';
import { CONFIRMERS, confirmersText, settingIn } from '../core/server-settings.ts';
import { autoSetting } from './auto-settings.ts';
import type { Look } from './questions.ts';
import type { RunFiles } from './run-files.ts';
import { partOf } from './server-parts.ts';
import { STAND_IN } from './stand-in-standby.ts';

export const STAND_IN_NAMES = confirmersText({ needed: 1, hosts: [STAND_IN] });

/** A value of the setting, in the server with this main process. */
interface Value {
  readonly server: number;
  readonly names: string;
}

interface Files {
  readonly data: string;
  readonly run: RunFiles;
}

export class ConfirmersProof {
  readonly #files: Files;
  /** `isPresumed`: it holds only until the server gives koi a session. */
  #proved: (Value & { readonly isPresumed?: boolean }) | undefined;
  /** The last value, if the checkpointer has had one that makes commits wait, and no other kind since. */
  #waiting: (Value & { isSeen: boolean }) | undefined;

  constructor(files: Files) {
    this.#files = files;
  }

  /** The server whose commits wait for the stand-in. */
  get standInServer(): number | undefined {
    return this.#proved?.names === STAND_IN_NAMES ? this.#proved.server : undefined;
  }

  noteProved(proved: (Value & { readonly isPresumed?: boolean }) | undefined): void {
    this.#proved = proved;
  }

  /** `isSeen`: the checkpointer is known to have applied a value that names somebody. */
  noteWaiting(waiting: (Value & { readonly isSeen: boolean }) | undefined): void {
    this.#waiting = waiting && { ...waiting };
  }

  /** Whether both files have this value. */
  isWritten(names: string): boolean {
    const { data, run } = this.#files;
    return (
      settingIn(run.read('confirmers.conf'), CONFIRMERS) === names &&
      autoSetting(data, CONFIRMERS) === names
    );
  }

  /** Whether the checkpointer makes commits wait: it was seen to, and all values since then have named somebody. */
  isWaitingOn(server: number, look: Look | undefined): boolean {
    const waiting = this.#waiting;
    if (
      waiting?.server !== server ||
      waiting.names !== autoSetting(this.#files.data, CONFIRMERS) ||
      look?.names === ''
    ) {
      this.#waiting = undefined;
      return false;
    }
    // After a start, it applies the value before it sleeps for the first time.
    waiting.isSeen ||= sleepsAfterHangup(partOf(server, 'checkpointer')?.id ?? 0);
    return waiting.isSeen;
  }

  /** What is in force now, and stays so after the next reload. */
  inForce(server: number, look: Look | undefined): Confirmers | undefined {
    const proved = this.#proved;
    // Each look has to notice what an administrator has changed.
    this.isWaitingOn(server, look);
    const lacksStandIn =
      proved?.names === STAND_IN_NAMES &&
      look?.isStandby === false &&
      !look.senders.some(({ name }) => name === STAND_IN);
    const isRefuted = look !== undefined && (proved?.names !== look.names || proved.isPresumed);
    if (proved?.server !== server || isRefuted || lacksStandIn || !this.isWritten(proved.names)) {
      this.#proved = undefined;
      return undefined;
    }
    if (proved.names === STAND_IN_NAMES) return { needed: 0, hosts: [] };
    const hosts = [...proved.names.matchAll(/"([^"]+)"/g)].map(([, host = '']) => host);
    return { needed: Number(/^ANY (\d+)/.exec(proved.names)?.[1] ?? 0), hosts };
  }
}
