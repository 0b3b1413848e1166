// Runs the scripts of the agent `redis` on two hosts, with real servers and without koi. The production rules decide
// which hosts are in sync.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Action } from '@koi/lib/base/service-action';
import { UNTRIED_CHECK_TEXT } from '@koi/lib/protocol/report';
import type { ExecutionContext } from 'ava';
import { wordsFor } from '../../services/runner/src/io/script/script-plan.ts';
import { TrialLeader } from '../agents/trial-leader.ts';
import { ROOT, type ScriptEnd, type Settings, TrialService } from '../agents/trial-service.ts';
import { hostProcesses } from '../cluster/host-processes.ts';
import { hosts, network } from './networked-test.ts';
import { RedisFiles } from './redis-files.ts';

type Host = (typeof hosts)[number];

export const AGENT = join(ROOT, 'agents/redis');

/** Two hosts. Their scripts run as koi would run them. */
export class RedisTrial {
  readonly files = new RedisFiles(hosts);
  /** The value that the master has stored in the cluster. */
  value = '';
  leader = new TrialLeader(hosts);
  /** The directory of each host's agent. */
  readonly agents = { a: AGENT, b: AGENT };
  #master: Host | '' = '';
  #epoch = 0;
  readonly #t: ExecutionContext;
  readonly #services: Readonly<Record<Host, TrialService>>;

  constructor(t: ExecutionContext) {
    this.#t = t;
    const serviceOf = (host: Host): TrialService => {
      const settings = this.files.settingsOf(host);
      return new TrialService({ agent: 'redis', settings, enter: network.enter(host) });
    };
    this.#services = { a: serviceOf('a'), b: serviceOf('b') };
    t.teardown(() => {
      for (const host of hosts) {
        this.cut(host);
        this.#services[host].remove();
      }
      this.files.remove();
    });
  }

  run(host: Host, action: Action, settings: Settings = {}, changes = {}): ScriptEnd {
    const service = this.#services[host];
    const promoted = host === this.#master;
    const members = hosts.map((name) => ({ name, address: network.addressOf(name) }));
    const words = wordsFor({
      promoted,
      state: promoted ? 'master' : 'standby',
      epoch: this.#epoch,
      members,
      master: this.#master,
      masterEpoch: promoted ? undefined : this.#epoch,
      time: 10_000,
      value: this.value,
      kept: this.value !== '',
      seal: this.leader.isSealing && !promoted,
      inSync: this.leader.set,
    });
    this.leader.begins(host, action);
    const own = { KOI_NODE: host, KOI_AGENT: this.agents[host], ...words, ...changes };
    // koi-runner empties this file, and scripts write to it only if it is there.
    writeFileSync(join(service.tell, 'health'), '');
    const end = service.with(settings).run(action, own);
    this.value = this.told(host, 'value') ?? this.value;
    this.leader.ended(host, this.told(host, 'replication'), this.dataOf(host));
    return end;
  }

  /** Makes b follow a, and waits until both are in sync. */
  async untilInSync(): Promise<void> {
    await this.until('both hosts are in sync', () => {
      if (this.leader.set?.members.length === 2) return true;
      for (const host of hosts) this.run(host, 'status');
      return false;
    });
  }

  /** Runs statuses until one reports this result of a check. Returns the check's text. */
  async untilCheck(host: Host, name: string, result: string): Promise<string> {
    let text: string | undefined;
    await this.until(`${name} has ${result} on ${host}`, () => {
      this.run(host, 'status');
      [, text] =
        new RegExp(`^check ${name} ${result} \\d+ (.*)$`, 'm').exec(
          this.told(host, 'health') ?? '',
        ) ?? [];
      return text !== undefined && !text.includes(UNTRIED_CHECK_TEXT);
    });
    return text ?? '';
  }

  async until(what: string, isSo: () => boolean): Promise<void> {
    const deadline = performance.now() + 20_000;
    while (!isSo()) {
      if (performance.now() > deadline) throw new Error(`not within 20 s: ${what}`);
      await sleep(100);
    }
  }

  /** All processes that a host's scripts have left running. */
  processesOf(host: Host): readonly number[] {
    return hostProcesses(basename(this.#services[host].folder), host);
  }

  /** The process of a host's resident agent. NaN: there is none. */
  agentOf(host: Host): number {
    return this.#services[host].agentId;
  }

  logOf(host: Host): string {
    return this.#services[host].log;
  }

  /** Makes a the master, and b its replica in sync. */
  async beginBoth(): Promise<void> {
    this.begin();
    this.#t.is(this.run('b', 'start').code, 0);
    await this.untilInSync();
  }

  /** What scripts have told koi since the last call. */
  told(host: Host, name: string): string | undefined {
    const file = join(this.#services[host].tell, name);
    if (!existsSync(file)) return undefined;
    const text = readFileSync(file, 'utf8');
    rmSync(file);
    return text;
  }

  /** How much data a host has, by its last status. */
  dataOf(host: Host): string {
    const file = join(this.#services[host].tell, 'data');
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  /** Makes a the first master. */
  begin(): void {
    this.leader = new TrialLeader(hosts);
    this.value = '';
    this.#master = '';
    this.#epoch = 0;
    const { code, said } = this.run('a', 'start');
    this.#t.is(code, 0, said);
    this.#t.deepEqual(this.promote('a'), { code: 0, said: '' });
  }

  /** Makes a host master if the leader allows that. The last master is not asked. */
  promote(host: Host, settings: Settings = {}): ScriptEnd {
    this.seek();
    this.run(host, 'status', settings);
    this.#epoch += 1;
    const objection = this.leader.elect(host, this.#epoch);
    if (objection !== undefined) return { code: 94, said: objection };
    this.#master = host;
    const end = this.run(host, 'promote', settings);
    if (end.code !== 0) this.#master = '';
    return end;
  }

  /** There is no master any more. `isReleased`: it has stepped down in order. */
  seek(isReleased = false): void {
    this.#master = '';
    this.leader.seek(isReleased);
  }

  /** The directory in which a host's agent remembers something until the host boots. */
  recordOf(host: Host): string {
    return `/run/koi-${basename(this.#services[host].folder)}-${host}-trial.redis`;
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
    this.run(host, 'stop', {}, { KOI_REASON: 'lost-lease' });
  }
}
