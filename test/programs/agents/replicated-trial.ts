// Runs the scripts of an agent for a replicated database on its hosts, one after the other, as koi would. So a test
// can cause an accident at any moment. All hosts see the value that the master stores in the cluster. Each database has
// a subclass, which knows how to ask its servers.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { Action } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { type Look, until } from '@koi/lib/base/until.fixture';
import type { CheckResult, Health } from '@koi/lib/protocol/service-health';
import { parseReportTexts } from '../../../services/runner/src/io/reports/report-texts.ts';
import { scriptVariablesOf } from '../../../services/runner/src/io/script/script-plan.ts';
import { atEarlyEnd } from '../../daemons/cluster/early-end.ts';
import { pauseHost } from '../../daemons/cluster/host-pause.ts';
import { hostProcesses, killHostProcesses } from '../../daemons/cluster/host-processes.ts';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { TrialLeader } from './trial-leader.ts';
import { type ScriptEnd, type Settings, TrialService } from './trial-service.ts';

export const HOSTS = ['a', 'b', 'c'] as const;
export type Host = (typeof HOSTS)[number];
/** The primary, and then the other hosts. */
export type Roles = readonly [Host, Host, Host];
/** Variables that differ from those that koi would give to a script. */
export type Changes = Readonly<Record<string, string>>;

/** The files of the hosts' servers. */
export interface ServerFiles {
  readonly folder: string;
  settingsOf(host: string, changes: Settings): Settings;
  remove(): void;
}

/** Each look starts processes. */
const LOOK_EVERY: Duration = 100;

const ONE_LINE = { compact: true, breakLength: Number.POSITIVE_INFINITY };

export abstract class ReplicatedTrial<Files extends ServerFiles> {
  readonly files: Files;
  readonly network: TestNetwork;
  /** The service's value in the cluster. */
  value = '';
  master: Host | '' = '';
  epoch = 0;
  leader: TrialLeader;
  readonly #hosts: readonly Host[];
  readonly #agent: string;
  /** Whether the last master has shut down in order. */
  #isReleased = false;
  readonly #services = new Map<string, TrialService>();
  readonly #paused = new Set<Host>();
  readonly #cancelEarlyEnd = atEarlyEnd(() => this.close());

  constructor(agent: string, network: TestNetwork, files: Files, hosts: readonly Host[] = HOSTS) {
    this.#hosts = hosts;
    this.leader = new TrialLeader(hosts);
    this.#agent = agent;
    this.network = network;
    this.files = files;
    for (const host of this.#hosts) this.enter(host);
  }

  /** The log of a host's server. */
  abstract logFileOf(host: Host): string;

  /** Whether a standby receives the primary's writes. */
  protected abstract follows(standby: Host): boolean;

  /** How far a server has written. */
  protected abstract positionOf(host: Host): string;

  /** Whether clients of a server see all writes up to a position. May throw while it does not answer. */
  protected abstract hasReplayed(host: Host, position: string): boolean;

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
    const members = this.#hosts.map((name) => ({ name, address: this.network.addressOf(name) }));
    const words = scriptVariablesOf({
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
    this.value = this.told(host, 'value') ?? this.value;
    this.leader.ended(host, this.told(host, 'replication'), this.dataOf(host));
    if (action === 'demote' && isMaster) this.#isReleased = end.code === 0;
    return end;
  }

  /** Runs a host's status as koi does, and starts its server if that does not run. Returns the code of the status. */
  tend(host: Host): number {
    const { code } = this.run(host, 'status');
    if (code === 92) this.run(host, 'start');
    return code;
  }

  /** There is no master any more. `isReleased`: it has stepped down in order. */
  seek(isReleased = false): void {
    this.master = '';
    this.leader.seek(isReleased);
    this.#isReleased = false;
  }

  /** Makes a host master, if the leader allows that; returns the end of its promote script. */
  promote(host: Host, changes: Changes = {}): ScriptEnd {
    const before = this.master;
    this.seek(this.#isReleased);
    const asked = this.leader.isSealing ? this.#hosts.filter((one) => !this.#paused.has(one)) : [];
    const status = (one: Host) => this.run(one, 'status', one === host ? changes : {}).code;
    // A server that has just stopped following reports that a moment later.
    const again = asked.filter((one) => status(one) !== 92 || one === host);
    for (const one of again) status(one);
    const end = this.elect(host, changes);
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

  /** Ends the search for a master with this host, unless the leader objects or its promotion fails. */
  protected elect(host: Host, changes: Changes): ScriptEnd {
    this.epoch += 1;
    const objection = this.leader.elect(host, this.epoch);
    if (objection !== undefined) return { code: 94, said: objection };
    this.master = host;
    const end = this.run(host, 'promote', changes);
    if (end.code !== 0) this.master = '';
    return end;
  }

  /** Waits until something is so, and runs no script of its own accord. */
  async untilSeen(what: string, isSo: Look<boolean>, every = LOOK_EVERY): Promise<void> {
    await until(isSo, { what, every, explain: () => this.tell() });
  }

  /** Tends hosts at least once, and until something is so. */
  until(what: string, isSo: () => boolean, hosts = this.#hosts): Promise<void> {
    const look = async () => {
      for (const host of hosts) this.tend(host);
      await sleep(LOOK_EVERY);
      return isSo();
    };
    return this.untilSeen(what, look, 0);
  }

  /** Waits until exactly these hosts are in sync and keep up. After a promotion they are members before they follow. */
  untilInStep(...hosts: readonly Host[]): Promise<void> {
    return this.until(`the hosts in sync are ${hosts}`, () => this.#areInStep(hosts), hosts);
  }

  #areInStep(hosts: readonly Host[]): boolean {
    const keepUp = () => this.leader.leaving.length === 0;
    if (this.leader.set?.members.toSorted().join() !== hosts.toSorted().join() || !keepUp())
      return false;
    // The server applies the set that the cluster has now, and sees whether the last statuses have stopped a standby.
    if (this.master !== '') this.run(this.master, 'status');
    return keepUp();
  }

  /** Waits until a host has replayed everything that another one has now. */
  async untilHas(host: Host, source: Host): Promise<void> {
    const position = this.positionOf(source);
    const has = () => {
      try {
        return this.hasReplayed(host, position);
      } catch {
        return false;
      }
    };
    await this.until(`${host} has ${position}`, has);
  }

  /** Settled: all standbys follow in sync, none repairs its data, and each has replayed what the primary has. */
  async untilSettled(): Promise<Roles> {
    const { primary, standbys } = this;
    const isSound = (host: Host) => this.follows(host) && this.health(host).progress === undefined;
    const areSound = () => this.#areInStep(this.#hosts) && standbys.every(isSound);
    await this.until(`all hosts follow ${primary} in sync, without a repair`, areSound);
    for (const host of standbys) await this.untilHas(host, primary);
    const [one = 'b', other = 'c'] = standbys;
    return [primary, one, other];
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
        const end = this.#service(host).run('status', words);
        for (const name of ['value', 'replication']) this.told(host, name);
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

  /** What a host's scripts have written to one of the files for koi since the last call. */
  told(host: Host, name: string): string | undefined {
    const file = join(this.#service(host).tell, name);
    const text = textIn(file);
    if (text !== undefined) rmSync(file);
    return text;
  }

  /** How much data a host has last reported. */
  dataOf(host: Host): string {
    return textIn(join(this.#service(host).tell, 'data')) ?? '';
  }

  /** The checks, lags and progress that a host's last status has reported. */
  health(host: Host): Health {
    const file = join(this.#service(host).tell, 'health');
    const { report } = parseReportTexts({ health: textIn(file) });
    return report.health ?? { checks: [], lags: [], progress: undefined };
  }

  /** Runs a host's status until a check has been tried with this result; returns its text. */
  async untilCheck(host: Host, name: string, result: CheckResult, hosts = [host]): Promise<string> {
    const check = () => this.health(host).checks.find((one) => one.name === name);
    const isSo = () => check()?.result === result && !check()?.untried;
    await this.until(`${name} of ${host} has the result ${result}`, isSo, hosts);
    return check()?.text ?? '';
  }

  /** Whether a process of a host has asked for a status since this was last called. */
  hasAskedForStatus(host: Host): boolean {
    return this.told(host, join('../ask', basename(this.#service(host).tell))) !== undefined;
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

  /** All processes that a host's scripts have left running. */
  processesOf(host: Host): readonly number[] {
    return hostProcesses(basename(this.#service(host).folder), host);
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
    const reports = this.#hosts.map((host) => {
      const troubles = this.health(host).checks.filter(({ result }) => result !== 'passed');
      const texts = troubles.map(({ name, text }) => `  ${name}: ${text}`);
      return [`${host} reports ${inspect(this.leader.reportOf(host), ONE_LINE)}`, ...texts];
    });
    const logs = this.#hosts.map((host) => {
      const log = textIn(this.logFileOf(host))?.split('\n').slice(-15) ?? [];
      const said = this.said(host).split('\n').slice(-15);
      return [`--- ${host}, value "${this.value}"`, ...said, ...log];
    });
    const set = `the set is ${inspect(this.leader.set, ONE_LINE)}`;
    return [set, ...reports.flat(), ...logs.flat()].join('\n');
  }

  close(): void {
    this.#cancelEarlyEnd();
    this.removeHosts();
    this.network.close();
  }

  /** Stops all processes, and removes all files. */
  protected removeHosts(): void {
    for (const host of this.#hosts) {
      this.cutPower(host);
      this.#service(host).remove();
    }
    this.files.remove();
  }

  protected get primary(): Host {
    if (this.master === '') throw new Error('nobody is master');
    return this.master;
  }

  protected get standbys(): readonly Host[] {
    return this.#hosts.filter((host) => host !== this.master);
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

function textIn(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}
