// Runs the scripts of an agent for a replicated database on three hosts, one after the other, as koi would. So a test
// can cause an accident at any moment. All hosts see the value that the master stores in the cluster.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { Action } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import type { CheckResult, Health } from '@koi/lib/protocol/service-health';
import { reportIn } from '../../services/runner/src/io/reports/report-texts.ts';
import { wordsFor } from '../../services/runner/src/io/script/script-plan.ts';
import { pauseHost } from '../cluster/host-pause.ts';
import { killHostProcesses } from '../cluster/host-processes.ts';
import type { TestNetwork } from '../cluster/test-network.ts';
import { TrialLeader } from './trial-leader.ts';
import { type ScriptEnd, type Settings, TrialService } from './trial-service.ts';

export const HOSTS = ['a', 'b', 'c'] as const;
export type Host = (typeof HOSTS)[number];
type Changes = Readonly<Record<string, string>>;

/** The files of the hosts' servers. */
export interface ServerFiles {
  readonly folder: string;
  /** The server's log. */
  logOf(host: string): string;
  settingsOf(host: string, changes: Settings): Settings;
  remove(): void;
}

/** A copy is written to disk file by file, which is slow on a busy machine. */
export const waitMax: Duration = 120_000;

const ONE_LINE = { compact: true, breakLength: Number.POSITIVE_INFINITY };

export class ReplicatedTrial<Files extends ServerFiles> {
  readonly files: Files;
  readonly network: TestNetwork;
  /** The service's value in the cluster. */
  value = '';
  master: Host | '' = '';
  epoch = 0;
  readonly leader = new TrialLeader(HOSTS);
  readonly #agent: string;
  /** Whether the last master has shut down in order. */
  #isReleased = false;
  readonly #services = new Map<string, TrialService>();
  readonly #paused = new Set<Host>();

  constructor(agent: string, network: TestNetwork, files: Files) {
    this.#agent = agent;
    this.network = network;
    this.files = files;
    for (const host of HOSTS) this.enter(host);
  }

  /** Changes a host's settings from now on, and the words that precede its commands. */
  enter(host: Host, words: readonly string[] = [], changes: Settings = {}): void {
    const settings = this.files.settingsOf(host, changes);
    const enter = [...this.network.enter(host), ...words];
    const folder = this.#services.get(host)?.folder;
    const keptAs = join(basename(this.files.folder), host, 'agent.log');
    const options = { agent: this.#agent, settings, enter, keptAs, needsScripts: words.length > 0 };
    this.#services.set(host, new TrialService(options, folder));
  }

  /** What koi tells the scripts of a host now. */
  #wordsOf(host: Host): Changes {
    const isMaster = host === this.master;
    const members = HOSTS.map((name) => ({ name, address: this.network.addressOf(name) }));
    const words = wordsFor({
      promoted: isMaster,
      state: isMaster ? 'master' : 'standby',
      epoch: this.epoch,
      master: this.master,
      masterEpoch: isMaster ? undefined : this.epoch,
      members,
      time: 30_000,
      value: this.value,
      kept: this.value !== '',
      seal: this.leader.isSealing && !isMaster,
      inSync: this.leader.set,
    });
    return { KOI_NODE: host, ...words };
  }

  /** Runs a script on a host. */
  run(host: Host, action: Action | 'dry-run', changes: Changes = {}): ScriptEnd {
    const service = this.#service(host);
    const isMaster = host === this.master;
    if (action !== 'dry-run') this.leader.begins(host, action);
    if (action === 'status') writeFileSync(join(service.tell, 'health'), '');
    const end = service.run(action, { ...this.#wordsOf(host), ...changes });
    const take = (name: string) => {
      const file = join(service.tell, name);
      if (!existsSync(file)) return undefined;
      const text = readFileSync(file, 'utf8');
      if (name !== 'data') rmSync(file);
      return text;
    };
    this.value = take('value') ?? this.value;
    this.leader.ended(host, take('replication'), take('data') ?? '');
    if (action === 'demote' && isMaster) this.#isReleased = end.code === 0;
    return end;
  }

  /** Makes a host master, if the leader allows that; returns the end of its promote script. */
  promote(host: Host, changes: Changes = {}): ScriptEnd {
    const before = this.master;
    this.master = '';
    this.leader.seek(this.#isReleased);
    this.#isReleased = false;
    // A server that has just stopped following reports that a moment later.
    for (const one of this.leader.isSealing ? [...HOSTS, host] : []) {
      if (!this.#paused.has(one)) this.run(one, 'status', one === host ? changes : {});
    }
    this.epoch += 1;
    const objection = this.leader.elect(host, this.epoch);
    if (objection === undefined) this.master = host;
    const end =
      objection === undefined ? this.run(host, 'promote', changes) : { code: 94, said: objection };
    if (end.code !== 0) {
      this.master = before === host ? '' : before;
      this.leader.goBack(this.master);
    }
    return end;
  }

  /** The same; throws if the host is not promoted. */
  mustPromote(host: Host, changes: Changes = {}): void {
    const { code, said } = this.promote(host, changes);
    if (code !== 0) throw new Error(`${host} is not promoted (${code}): ${said}\n${this.tell()}`);
  }

  /** Runs the status of hosts as koi does, and starts servers that do not run, until something is so. */
  async until(what: string, isSo: () => boolean, hosts: readonly Host[] = HOSTS): Promise<void> {
    const deadline = performance.now() + waitMax;
    do {
      for (const host of hosts) if (this.run(host, 'status').code === 92) this.run(host, 'start');
      if (performance.now() > deadline) throw new Error(`never came: ${what}\n${this.tell()}`);
      await sleep(100);
    } while (!isSo());
  }

  /** Waits until exactly these hosts are in sync and keep up. After a promotion they are members before they follow. */
  async untilInStep(...hosts: readonly Host[]): Promise<void> {
    const wanted = [...hosts].toSorted().join(' ');
    const keepUp = () => this.leader.leaving.length === 0;
    const areInStep = () => {
      if (this.leader.set?.members.toSorted().join(' ') !== wanted || !keepUp()) return false;
      // The server applies the set that the cluster has now, and sees whether the last statuses have stopped a standby.
      if (this.master !== '') this.run(this.master, 'status');
      return keepUp();
    };
    await this.until(`in sync: ${wanted}`, areInStep, hosts);
  }

  /** Pauses a whole host. `runStatus` tells its agent what was true before the pause, and the leader hears nothing. */
  pause(host: Host): { wake(): void; runStatus(): ScriptEnd } {
    const words = this.#wordsOf(host);
    const paused = pauseHost(this.network, host);
    this.#paused.add(host);
    this.leader.lose(host);
    return {
      wake: () => {
        this.#paused.delete(host);
        paused.wake();
      },
      runStatus: () => {
        const service = this.#service(host);
        const end = service.run('status', words);
        for (const name of ['value', 'replication'])
          rmSync(join(service.tell, name), { force: true });
        return end;
      },
    };
  }

  /** All processes of a host die at once. */
  kill(host: Host): void {
    killHostProcesses(basename(this.#service(host).folder));
    this.leader.lose(host);
  }

  /** The same, and what is in memory is gone, as after a power cut. */
  cutPower(host: Host): void {
    this.kill(host);
    rmSync(this.agentDirectoryOf(host), { recursive: true, force: true });
    this.#service(host).clearMemory();
  }

  /** How much data a host has last reported. */
  dataOf(host: Host): string {
    return readFileSync(join(this.#service(host).tell, 'data'), 'utf8');
  }

  /** The checks, lags and progress that a host's last status has reported. */
  health(host: Host): Health {
    const file = join(this.#service(host).tell, 'health');
    const { report } = reportIn({ health: existsSync(file) ? readFileSync(file, 'utf8') : '' });
    return report.health ?? { checks: [], lags: [], progress: undefined };
  }

  /** Runs a host's status until a check has this result; returns its text. */
  async untilCheck(host: Host, name: string, result: CheckResult, hosts = [host]): Promise<string> {
    const check = () => this.health(host).checks.find((one) => one.name === name);
    await this.until(`${name} of ${host}: ${result}`, () => check()?.result === result, hosts);
    return check()?.text ?? '';
  }

  /** Whether a process of a host has asked for a status since this was last called. */
  hasAskedForStatus(host: Host): boolean {
    const { tell } = this.#service(host);
    const file = join(tell, '../ask', basename(tell));
    const hasAsked = existsSync(file);
    rmSync(file, { force: true });
    return hasAsked;
  }

  /** The directory in which a host's agent remembers something until the host boots. */
  recordOf(host: Host): string {
    return `/run/koi-${basename(this.#service(host).folder)}-${host}-trial`;
  }

  /** The directory with the socket of a host's resident agent. */
  agentDirectoryOf(host: Host): string {
    return join(this.#service(host).tell, 'agent');
  }

  /** The process of a host's resident agent. NaN: there is none. */
  agentOf(host: Host): number {
    return this.#service(host).agentId;
  }

  /** The output of a host's scripts. */
  said(host: Host): string {
    return this.#service(host).log;
  }

  forgetOutput(host: Host): void {
    this.#service(host).emptyLog();
  }

  /** For the message of a failure. The reports come first, since the summary of a run has only its start. */
  tell(): string {
    const reports = HOSTS.map((host) => {
      const troubles = this.health(host).checks.filter(({ result }) => result !== 'passed');
      const texts = troubles.map(({ name, text }) => `  ${name}: ${text}`);
      return [`${host} reports ${inspect(this.leader.reportOf(host), ONE_LINE)}`, ...texts];
    });
    const logs = HOSTS.map((host) => {
      const file = this.files.logOf(host);
      const log = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(-15) : [];
      const said = this.said(host).split('\n').slice(-15);
      return [`--- ${host}, value "${this.value}"`, ...said, ...log];
    });
    const set = `the set is ${inspect(this.leader.set, ONE_LINE)}`;
    return [set, ...reports.flat(), ...logs.flat()].join('\n');
  }

  /** Stops all processes, and removes all files. */
  close(): void {
    for (const host of HOSTS) {
      this.cutPower(host);
      this.#service(host).remove();
    }
    this.files.remove();
    this.network.close();
  }

  /** A setting of a host's service. */
  protected settingOf(host: Host, name: string): Settings[string] | undefined {
    return this.#service(host).settings[name];
  }

  #service(host: Host): TrialService {
    const service = this.#services.get(host);
    if (service === undefined) throw new Error(`there is no ${host}`);
    return service;
  }
}
