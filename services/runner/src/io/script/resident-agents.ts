// Keeps a connection to each resident agent that listens, hears its requests for a status, and replaces one that hangs.
import type { Duration } from '@koi/lib/base/time';
import { uptime } from '@koi/lib/loop/uptime';
import type { ScriptEnd, ScriptReport } from '../../core/facts/input.ts';
import { killLiving } from '../process/living-process.ts';
import { AgentConnection } from '../resident/agent-connection.ts';
import { AgentDirectory } from '../resident/agent-directory.ts';
import { withCrashLoopCheck } from '../resident/agent-ends.ts';
import type { RunOrder } from './run-directory.ts';
import type { ScriptReportFiles } from './script-report-files.ts';

/** If this process sees the end of a time limit so much later, it has paused, and the agent may have waited for it. */
const PAUSE_MIN: Duration = 4_000;

export interface AgentListener {
  onAsk(service: string): void;
  /** Writes to the service's log outside of a call. */
  say(service: string, text: string): void;
}

export class ResidentAgents {
  readonly #reportFiles: Pick<ScriptReportFiles, 'directoryOf'>;
  readonly #listener: AgentListener;
  readonly #connections = new Map<string, AgentConnection>();
  /** How many actions in a row have exceeded their time limits with each process. */
  readonly #overruns = new WeakMap<AgentConnection, number>();

  constructor(reportFiles: Pick<ScriptReportFiles, 'directoryOf'>, listener: AgentListener) {
    this.#reportFiles = reportFiles;
    this.#listener = listener;
  }

  /**
   * Returns a connection to the agent that a script or an earlier koi-runner has left, or undefined if none listens.
   * Kills the agent of an outdated connection.
   */
  connect(service: string): AgentConnection | undefined {
    const known = this.#connections.get(service);
    if (known?.isCurrent) return known;
    if (known !== undefined) {
      // The old agent may still run, if somebody has emptied the state directory. No script could kill it after a lost
      // lease.
      killLiving(known.process, 'group');
      known.close();
      this.#connections.delete(service);
    }
    const connection = AgentConnection.open(this.#directoryOf(service));
    if (connection === undefined) return undefined;
    this.#connections.set(service, connection);
    void connection.watch(
      () => this.#listener.onAsk(service),
      (text) => this.#listener.say(service, text),
    );
    return connection;
  }

  /** Counts the timeouts in a row of a service's agent. Called at the end of any script or call. */
  noteEnd({ service, deadline, timeout }: RunOrder, end: ScriptEnd): void {
    const connection = this.#connections.get(service);
    if (connection === undefined) return;
    if (end.kind === 'exited') this.#overruns.delete(connection);
    if (end.kind === 'timed-out' && uptime() - (deadline - timeout + end.after) < PAUSE_MIN)
      this.#overruns.set(connection, (this.#overruns.get(connection) ?? 0) + 1);
  }

  /**
   * Kills the agent before an action if its last one has timed out. An agent may answer pings although its last call
   * never ends, and the next action would wait behind that call. Only a status gets a second try: one slow status need
   * not fail the service, and must not cost it a running copy.
   */
  killIfStuck({ service, action }: RunOrder): void {
    const connection = this.#connections.get(service);
    if (connection === undefined) return;
    const tolerated = action === 'status' ? 1 : 0;
    if ((this.#overruns.get(connection) ?? 0) <= tolerated || !connection.isCurrent) return;
    this.#listener.say(service, 'the agent exceeded a timeout, so koi is replacing it');
    connection.kill();
  }

  /** The report of a status, with a failed check if the service's agent keeps ending. */
  withCheck(service: string, report: ScriptReport): ScriptReport {
    return withCrashLoopCheck(report, this.#directoryOf(service).unexpectedEnds, uptime());
  }

  /**
   * Kills the agent of a service. Without cgroups, a kill of the service would miss the agent, which has a session of
   * its own.
   */
  kill(service: string): void {
    const directory = this.#directoryOf(service);
    const { process } = directory;
    if (process === undefined) return;
    directory.kill(process);
    directory.noteIntendedEnd();
  }

  killAll(): void {
    for (const service of this.#connections.keys()) this.kill(service);
  }

  /** Closes all connections. The agents continue to run. */
  leave(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  #directoryOf(service: string): AgentDirectory {
    return AgentDirectory.below(this.#reportFiles.directoryOf(service));
  }
}
