// Redis and Valkey for the resident agent: passes each observation and step to the module that performs it.
import { uptime } from 'node:os';
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import type { CallSettings } from '../io/call-settings.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { DiskRecovery } from '../io/disk-recovery.ts';
import { readUnit } from '../io/server-unit.ts';
import { inspectDisk, inspectHost } from './check-host.ts';
import {
  demote,
  dropClients,
  dropHistory,
  dropReplicas,
  endScript,
  givePassword,
  giveTypedPassword,
  noteOrigin,
  promote,
  writeAof,
} from './commands.ts';
import type { RedisSnapshot } from './core/snapshot.ts';
import type { RedisFindings, RedisStep } from './core/step.ts';
import { recoveringRedis } from './disk-errors.ts';
import { RedisInstance } from './instance.ts';
import { RedisObserver } from './observer.ts';
import { askPeer, askPeers, isReachable, waitForReplicas } from './peers.ts';
import { logServerErrors, startServer, stopServer } from './process.ts';

/** A step that returns no findings. */
type StepWithoutFindings = Exclude<
  RedisStep,
  {
    kind:
      | 'inspect-disk'
      | 'find-point'
      | 'ask-peer'
      | 'ask-peers'
      | 'reach-peer'
      | 'wait-for-replicas';
  }
>;

export class Redis implements Database<RedisSnapshot, RedisStep, RedisFindings> {
  readonly #instance: RedisInstance;
  readonly #observer: RedisObserver;
  readonly #recovery: DiskRecovery;

  /** `directory` belongs to the server's user, and a boot removes it. */
  constructor(agent: Agent, directory: string) {
    // The agent's files have the password, and the server's have the data.
    process.umask(0o077);
    this.#instance = new RedisInstance(agent, directory);
    this.#observer = new RedisObserver(this.#instance);
    this.#recovery = new DiskRecovery(agent, recoveringRedis(this.#instance));
  }

  get runningFile(): string {
    return this.#instance.run.pathOf('server');
  }

  assign(invocation: Invocation, settings: CallSettings): Promise<void> {
    this.#instance.assign(invocation, settings);
    this.#instance.run.reserveRoom();
    void this.#recovery.tend(invocation);
    return Promise.resolve();
  }

  async observe(timeout: Duration, isThorough: boolean): Promise<RedisSnapshot> {
    const snapshot = await this.#observer.observe(timeout, isThorough);
    const { server } = snapshot;
    const isReady = server.kind === 'answering' && (server.isLinked || server.source === undefined);
    const state = server.kind === 'stopped' ? 'stopped' : isReady ? 'ready' : 'running';
    const { invocation } = this.#instance;
    return { ...snapshot, ...(await this.#recovery.observe(state, invocation, isThorough)) };
  }

  async perform(step: RedisStep, task: Task): Promise<RedisFindings | undefined> {
    const instance = this.#instance;
    if (step.kind === 'inspect-disk') return { disk: await inspectDisk(instance, task) };
    if (step.kind === 'ask-peer') return { peer: await askPeer(instance, step, task) };
    if (step.kind === 'ask-peers') return { peers: await askPeers(instance, step, task) };
    if (step.kind === 'reach-peer') return { isReached: await isReachable(instance, step, task) };
    if (step.kind === 'find-point') return { point: await this.#observer.point() };
    if (step.kind === 'wait-for-replicas') return await waitForReplicas(instance, step, task);
    await this.#change(step, task);
    return undefined;
  }

  async #change(step: StepWithoutFindings, task: Task): Promise<unknown> {
    const instance = this.#instance;
    const { connection, run } = instance;
    switch (step.kind) {
      case 'inspect-host':
        return inspectHost(instance, task);
      case 'take-from-systemd':
        if (await task.asRoot('take-from-systemd')) return await readUnit(task);
        throw new Error("koi cannot stop and disable the package's systemd unit");
      case 'start-server':
        return await startServer(instance, step.writesAof, task);
      case 'stop-server':
        return await stopServer(instance, step.timeout, task);
      case 'write-log':
        return await writeAof(instance, step.timeout, task);
      case 'correct':
        return await connection.send('CONFIG', 'SET', step.name, step.value);
      case 'give-password':
        return await givePassword(instance, task);
      case 'give-typed-password':
        return await giveTypedPassword(instance, task);
      case 'save':
        return await connection.send('BGSAVE', 'SCHEDULE');
      case 'end-script':
        return await endScript(instance);
      case 'unpause':
        return await connection.send('CLIENT', 'UNPAUSE');
      case 'drop-clients':
        return await dropClients(connection);
      case 'follow':
        run.write('source', step.source.address);
        return await connection.send('REPLICAOF', step.source.address, `${step.source.port}`);
      case 'note-origin':
        return noteOrigin(instance, step);
      case 'note-silence':
        return run.write('unreached', `${step.epoch} ${Math.round(uptime() * 1_000)}`);
      case 'drop-history':
        return await dropHistory(instance);
      case 'promote':
        return await promote(instance, step.promotion, task);
      case 'demote':
        return await demote(instance, step.timeout, task);
      case 'drop-replicas':
        return await dropReplicas(instance, step.addresses);
      case 'tell-errors':
        return logServerErrors(instance, task);
    }
  }
}
