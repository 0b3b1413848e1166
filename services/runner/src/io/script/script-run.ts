// Follows one running script of a service, started by this process or by an earlier one. It ends the script
// early if necessary, and reports when it has ended. If there are several reasons, the first one counts.
import { ENDED_AT_ONCE } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import type { ScriptEnd } from '../../core/facts/input.ts';
import { findLiving, livingMembers, signalGroup } from '../process/living-process.ts';
import { whenGone } from '../process/when-gone.ts';
import type { RunDirectory, RunOrder } from './run-directory.ts';
import type { ScriptState } from './script-state.ts';
import { EXIT_UNPLACED } from './script-wrapper.ts';
import { watchTimeLimit } from './time-limit.ts';
import type { Wrapper } from './wrapper-pool.ts';

/** The time between SIGTERM and SIGKILL for a script and its children. */
export const TERM_GRACE: Duration = 1_000;

/**
 * The time between SIGTERM and SIGKILL for an interrupted status or similar script. It is shorter, because a demotion
 * after a lost lease may wait for it (M4).
 */
export const STATUS_TERM_GRACE: Duration = 10;

/** How long a wrapper may take to write its identity. */
const NAMED_WITHIN: Duration = 10;

/** The end of a script whose wrapper has recorded nothing. */
const UNSEEN_END: ScriptEnd = { kind: 'unknown', reason: 'its wrapper was killed' };

/** The end of a script whose files were removed while it ran. That is no failure of its service. */
const LOST_END: ScriptEnd = { kind: 'unknown', reason: 'its files were removed' };

export interface ScriptRunOptions {
  readonly directory: RunDirectory;
  readonly state: Pick<ScriptState, 'reportFiles' | 'trees' | 'wrappers'>;
  /** Called when the process exists, and when it has ended, but never before the causing call has returned. */
  readonly onStarted: (processId: number) => void;
  /** `end`: undefined if the wrapper has recorded how the script ended, and nothing else has ended it. */
  readonly onEnded: (end: ScriptEnd | undefined) => void;
  /** Called if processes remain after SIGKILL. The script still counts as ended. */
  readonly onOutlived: () => void;
}

export class ScriptRun {
  readonly directory: RunDirectory;
  readonly order: RunOrder;
  readonly #options: ScriptRunOptions;
  /** The wrapper, if it is a child of this process. */
  #wrapper: Wrapper | undefined;
  #reason: ScriptEnd | undefined;
  readonly #cancelLimit: () => void;
  /** Runs from SIGTERM to SIGKILL. */
  #timer: NodeJS.Timeout | undefined;
  #cancelWatch: (() => void) | undefined;
  #hasReportedStart = false;
  #over = false;

  constructor(options: ScriptRunOptions) {
    this.#options = options;
    this.directory = options.directory;
    this.order = options.directory.order;
    this.#cancelLimit = watchTimeLimit(this.order, options.state.reportFiles, (end) => {
      // While this process was paused, the script may have ended in time.
      if (this.directory.exit === undefined) this.end(end);
    });
  }

  /** The script's process group, if it is known yet. */
  get #group(): number | undefined {
    return (this.#wrapper?.identity ?? this.directory.wrapper)?.pid;
  }

  /** Whether no process is left in the script's group. */
  get isGone(): boolean {
    const group = this.#group;
    if (group === undefined) return true;
    // A wrapper that is killed before it has entered a cgroup is the only member of its group.
    const { trees } = this.#options.state;
    const among = () => [group, ...trees.processesOf(this.order.service)];
    return livingMembers(group, among).length === 0;
  }

  /** Whether the wrapper has started the script and is gone. */
  get #hasEnded(): boolean {
    const { wrapper } = this.directory;
    return wrapper !== undefined && findLiving(wrapper) === undefined;
  }

  /** Gives the script to a wrapper. Throws if no process can be started. */
  begin(isUrgent: boolean): void {
    const { trees, wrappers } = this.#options.state;
    const wrapper = wrappers.take(this.order.service, isUrgent);
    this.#wrapper = wrapper;
    trees.began?.(this.order.service, wrapper.identity);
    // The core measures the time until this call to judge how fast this host starts scripts.
    const onBegun = () => this.#reportStart();
    wrapper.run(this.directory.path, onBegun, (code, signal) => {
      this.#onEnd(signal ? { kind: 'signalled', signal } : wrapperFailureOf(code));
    });
  }

  /**
   * Follows a wrapper that an earlier process has started, and cancels its order if the script has not started yet.
   * Returns whether the script runs.
   */
  adopt(): boolean {
    // A wrapper that has not started the script must not do so now.
    const isGivenUp = this.directory.giveUp();
    const reason = this.order.call
      ? 'its call was interrupted when koi-runner exited'
      : 'it had not started';
    if (isGivenUp) this.#reason = { kind: 'unknown', reason };
    const runs = !isGivenUp && !this.#hasEnded;
    if (!runs) this.#cancelLimit();
    setImmediate(() => this.#reportStart());
    this.#watch();
    return runs;
  }

  /** Ends the script early: its whole group gets SIGTERM, and SIGKILL after a moment. */
  end(reason: ScriptEnd): void {
    if (this.#reason !== undefined || this.#over) return;
    this.#reason = reason;
    this.#cancelLimit();
    this.#signal('SIGTERM');
    const isUrgent = reason.kind === 'cut-short' && ENDED_AT_ONCE.has(this.order.action);
    const grace = isUrgent ? STATUS_TERM_GRACE : TERM_GRACE;
    this.#timer = setTimeout(() => this.#signal('SIGKILL'), grace);
  }

  /** Kills the script's process group directly, because it may not have entered the service's cgroup yet. */
  kill(): void {
    // It may have ended by itself a moment ago.
    if (this.directory.exit === undefined) {
      this.#reason ??= { kind: 'signalled', signal: 'SIGKILL' };
    }
    this.#signal('SIGKILL');
  }

  /** Lets the script continue without following it. */
  leave(): void {
    this.#over = true;
    this.#cancelLimit();
    clearTimeout(this.#timer);
    this.#cancelWatch?.();
    this.#wrapper?.leave();
  }

  #signal(signal: NodeJS.Signals): void {
    signalGroup(this.#group ?? 0, signal);
    // From now on it may end at any moment.
    if (this.#wrapper === undefined && !this.#over) this.#watch();
  }

  /** Waits for the end of a wrapper that is not a child of this process. */
  #watch(): void {
    this.#cancelWatch?.();
    const since = performance.now();
    const isLate = () => performance.now() - since >= NAMED_WITHIN;
    this.#cancelWatch = whenGone({
      isGone: () => (this.#group === undefined ? isLate() : this.#hasEnded),
      onGone: () => this.#onEnd(UNSEEN_END),
    });
  }

  /** Called when the wrapper is gone. `unrecorded`: how the script ended if the wrapper has recorded nothing. */
  #onEnd(unrecorded: ScriptEnd): void {
    if (this.#over) return;
    this.#cancelLimit();
    clearTimeout(this.#timer);
    const isRecorded = this.directory.exit !== undefined;
    const own = isRecorded ? undefined : unrecorded;
    const end = this.#reason ?? (this.directory.isLost ? LOST_END : own);
    if (end === undefined || this.#group === undefined) {
      this.#finish(end);
      return;
    }
    // The children of a script that was ended must end too. Killed processes may need a moment longer than
    // their wrapper.
    signalGroup(this.#group, 'SIGKILL');
    this.#cancelWatch?.();
    this.#cancelWatch = whenGone({
      isGone: () => this.isGone,
      onGone: () => this.#finish(end),
      onLate: () => {
        this.#options.onOutlived();
        this.#finish(end);
      },
    });
  }

  #finish(end: ScriptEnd | undefined): void {
    this.#reportStart();
    const { wrappers } = this.#options.state;
    const reusable = end === undefined ? this.#wrapper : undefined;
    if (reusable && wrappers.keep(this.order.service, reusable)) this.#wrapper = undefined;
    this.leave();
    this.#options.onEnded(end);
  }

  /** Calls `onStarted` once, if the process group is known. */
  #reportStart(): void {
    const group = this.#group;
    if (this.#hasReportedStart || this.#over || group === undefined) return;
    this.#hasReportedStart = true;
    this.#options.onStarted(group);
  }
}

/** Explains the exit code of a wrapper that has recorded nothing. */
function wrapperFailureOf(code: number | null | undefined): ScriptEnd {
  const reason =
    code === EXIT_UNPLACED
      ? 'koi could not put the script into its cgroup, or another koi-runner has cancelled it'
      : `its wrapper failed with ${code}`;
  return { kind: 'not-started', reason };
}
