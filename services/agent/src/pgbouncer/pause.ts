// Holds PgBouncer's clients, and lets them continue. PgBouncer itself would hold them for ever. So a shell ends each
// pause after its limit, and needs neither koi-runner nor this agent for that.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Duration } from '@koi/lib/base/time';
import { processText, signalQuietly } from '../io/server-processes.ts';
import { becomesTrue } from '../io/waiting.ts';
import type { PoolerConsole } from './console.ts';
import type { PoolerRun } from './files.ts';

/**
 * The shell script that ends a pause at its limit. SIGHUP reloads, which undoes the connection limits below, and
 * SIGUSR2 resumes.
 */
const EXPIRY = `sleep "$1"
grep -qaF "$3" "/proc/$2/cmdline" && kill -s HUP "$2" && kill -s USR2 "$2"
rm -f "$0"
echo 'pause-limit reached: resuming clients without a new primary'`;

const LOGIN_MAX: Duration = 2_000;

export class PoolerPause {
  readonly #run: PoolerRun;
  readonly #console: PoolerConsole;

  constructor(run: PoolerRun, poolerConsole: PoolerConsole) {
    this.#run = run;
    this.#console = poolerConsole;
  }

  get isOn(): boolean {
    return this.#run.has('paused') || this.#run.has('killed');
  }

  /** Pauses the PgBouncer with the process ID `pooler`, for at most `limit`. */
  async begin(pooler: number, limit: Duration, signal: AbortSignal): Promise<void> {
    const words = [
      this.#run.pathOf('paused'),
      `${limit / 1_000}`,
      `${pooler}`,
      this.#run.pathOf('pgbouncer.ini'),
    ];
    const expiry = spawn('/bin/sh', ['-c', EXPIRY, ...words], {
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    await once(expiry, 'spawn');
    this.#endExpiry();
    this.#run.write('paused', `${expiry.pid}`);
    // A pause breaks off a login to the server. PgBouncer takes that for a failure, and refuses the first clients after
    // the pause. With these limits it keeps the connections that it has, and opens no further ones.
    await this.#console.send('SET max_db_connections = 1');
    await this.#console.send('SET max_user_connections = 1');
    const isQuiet = async () => (await this.#console.pools()).every((pool) => pool.sv_login === 0);
    await becomesTrue(isQuiet, { limit: LOGIN_MAX, signal });
    // The command PAUSE would not answer while any client in session mode is connected.
    signalQuietly(pooler, 'SIGUSR1');
    // After this answer it has seen the signal.
    await this.#console.send('SHOW VERSION');
  }

  /**
   * Lets held clients continue; call it after a reload. The clients of the `stuck` databases are disconnected, which
   * requires that the pause has ended.
   */
  async end(stuck: readonly string[]): Promise<void> {
    if (this.#run.has('paused') || stuck.length > 0) await this.#console.resume();
    const killed = [...new Set([...this.#run.lines('killed'), ...stuck])];
    this.#run.write('killed', killed.join('\n'));
    for (const database of killed) {
      if (stuck.includes(database)) await this.#console.send('KILL', database);
      await this.#console.resume(database);
    }
    this.forget();
  }

  /** Cancels the pause's timer and removes its state files, once the pooler holds no clients any more. */
  forget(): void {
    this.#endExpiry();
    this.#run.remove('paused', 'killed');
  }

  #endExpiry(): void {
    const id = Number(this.#run.read('paused'));
    if (processText(id, 'cmdline').includes(this.#run.pathOf('paused')))
      signalQuietly(-id, 'SIGKILL');
  }
}
