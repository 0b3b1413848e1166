// One host's Redis server: its settings, its process, and what the agent remembers of it until the host boots.
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { assert } from '@koi/lib/base/assert';
import { GONE, unless } from '@koi/lib/base/files';
import type { Invocation } from '../core/facts/invocation.ts';
import { REDIS_SETTINGS } from '../io/agent-settings.ts';
import { BootFiles } from '../io/boot-files.ts';
import { type CallSettings, settingsOf } from '../io/call-settings.ts';
import type { Agent } from '../io/database.ts';
import { processText } from '../io/server-processes.ts';
import type { Endpoint, ServerSettings } from './core/snapshot.ts';
import { LocalConnection } from './local-session.ts';
import { type DriverFor, type Login, RedisConnection, socketDriverFor } from './session.ts';

/**
 * agents/redis knows the first three, too:
 * - server: its process number, the start time of that process, and its process group.
 * - loaded: exists while it has only the data from its disk. It has the milliseconds from the boot to the start, and
 *   whether the log was loaded: yes or no.
 * - password: the one that it was last given. A new agent needs it if the file has another one by then.
 * - old-password: exists while it accepts an earlier one, too.
 * - source: the address that it was last told to follow.
 * - foreign: exists while it has the data of a server that is not koi's.
 * - writable: exists while it may have writes that clients have made to it as a replica.
 * - promotion: the epoch of the last promotion that koi has begun, and the hosts that it has passed over.
 * - unreached: the epoch of the last master that has not answered, and the milliseconds from the boot until then.
 * - start-point: how far the data on its disk were at its start.
 * - errors: its error output, in which it quotes a line of its configuration that it refuses.
 */
type RunFile =
  /** The variables and limits of the server's unit: io/server-unit.ts. */
  | 'unit'
  /** How a primary differs from its predecessor: io/former-primary.ts. */
  | 'inheritance'
  | 'server'
  | 'loaded'
  | 'password'
  | 'old-password'
  | 'source'
  | 'foreign'
  | 'writable'
  | 'promotion'
  | 'unreached'
  | 'start-point'
  | 'errors';

/** The unit of a process's start time, in milliseconds. */
const CLOCK_TICK = 10;

export interface ServerProcess {
  readonly id: number;
  readonly group: number;
  /** As in /proc, such as S; undefined if it has ended. */
  readonly state: string | undefined;
  /** Whether another process has reused its ID. */
  readonly isReplaced: boolean;
}

/**
 * Reads a process's state, process group and start time from /proc, or returns undefined if it does not exist. The
 * start time distinguishes processes that have had the same ID.
 */
export function statOf(id: number): { state: string; group: number; start: string } | undefined {
  const text = processText(id, 'stat');
  // The name is in parentheses, and may have spaces and parentheses.
  const [state = '', , group, ...rest] = text.slice(text.lastIndexOf(') ') + 2).split(' ');
  return text === '' ? undefined : { state, group: Number(group), start: rest[16] ?? '' };
}

/** Whether a process state from /proc means zombie or dead. */
export function hasEnded(state: string): boolean {
  return state === 'Z' || state === 'X';
}

/**
 * Returns the path of the distribution's configuration file for a server program, such as /etc/redis/redis.conf.
 * Distributions use one name for the user and the files. Older packages of Red Hat's family have no directory.
 */
export function packagedConfigurationOf(program: string): string {
  const name = basename(program).replace(/-server$/, '');
  const usual = `/etc/${name}/${name}.conf`;
  // The agent may be unable to enter that directory, and then has to name this file as unreadable.
  return existsSync(usual) || !existsSync(`/etc/${name}.conf`) ? usual : `/etc/${name}.conf`;
}

/** Parses the service's settings, and adds the password. The configuration file defaults to that of the package. */
export function serverSettingsIn(values: unknown, password: string): ServerSettings {
  const settings = settingsOf(REDIS_SETTINGS, values);
  const { configuration, program } = settings;
  return {
    ...settings,
    password,
    configuration: configuration || packagedConfigurationOf(program),
    isConfigurationNamed: configuration !== '',
  };
}

interface LastCall extends Pick<CallSettings, 'needed' | 'successor'> {
  readonly invocation: Invocation;
  readonly settings: ServerSettings;
}

export class RedisInstance {
  readonly agent: Agent;
  readonly run: BootFiles<RunFile>;
  readonly connection: LocalConnection;
  readonly #driverFor: DriverFor;
  #call: LastCall | undefined;

  constructor(agent: Agent, directory: string, driverFor: DriverFor = socketDriverFor) {
    this.agent = agent;
    this.run = new BootFiles(directory);
    this.#driverFor = driverFor;
    this.connection = new LocalConnection(
      {
        connection: (onEnd) => this.newConnection(this.endpoint, onEnd),
        logins: () => [this.login, this.settings],
      },
      () => agent.wake(),
    );
  }

  /** Creates a connection to this host's server or to a peer. It is not connected yet. */
  newConnection(endpoint: Endpoint, onEnd = () => {}): RedisConnection {
    return new RedisConnection(this.#driverFor(endpoint, onEnd));
  }

  assign(invocation: Invocation, call: CallSettings): void {
    const { needed, successor } = call;
    this.#call = {
      invocation,
      needed,
      successor,
      settings: serverSettingsIn(call.values, call.password),
    };
    if (!this.run.has('server')) this.#findUnnotedServer();
    // Each of these is a doubt about the data of the running server.
    if (this.run.has('server')) this.run.keep('loaded', 'foreign', 'writable');
  }

  /**
   * Notes a running server again after somebody has removed the notes. It leads a process group, and its error output
   * is koi's file. Until a replica has followed its master, nothing shows that it has more than the data from its disk.
   */
  #findUnnotedServer(): void {
    const errors = this.run.pathOf('errors');
    for (const id of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
      const output = unless([...GONE, 'EACCES', 'ESRCH'], () => readlinkSync(`/proc/${id}/fd/2`));
      const stat = output === errors || output === `${errors} (deleted)` ? statOf(id) : undefined;
      if (stat?.group !== id) continue;
      if (!this.run.has('password')) this.run.write('password', this.call.settings.password);
      if (!this.invocation.isPromoted && !this.run.has('loaded'))
        this.run.write('loaded', `${Number(stat.start) * CLOCK_TICK} no\n`);
      this.run.write('server', `${id} ${stat.start} ${id}\n`);
      return;
    }
  }

  get call(): LastCall {
    assert(this.#call !== undefined, 'the agent looks and acts only after a call');
    return this.#call;
  }

  get invocation(): Invocation {
    return this.call.invocation;
  }

  /**
   * The settings of the last call. While the password file is empty or unreadable, they have the server's present
   * password, except in `start`.
   */
  get settings(): ServerSettings {
    const { settings, invocation } = this.call;
    const keepsPassword = settings.password === '' && invocation.action !== 'start';
    return keepsPassword ? { ...settings, password: this.run.read('password') } : settings;
  }

  get endpoint(): Endpoint {
    return { address: '127.0.0.1', port: this.settings.port };
  }

  /** koi's login, with the password that the server was last given. */
  get login(): Login {
    const { user, password } = this.settings;
    return { user, password: this.run.read('password') || password };
  }

  /** The server process that koi has started and not stopped, if any. It may have ended by itself. */
  get process(): ServerProcess | undefined {
    const [, id, start, group] =
      /^([1-9]\d*) (\d+) ([1-9]\d*)$/m.exec(this.run.read('server')) ?? [];
    if (id === undefined) return undefined;
    const stat = statOf(Number(id));
    const isReplaced = stat !== undefined && stat.start !== start;
    const runs = stat !== undefined && !isReplaced && !hasEnded(stat.state);
    return {
      id: Number(id),
      group: Number(group),
      state: runs ? stat.state : undefined,
      isReplaced,
    };
  }
}
