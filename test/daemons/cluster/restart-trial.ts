// Kills koi-runner again and again at random moments and restarts it, to prove that its death does not affect
// services. The script log and the lease in the runner's state directory decide what may happen after each
// kill, never the daemons' own messages.

import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { builtPrograms } from './built-programs.ts';
import { type KeptLease, readKeptLease } from './kept-lease.ts';
import { DEAD_MAX, drawPlan, PHASE_MAX, type PlannedKill, trialServices } from './kill-plan.ts';
import { LogTail } from './log-tail.ts';
import { type Fault, faultsOf, type Round } from './restart-verdict.ts';
import type { ServiceFolder } from './service-folder.ts';
import { TestCluster } from './test-cluster.ts';
import { daemonOf, isAlive, setScriptTimes, writeTrialFolder } from './trial-folder.ts';

/** Short, for many kills, but long enough for slow demote scripts. */
const DEMOTE_GRACE: Duration = 600;

/** The lease must also be long enough for a restart on this machine with its current load. */
const masterLeaseMin = { fast: 1_000, default: 1_600 } as const;
const MASTER_LEASE_MAX: Duration = 3_000;
const startsPerLease = 5;

/** If a start takes longer than this, the machine is too slow for the fast preset. */
const BUSY_START: Duration = 300;

/** A runner that must return within its lease is started within this share of the remaining time. */
const deadShare = 0.25;

/** The numbers of a trial, and the faults that it has found. */
export interface Tally {
  readonly kills: number;
  readonly onMaster: number;
  /** Kills after which the runner stayed dead beyond its lease, or as long as a lease if it had none. */
  readonly pastLease: number;
  readonly insideScript: number;
  /**
   * Kills of the master's runner after which the next one started within the lease, and those after which it
   * was too late.
   */
  readonly soon: number;
  readonly late: number;
  readonly faults: readonly Fault[];
  /** Times with two masters. */
  readonly overlaps: readonly string[];
}

/** The options of a trial. */
export interface TrialOptions {
  readonly seed: number;
  readonly kills: number;
  /** Called with a line about each kill. */
  readonly say: (line: string) => void;
}

/** Starts a cluster, kills its runners as often as requested, and removes it. */
export async function runRestartTrial({ seed, kills, say }: TrialOptions): Promise<Tally> {
  const folders = new Map<string, ServiceFolder>();
  const { preset, masterLease } = timesFor(startTime());
  say(`seed ${seed}, ${preset} times, leases of ${masterLease} ms`);
  const cluster = await TestCluster.start({
    web: false,
    times: { preset, masterLease, demoteGrace: DEMOTE_GRACE, status: 1_500, initialPromotion: 500 },
    addServices: (host, _directory, folder) => {
      folders.set(host, folder);
      writeTrialFolder(folder);
    },
  });
  try {
    return await new RestartTrial(cluster, folders, masterLease).run(drawPlan(seed, kills), say);
  } catch (error) {
    throw new Error(`in the trial of seed ${seed}: ${error}\n${cluster.tell()}`, { cause: error });
  } finally {
    await cluster.close();
  }
}

/** A completed kill. */
interface Hit {
  readonly victim: string;
  readonly at: Instant;
  /** When the script started during which the kill came, or should have come. */
  readonly begunAt: Instant | undefined;
}

class RestartTrial {
  readonly #cluster: TestCluster;
  readonly #folders: ReadonlyMap<string, ServiceFolder>;
  readonly #masterLease: Duration;
  readonly #tail: LogTail;
  readonly #faults: Fault[] = [];
  readonly #counts = { kills: 0, onMaster: 0, pastLease: 0, insideScript: 0, soon: 0, late: 0 };

  constructor(
    cluster: TestCluster,
    folders: ReadonlyMap<string, ServiceFolder>,
    masterLease: Duration,
  ) {
    this.#cluster = cluster;
    this.#folders = folders;
    this.#masterLease = masterLease;
    const [folder] = folders.values();
    this.#tail = new LogTail(folder?.log ?? '');
  }

  async run(plan: readonly PlannedKill[], say: (line: string) => void): Promise<Tally> {
    try {
      await this.#settled();
      // A script may end before the kill comes. Such a kill is repeated, up to this many times.
      let spare = Math.ceil(plan.length / 5);
      const queue = [...plan];
      for (let kill = queue.shift(); kill !== undefined; kill = queue.shift()) {
        const { hit, text } = await this.#round(kill);
        say(text);
        if (hit) continue;
        if (spare === 0) throw new Error('too many kills did not fall where they should');
        spare -= 1;
        queue.push(kill);
      }
      return { ...this.#counts, faults: this.#faults, overlaps: this.#cluster.faults() };
    } finally {
      this.#tail.close();
    }
  }

  /** `hit`: whether the kill came at the planned moment. */
  async #round(kill: PlannedKill): Promise<{ hit: boolean; text: string }> {
    const cluster = await this.#settled();
    const before = cluster.master;
    const hosts = [...this.#folders.keys()];
    const daemons = new Map(hosts.map((host) => [host, daemonOf(this.#memory(host))]));
    for (const host of hosts) setScriptTimes(this.#memory(host), kill);
    const since = this.#tail.look().length;
    const hit = await this.#kill(kill, cluster, since);
    if (hit === undefined)
      return { hit: false, text: 'no kill: what it should fall into did not come' };
    const { victim, at, begunAt } = hit;
    const host = this.#cluster.host(victim);
    const lease = readKeptLease(host.stateDirectory);
    const holds = kill.master;
    const startAt = this.#startOf(kill, at, holds ? lease.end : undefined);
    await sleep(Math.max(0, startAt - Date.now()));
    // Read before the start, because this process may be delayed on a busy machine, and the runner's uptime is
    // compared with this time.
    const startedAt = Date.now();
    host.startDaemon('runner');
    const settled = await this.#settled({ host: victim, at: startedAt });
    const lines = this.#tail.lines.slice(since);
    const inside = this.#fellInside(kill, victim, at, since);
    const lost = this.#lostLease({ kill, cluster, settled, victim, lease });
    const round = {
      hosts,
      victim,
      inside: kill.inside,
      before,
      isAfterScript: !inside,
      after: settled.master,
      lost,
    };
    const faults = [...faultsOf(round, lines), ...this.#lostDaemons(daemons, kill, victim)];
    this.#faults.push(...faults);
    this.#count(kill, inside, lost?.host === victim);
    const where = describePlace(kill, inside, at - (begunAt ?? at));
    const fate = lost === undefined ? '' : `, ${lost.host} lost its lease`;
    const said = faults.map(({ text }) => `\n  FAULT ${text}`).join('');
    const role = holds ? 'master' : 'standby';
    const end = `dead for ${startedAt - at} ms${fate}${said}`;
    const text = `kill ${this.#counts.kills}: ${victim} (${role}) ${where}, ${end}`;
    return { hit: inside || kill.inside === undefined, text };
  }

  /** Finds the host that lost its lease in a round: there is a new epoch that the trial has not requested. */
  #lostLease(round: {
    readonly kill: PlannedKill;
    readonly cluster: Cluster;
    readonly settled: Cluster;
    readonly victim: string;
    readonly lease: KeptLease;
  }): Round['lost'] {
    const { kill, cluster, settled, victim, lease } = round;
    const action = kill.inside?.action;
    // The host was being demoted on request, so its lease does not matter.
    if (action === 'demote') return undefined;
    const held = action === 'promote' ? lease.epoch : Number(cluster.epoch);
    if (Number(settled.epoch) === held) return undefined;
    const host = kill.master ? victim : cluster.master;
    const last = readKeptLease(this.#cluster.host(host).stateDirectory);
    const ends = [kill.master ? lease : last, last].filter(({ epoch }) => epoch === held);
    return { host, at: Math.max(...ends.map(({ end }) => end)) };
  }

  /**
   * Creates the planned situation, and kills the runner. Returns undefined if the cluster has behaved
   * differently.
   */
  async #kill(kill: PlannedKill, cluster: Cluster, since: number): Promise<Hit | undefined> {
    const { master, leader } = cluster;
    const others = this.#cluster.others(master);
    const other = others[Math.floor(kill.host * others.length)] ?? '';
    const admin = this.#cluster.admin.of(leader);
    const { inside } = kill;
    if (inside === undefined) {
      await sleep(kill.moment * PHASE_MAX);
      const victim = kill.master ? master : other;
      return {
        victim,
        at: this.#cluster.host(victim).signal('runner', 'SIGKILL'),
        begunAt: undefined,
      };
    }
    const victim = inside.action === 'demote' ? master : other;
    const line = (service: string, action: string, kind: 'begin' | 'end') =>
      this.#tail.find((lines) =>
        lines.find(
          (line, index) =>
            index >= since &&
            line.kind === kind &&
            line.host === victim &&
            line.service === service &&
            line.action === action,
        ),
      );
    if (inside.action === 'start') {
      await admin.stopRunner({ runner: victim });
      if ((await line('store', 'stop', 'end')) === undefined) return undefined;
      await admin.startRunner({ runner: victim });
    } else {
      await admin.promoteRunner({ runner: other });
    }
    const begun = await line(inside.service, inside.action, 'begin');
    if (begun === undefined) return undefined;
    const length = kill.scripts[inside.service][inside.action];
    await sleep(Math.max(0, begun.at + kill.moment * length - Date.now()));
    const at = this.#cluster.host(victim).signal('runner', 'SIGKILL');
    return { victim, at, begunAt: begun.at };
  }

  /** Waits until one host is master, all others are standbys, and no script runs. */
  async #settled(newcomer?: { readonly host: string; readonly at: Instant }): Promise<Cluster> {
    const hosts = [...this.#folders.keys()];
    return this.#cluster.until('one is master, and all others stand by', (cluster) => {
      if (cluster.master === '' || cluster.electors.some(({ heard }) => !heard)) return false;
      const standing = hosts.every((host) => {
        const runner = cluster.runners.find(({ name }) => name === host);
        if (runner?.uptime === undefined || runner.reportAge === undefined) return false;
        // The uptime is that of the last report, and the killed process may have been young too.
        const uptime = durationMs(runner.uptime) + durationMs(runner.reportAge);
        // This report is still from the killed process.
        if (host === newcomer?.host && uptime > Date.now() - newcomer.at) return false;
        const isMaster = host === cluster.master;
        const wanted = isMaster ? RunnerState.MASTER : RunnerState.STANDBY;
        return runner.state === wanted && runner.promoted === isMaster;
      });
      return standing && this.#rests(cluster.master);
    });
  }

  /** Whether no script runs, only the master has promoted services, and its lease is being renewed. */
  #rests(master: string): boolean {
    const lines = this.#tail.look();
    const { end } = readKeptLease(this.#cluster.host(master).stateDirectory);
    if (end - Date.now() < this.#masterLease / 2) return false;
    return [...this.#folders.keys()].every((host) =>
      trialServices.every((service) => {
        const last = lines.findLast(
          (line) => line.kind !== 'killed' && line.host === host && line.service === service,
        );
        return last?.kind === 'end' && (last.action === 'promote') === (host === master);
      }),
    );
  }

  /** Whether the script was running when the runner died. */
  #fellInside({ inside }: PlannedKill, victim: string, at: Instant, since: number): boolean {
    if (inside === undefined) return false;
    const own = this.#tail.lines.slice(since).filter((line) => {
      return (
        line.kind !== 'killed' &&
        line.host === victim &&
        line.service === inside.service &&
        line.action === inside.action
      );
    });
    const begun = own.find(({ kind }) => kind === 'begin');
    const ended = own.find(({ kind }) => kind === 'end');
    return begun !== undefined && begun.at <= at && (ended === undefined || ended.at > at);
  }

  /** Finds daemons that were replaced by another process without a request. */
  #lostDaemons(
    before: ReadonlyMap<string, string>,
    { inside }: PlannedKill,
    victim: string,
  ): readonly Fault[] {
    return [...before].flatMap(([host, identity]): readonly Fault[] => {
      const now = daemonOf(this.#memory(host));
      const ordered = host === victim && inside?.action === 'start';
      if (isAlive(now) && (now === identity) !== ordered) return [];
      return [{ kind: 'restart', text: `the daemon of ${host} was ${identity}, is "${now}"` }];
    });
  }

  #count({ master, past }: PlannedKill, inside: boolean, lost: boolean): void {
    const counts = this.#counts;
    counts.kills += 1;
    if (master) counts.onMaster += 1;
    if (past) counts.pastLease += 1;
    if (inside) counts.insideScript += 1;
    if (master && !past) counts.late += Number(lost);
    if (master && !past) counts.soon += 1;
  }

  #memory(host: string): string {
    return this.#folders.get(host)?.memory ?? '';
  }

  /** When a killed runner is started again. */
  #startOf({ past, dead }: PlannedKill, at: Instant, leaseEnd: Instant | undefined): Instant {
    const end = leaseEnd ?? at + this.#masterLease;
    if (!past) return at + dead * deadShare * (end - at);
    // Without the end of a lease, nothing interesting can happen later.
    return end + dead * (leaseEnd === undefined ? DEAD_MAX / 4 : DEAD_MAX);
  }
}

function describePlace({ inside }: PlannedKill, hit: boolean, after: Duration): string {
  if (inside === undefined) return 'while nothing but status ran';
  const where = `${hit ? 'inside' : 'after'} ${inside.service} ${inside.action}`;
  return `${where}, ${after.toFixed(0)} ms after it began`;
}

/** Measures how long a start of koi-runner takes on this machine with its current load. */
function startTime(): Duration {
  const runs = [1, 2, 3].map(() => {
    const begun = performance.now();
    execFileSync(process.execPath, [builtPrograms.runner, '--version']);
    return performance.now() - begun;
  });
  return Math.max(...runs);
}

/** The fast preset if the machine is fast enough, and a lease that is long enough for a restart. */
function timesFor(start: Duration): { preset: 'fast' | 'default'; masterLease: Duration } {
  const preset = start < BUSY_START ? 'fast' : 'default';
  const wanted = Math.max(masterLeaseMin[preset], startsPerLease * start);
  return { preset, masterLease: Math.round(Math.min(MASTER_LEASE_MAX, wanted)) };
}
