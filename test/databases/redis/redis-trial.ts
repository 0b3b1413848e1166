// Runs the scripts of the agent `redis` on two hosts, with real servers and without koi. The production rules decide
// which hosts are in sync.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Action } from '@koi/lib/base/service-action';
import type { ExecutionContext } from 'ava';
import {
  type Changes,
  type Host,
  ReplicatedTrial,
} from '../../programs/agents/replicated-trial.ts';
import { TrialLeader } from '../../programs/agents/trial-leader.ts';
import { ROOT, type ScriptEnd } from '../../programs/agents/trial-service.ts';
import { hosts, network } from './networked-test.ts';
import { ask, RedisFiles } from './redis-files.ts';

export const AGENT = join(ROOT, 'agents/redis');

export class RedisTrial extends ReplicatedTrial<RedisFiles> {
  /** The directory of a host's agent, if it is not this checkout's. */
  readonly agents: Partial<Record<Host, string>> = {};
  readonly #t: ExecutionContext;

  constructor(t: ExecutionContext) {
    super('redis', network, new RedisFiles(hosts), hosts);
    this.#t = t;
    t.teardown(() => this.removeHosts());
  }

  override run(host: Host, action: Action, changes: Changes = {}): ScriptEnd {
    const own = { KOI_AGENT: this.agents[host] ?? AGENT, KOI_TIME: '10000' };
    return super.run(host, action, { ...own, ...changes });
  }

  /** Makes a the master, and b its replica in sync. */
  async beginBoth(): Promise<void> {
    this.begin();
    this.#t.is(this.run('b', 'start').code, 0);
    await this.untilSettled();
  }

  /** Makes a the first master. */
  begin(): void {
    this.leader = new TrialLeader(hosts);
    this.value = '';
    this.master = '';
    this.epoch = 0;
    const { code, said } = this.run('a', 'start');
    this.#t.is(code, 0, said);
    this.#t.deepEqual(this.promote('a'), { code: 0, said: '' });
  }

  /** The last master is not asked, and does not get its role back after a refusal. */
  override promote(host: Host, changes: Changes = {}): ScriptEnd {
    this.seek();
    this.run(host, 'status', changes);
    return this.elect(host, changes);
  }

  override recordOf(host: Host): string {
    return `${super.recordOf(host)}.redis`;
  }

  /** The minute has passed for which a restarted server waits for other hosts. */
  age(host: Host): void {
    const file = join(this.recordOf(host), 'loaded');
    const text = readFileSync(file, 'utf8');
    writeFileSync(
      file,
      text.replace(/^\d+/, (since) => `${Number(since) - 61_000}`),
    );
  }

  /** Ends a host's server as a power cut would. */
  cut(host: Host): void {
    this.run(host, 'stop', { KOI_REASON: 'lost-lease' });
  }

  override logFileOf(host: Host): string {
    return join(this.files.folder, host, 'log');
  }

  protected override follows(standby: Host): boolean {
    return replicationOf(standby).includes('master_link_status:up');
  }

  protected override positionOf(host: Host): string {
    return /^master_repl_offset:(\d+)/m.exec(replicationOf(host))?.[1] ?? 'no answer';
  }

  protected override hasReplayed(host: Host, position: string): boolean {
    return Number(this.positionOf(host)) >= Number(position);
  }
}

/** A server need not listen on loopback. */
function replicationOf(host: Host): string {
  return ask(network, host, '-h', network.addressOf(host), 'info', 'replication');
}
