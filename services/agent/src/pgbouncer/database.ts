// PgBouncer for the resident agent: takes its snapshot, and performs the steps that the rules order.
import { once } from 'node:events';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { assert } from '@koi/lib/base/assert';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import { DatabaseError } from 'pg';
import type { Invocation } from '../core/facts/invocation.ts';
import { PGBOUNCER_SETTINGS, type PgbouncerSettings } from '../io/agent-settings.ts';
import { BootFiles } from '../io/boot-files.ts';
import { type CallSettings, settingsOf } from '../io/call-settings.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { now, within } from '../io/waiting.ts';
import { openConsole, PoolerConsole } from './console.ts';
import type { PoolerIni } from './core/ini.ts';
import { type MasterNews, primaryAddress } from './core/primary-address.ts';
import type { PoolerSnapshot, PoolerStep } from './core/snapshot.ts';
import {
  type PoolerRun,
  readUserFiles,
  readUsers,
  removeOtherCopies,
  storedIni,
  withCopies,
  writeIni,
} from './files.ts';
import { PoolerPause } from './pause.ts';
import { PoolerProcess } from './process.ts';
import { tryIni } from './trial.ts';

const REACH_EVERY: Duration = 5_000;
const CONNECT_MAX: Duration = 2_000;

/** How long open transactions may delay a stop. */
const STOP_MAX: Duration = 5_000;

/** The settings, and what the last call has said about the master. */
interface LastCall extends MasterNews, PgbouncerSettings {
  /** The directory of the user's pgbouncer.ini. */
  readonly directory: string;
  /** The master's epoch. */
  readonly epoch: string;
}

export class PgBouncer implements Database<PoolerSnapshot, PoolerStep, object> {
  readonly #agent: Agent;
  readonly #run: PoolerRun;
  readonly #console = new PoolerConsole((onEnd, signal) =>
    openConsole(storedIni(this.#run, 'started'), onEnd, signal),
  );
  readonly #process: PoolerProcess;
  readonly #pause: PoolerPause;
  readonly #reach = new RepeatedProbe(
    () => this.#tryTarget(),
    () => this.#agent.wake(),
  );
  #call: LastCall | undefined;
  #accepted: PoolerIni;
  #users: readonly string[];
  #refused: { readonly stamp: string; readonly why: string } | undefined;
  #failedStart: { readonly why: string; readonly at: Instant } | undefined;
  #silentSince: Instant | undefined;

  /** `directory` belongs to the pooler's user, and a boot removes it. */
  constructor(agent: Agent, directory: string) {
    // The copy of the configuration may have passwords.
    process.umask(0o077);
    this.#agent = agent;
    this.#run = new BootFiles(directory);
    this.#process = new PoolerProcess(this.#run, this.#console);
    this.#pause = new PoolerPause(this.#run, this.#console);
    this.#accepted = storedIni(this.#run, 'accepted');
    this.#users = readUsers(this.#accepted);
  }

  get runningFile(): string {
    return this.#run.pathOf('wanted');
  }

  get #settings(): LastCall {
    assert(this.#call !== undefined, 'the agent looks and acts only after a call');
    return this.#call;
  }

  get #primary(): string | undefined {
    return primaryAddress(this.#settings, this.#settings, this.#accepted);
  }

  assign(invocation: Invocation, { values, master, masterPromoted }: CallSettings): Promise<void> {
    const settings = settingsOf(PGBOUNCER_SETTINGS, values);
    const directory = dirname(settings.configuration);
    const epoch = `${master?.epoch ?? invocation.epoch}`;
    this.#call = { ...settings, directory, master, masterPromoted, epoch };
    return Promise.resolve();
  }

  async observe(_timeout: Duration, isThorough: boolean): Promise<PoolerSnapshot> {
    const { configuration: file, service, epoch, differs } = this.#settings;
    const primary = this.#primary;
    const { stamp } = readUserFiles(file);
    const refusal = this.#refused?.stamp === stamp ? this.#refused.why : undefined;
    const target = this.#run.read('target');
    if (primary !== target) this.#reach.forget();
    else if (isThorough) void this.#reach.refresh(REACH_EVERY, target);
    return {
      ...(await this.#queryPooler()),
      isWanted: this.#run.has('wanted'),
      hasNewFiles: refusal === undefined && stamp !== this.#run.read('stamp'),
      refusal,
      isConfigured: this.#accepted.lines.length > 0,
      skipped: this.#run.read('skipped'),
      sessionPools: this.#accepted.sessionPools,
      ini: this.#accepted,
      users: this.#users,
      differs,
      service,
      primary,
      target,
      isNewEpoch: epoch !== this.#run.read('epoch'),
      reach: this.#reach.result,
      isPaused: this.#pause.isOn,
    };
  }

  /** Asks PgBouncer for its state, its pools and the changes that need a restart. */
  async #queryPooler(): Promise<Pick<PoolerSnapshot, 'pooler' | 'pending'>> {
    const stopped = {
      pooler: { kind: 'stopped', failedStart: this.#failedStart },
      pending: [],
    } as const;
    if (this.#process.id === undefined) return stopped;
    try {
      const pools = await this.#console.poolsOf(this.#accepted);
      this.#silentSince = undefined;
      return {
        pooler: { kind: 'answering', pools },
        pending: await this.#process.pending(this.#accepted),
      };
    } catch (error) {
      if (this.#process.id === undefined) return stopped;
      this.#silentSince ??= now();
      return {
        pooler: { kind: 'silent', why: messageOf(error), since: this.#silentSince },
        pending: [],
      };
    }
  }

  /** Opens a TCP connection to each server port of the host to which clients are sent. Rejects if one fails. */
  async #tryTarget(): Promise<void> {
    for (const port of this.#accepted.serverPorts) {
      const socket = connect(port, this.#run.read('target'));
      await within(CONNECT_MAX, once(socket, 'connect')).finally(() => socket.destroy());
    }
  }

  async perform(step: PoolerStep, task: Task): Promise<undefined> {
    await this.#take(step, task);
  }

  async #take(step: PoolerStep, task: Task): Promise<void> {
    const { id } = this.#process;
    switch (step.kind) {
      case 'begin':
        return this.#run.write('wanted');
      case 'load-files':
        return await this.#loadFiles(task);
      case 'start-pooler':
        return await this.#start(task);
      case 'kill-pooler':
        return await this.#process.stop(0, task.signal);
      case 'pause':
        if (id !== undefined) await this.#pause.begin(id, this.#settings.pauseLimit, task.signal);
        return;
      case 'point':
        return await this.#point(step.address, step.stuck, task);
      case 'end':
        await this.#process.stop(STOP_MAX, task.signal);
        this.#pause.forget();
        // The target stays for a start by `koi-admin try`, which knows no master.
        return this.#run.remove('wanted', 'server');
    }
  }

  /** Checks the user's files and puts them into force, or records why they are refused. */
  async #loadFiles(task: Task): Promise<void> {
    const { configuration: file, directory } = this.#settings;
    const { ini: written, stamp, failure } = readUserFiles(file);
    const ini = withCopies(written, directory, this.#run);
    const { mistake = failure, skipped = '' } =
      failure === undefined ? await tryIni(ini, this.#settings, this.#run) : {};
    const why = mistake ?? (await this.#reload(ini, this.#run.read('target')));
    this.#refused = why === undefined ? undefined : { stamp, why };
    if (why === undefined) {
      this.#accepted = ini;
      this.#users = readUsers(ini);
      this.#failedStart = undefined;
      this.#run.write('accepted', JSON.stringify(ini.lines));
      this.#run.write('skipped', skipped);
      this.#run.write('stamp', stamp);
      task.say(`the configuration in ${file} is now in effect`);
      removeOtherCopies(ini, this.#run);
    }
  }

  /**
   * Writes the configuration with `address` as the primary, and reloads a running PgBouncer. Resolves with its
   * complaint, if any.
   */
  async #reload(ini: PoolerIni, address: string): Promise<string | undefined> {
    writeIni(this.#run, 'pgbouncer.ini', ini.pointedAt(address));
    try {
      if (this.#process.id !== undefined) await this.#console.send('RELOAD');
      return undefined;
    } catch (error) {
      if (error instanceof DatabaseError)
        return `${this.#settings.configuration}: ${error.message}`;
      throw error;
    }
  }

  /** Sends clients to `address`, ends the pause, and disconnects the clients of the `stuck` databases. */
  async #point(address: string, stuck: readonly string[], task: Task): Promise<void> {
    // A complaint may only concern a certificate, and before 1.25 a failed reload gives none. So the hosts are checked
    // below.
    const complaint = await this.#reload(this.#accepted, address);
    if (complaint !== undefined) task.say(complaint);
    const following = (await this.#console.databases()).filter(({ name }) =>
      this.#accepted.follows(name),
    );
    const misdirected = following.find(({ host }) => host !== address);
    if (misdirected !== undefined)
      throw new Error(`after a reload, ${misdirected.name} still points to ${misdirected.host}`);
    // The same host may have been a standby meanwhile, and PgBouncer would still tell new clients so.
    if (address === this.#run.read('target'))
      for (const { name } of following) await this.#console.send('RECONNECT', name);
    await this.#pause.end(stuck);
    this.#run.write('target', address);
    this.#run.write('epoch', this.#settings.epoch);
  }

  async #start(task: Task): Promise<void> {
    const { directory, program, epoch } = this.#settings;
    const primary = this.#primary ?? this.#run.read('target');
    this.#pause.forget();
    this.#silentSince = undefined;
    this.#failedStart = undefined;
    try {
      if (!(await task.asRoot('take-from-systemd')))
        throw new Error('koi cannot stop and disable pgbouncer.service');
      writeIni(this.#run, 'pgbouncer.ini', this.#accepted.pointedAt(primary));
      this.#run.write('target', primary);
      this.#run.write('epoch', this.#primary === undefined ? '' : epoch);
      const onExit = () => this.#agent.wake();
      await this.#process.start(this.#accepted, {
        program,
        directory,
        signal: task.signal,
        onExit,
      });
      task.say('PgBouncer has started');
    } catch (error) {
      this.#failedStart = { why: messageOf(error), at: now() };
      throw error;
    }
  }
}
