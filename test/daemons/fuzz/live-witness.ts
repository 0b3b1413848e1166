// Watches a real cluster in which nothing may change while hostile peers send messages: the leader, the master,
// the scripts, the connections of honest daemons, their processes and their memory.
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { scriptsRunIn } from '../cluster/overlap.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { DaemonMemory } from './daemon-memory.ts';

const LOOK_EVERY: Duration = 500;

/** A report is only this old if its runner has lost its stream. */
const REPORT_AGE_MAX: Duration = 3_000;

export const HOSTS = ['a', 'b', 'c'] as const;

/** The state that must not change. */
const STANDING = ['master', 'epoch', 'maintenance', 'manual'] as const;

/**
 * This must not change either, unless hostile runners send messages: a runner can make a leader resign once a
 * minute (docs/reference/security.md).
 */
const LEADERSHIP = ['leader', 'term'] as const;

export class LiveWitness {
  readonly #memory: DaemonMemory;
  readonly #cluster: TestCluster;
  readonly #before: Cluster;
  readonly #unmoved: readonly (typeof STANDING | typeof LEADERSHIP)[number][];
  readonly #since = Date.now();
  readonly #stop = new AbortController();
  readonly #watching: Promise<void>;
  /** The first forbidden event. */
  offence: string | undefined;

  /** `before`: the state of the settled cluster. `runnersSpeak`: whether hostile peers have runner certificates. */
  constructor(cluster: TestCluster, before: Cluster, memory: DaemonMemory, runnersSpeak: boolean) {
    this.#unmoved = runnersSpeak ? STANDING : [...STANDING, ...LEADERSHIP];
    this.#cluster = cluster;
    this.#before = before;
    this.#memory = memory;
    this.#watching = this.#watch();
  }

  note(text: string): void {
    this.offence ??= text;
  }

  /** Checks everything for the last time. */
  async end(): Promise<void> {
    this.#stop.abort();
    await this.#watching;
    this.#lookAtProcesses();
    if (this.offence !== undefined) return;
    const now = await this.#cluster.until('somebody leads', () => true);
    this.#compare(now);
    for (const text of this.#memory.leaks()) this.note(text);
  }

  async #watch(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted && this.offence === undefined) {
      this.#memory.look();
      this.#lookAtProcesses();
      const cluster = await this.#cluster.admin.cluster(HOSTS);
      // On a busy machine one call may get no answer in time. The next one will.
      if (cluster !== undefined) this.#compare(cluster);
      await delay(LOOK_EVERY, undefined, { signal }).catch(() => {});
    }
  }

  #lookAtProcesses(): void {
    for (const name of HOSTS) {
      for (const daemon of ['elector', 'runner'] as const) {
        if (this.#cluster.host(name).runs(daemon)) continue;
        this.note(`the ${daemon} of ${name} has ended\n${this.#cluster.host(name).tail()}`);
      }
    }
    for (const name of HOSTS) {
      const [script] = scriptsRunIn(this.#cluster.log(), name, this.#since);
      if (script !== undefined) this.note(`a script ran on ${name}: ${script}`);
    }
  }

  #compare(now: Cluster): void {
    const before = this.#before;
    for (const what of this.#unmoved) {
      if (now[what] !== before[what]) {
        this.note(`${what} was ${before[what]} and is ${now[what]}\n${this.#cluster.tell()}`);
      }
    }
    for (const { name, heard } of now.electors)
      if (!heard) this.note(`elector ${name} is not heard`);
    for (const { name, reportAge } of now.runners) {
      if (!HOSTS.some((host) => host === name)) continue;
      const age = Number(reportAge?.seconds ?? 0n) * 1_000 + (reportAge?.nanos ?? 0) / 1e6;
      if (age > REPORT_AGE_MAX) this.note(`the last report of ${name} is ${age} ms old`);
    }
  }
}
