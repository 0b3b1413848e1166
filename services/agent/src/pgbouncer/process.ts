// Starts, finds and ends PgBouncer's process.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { runProgram } from '../io/programs.ts';
import {
  KILL_MAX,
  NEW_RELEASE,
  processesNamed,
  processText,
  runsReplacedProgram,
  signalQuietly,
} from '../io/server-processes.ts';
import { becomesTrue } from '../io/waiting.ts';
import type { PoolerConsole } from './console.ts';
import { complaintsIn } from './core/complaints.ts';
import type { PoolerIni } from './core/ini.ts';
import { type PoolerRun, storedIni } from './files.ts';

const START_MAX: Duration = 10_000;

export interface Launch {
  readonly program: string;
  readonly directory: string;
  readonly signal: AbortSignal;
  onExit(): void;
}

export class PoolerProcess {
  readonly #run: PoolerRun;
  readonly #console: PoolerConsole;

  constructor(run: PoolerRun, poolerConsole: PoolerConsole) {
    this.#run = run;
    this.#console = poolerConsole;
  }

  /**
   * PgBouncer's process ID, or undefined if it does not run. The ID may have been reused, so the command line must name
   * koi's file.
   */
  get id(): number | undefined {
    const file = this.#run.pathOf('pgbouncer.ini');
    const isOwn = (id: number) => processText(id, 'cmdline').includes(file);
    const noted = Number(this.#run.read('server'));
    if (isOwn(noted)) return noted;
    // Somebody may have removed the note.
    const found = noted === 0 ? processesNamed(['pgbouncer']).find(isOwn) : undefined;
    if (found !== undefined) this.#run.write('server', `${found}\n`);
    return found;
  }

  /** Returns the changes that need a restart: names of settings, and "the new release" if the program was replaced. */
  async pending({ settings }: PoolerIni): Promise<readonly string[]> {
    const started = storedIni(this.#run, 'started').settings;
    const keys = (await this.#console.fixedSettings()).filter(
      (key) => started.get(key) !== settings.get(key),
    );
    return runsReplacedProgram(this.id) ? [...keys, NEW_RELEASE] : keys;
  }

  /**
   * Starts PgBouncer, and waits up to 10 s for it to answer. Resolves after that time even without an answer. Rejects
   * if a listen address cannot be bound, or with PgBouncer's complaint if it exits meanwhile.
   */
  async start(ini: PoolerIni, { program, directory, signal, onExit }: Launch): Promise<void> {
    await requireFreePort(ini);
    const { settings, lines } = ini;
    const file = this.#run.pathOf('pgbouncer.ini');
    const hasOwnLog = Boolean(settings.get('logfile')) || ini.isOn('syslog');
    this.#console.close();
    this.#run.write('started', JSON.stringify(lines));
    const child = spawn(program, hasOwnLog ? ['--quiet', file] : [file], {
      cwd: directory,
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    await once(child, 'spawn');
    this.#run.write('server', `${child.pid}\n`);
    child.once('exit', onExit);
    const hasEnded = () => child.exitCode !== null || child.signalCode !== null;
    const answers = () => this.#console.pools().then(Boolean, hasEnded);
    await becomesTrue(answers, { limit: START_MAX, signal, every: 10 });
    if (!hasEnded()) return;
    // Its own log may be the cause, so koi reads the reason from the output of a second start.
    const { errors } = await runProgram(program, [file], { directory, limit: 1_000 });
    throw new Error(
      complaintsIn(errors).join('; ') || 'it exited immediately: see its log for the reason',
    );
  }

  /** Stops PgBouncer. Open transactions may finish within `timeout`, and then it is killed. */
  async stop(timeout: Duration, signal: AbortSignal): Promise<void> {
    this.#console.close();
    for (const [name, limit] of [
      ['SIGINT', timeout],
      ['SIGKILL', KILL_MAX],
    ] as const) {
      const { id } = this;
      if (id !== undefined) signalQuietly(id, name);
      if (await becomesTrue(() => this.id === undefined, { limit, signal })) return;
    }
    throw new Error(`process ${this.id} is still running after SIGKILL`);
  }
}

/**
 * Throws if a listen address cannot be bound. PgBouncer itself would only log a warning, and run without that address.
 */
async function requireFreePort(ini: PoolerIni): Promise<void> {
  const { settings, port } = ini;
  if (ini.isOn('so_reuseport')) return;
  for (const host of (settings.get('listen_addr') ?? '').split(/[\s,]+/).filter(Boolean)) {
    const server = createServer((socket) => socket.destroy()).listen({
      port,
      ...(host !== '*' && { host }),
    });
    try {
      await once(server, 'listening');
      await once(server.close(), 'close');
    } catch (error) {
      if (hasCode(error, 'EADDRINUSE'))
        throw new Error(
          `another program is already listening on ${host}:${port}: stop it, or change listen_port`,
        );
      if (hasCode(error, 'EADDRNOTAVAIL'))
        throw new Error(
          `this host does not have the address ${host}: correct listen_addr, or set it to *`,
        );
      throw error;
    }
  }
}
