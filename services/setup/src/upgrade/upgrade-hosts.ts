// Reaches the hosts during a major upgrade, and remembers what each has stored. Any of them may die meanwhile.
import { fromJsonString } from '@bufbuild/protobuf';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { GetLocalResponseSchema } from '@koi/gen/koi/local/v1/local_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import {
  numberAndStageOf,
  pulseFileOf,
  type StepRequest,
  type Upgrade,
  UpgradeAnswer,
  UpgradeFacts,
  type UpgradeRequest,
  type UpgradeStep,
  type Watch,
} from '@koi/lib/services/major-upgrade';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import type { Survey } from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import {
  answerFrom,
  answerTo,
  failureOn,
  type Request,
  type Requester,
} from '../hosts/host-request.ts';
import { retryWhileLeaderless } from '../hosts/setup-steps.ts';
import { ANSWER_MAX, type Host, overSsh, type ShellResult } from '../hosts/shell-host.ts';
import { isRepeatable, type Order } from '../own-host/admin-orders.ts';
import { type DatabaseGroup, groupWith } from './database-group.ts';

/** ssh options that notice a dead host in seconds. Clients may be waiting, and by default ssh would wait for hours. */
const SSH_TIMEOUT_OPTIONS = ['ConnectTimeout=10', 'ServerAliveInterval=2', 'ServerAliveCountMax=5'];

/** The steps that do not take the host's lock. Statistics take long, and must not delay the way back. */
const UNLOCKED = ['tend', 'watch'];

/**
 * Runs `work` for all hosts in parallel, and returns the results by host. If any fails, throws one failure with all
 * messages, but only after all have ended, so that no step is still under way.
 */
export async function onAll<Value>(
  names: readonly string[],
  work: (name: string) => Promise<Value>,
): Promise<ReadonlyMap<string, Value>> {
  const results = await Promise.allSettled(
    names.map(async (one) => [one, await work(one)] as const),
  );
  const failures = results.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  const hints = new Set(failures.flatMap((one) => (one instanceof Failure ? one.hints : [])));
  if (failures.length > 0) throw refused(failures.map(messageOf).join('\n'), ...hints);
  return new Map(results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : [])));
}

/** Returns each distinct note in the hosts' answers once, after the hosts that have it: "a, b: note". */
export function notesOf(answers: ReadonlyMap<string, UpgradeAnswer>): readonly string[] {
  const all = [...answers].flatMap(([host, { notes }]) => notes.map((note) => ({ host, note })));
  return [...Map.groupBy(all, ({ note }) => note)].map(
    ([note, own]) => `${own.map(({ host }) => host).join(', ')}: ${note}`,
  );
}

/** Sends the requests and orders of a major upgrade to the hosts, and tracks which stage each has stored. */
export class UpgradeHosts {
  /** The facts of each host that answered when all were last asked. */
  readonly facts = new Map<string, UpgradeFacts>();
  /** The hosts that did not answer, each with the reason. */
  readonly absent: Map<string, string>;
  readonly #executor: Requester;
  readonly #hosts: ReadonlyMap<string, Host>;
  readonly #voters: readonly string[];
  readonly #clusterName: string;
  /** For each host with a watcher: the function that ends its pulse. */
  readonly #pulses = new Map<string, () => void>();
  #turn = 0;

  constructor(executor: Requester, { members, absent, via }: Survey) {
    this.#executor = executor;
    this.#clusterName = via.config.cluster;
    const options = SSH_TIMEOUT_OPTIONS.flatMap((option) => ['-o', option]);
    this.#hosts = new Map(
      members.map((one) => [
        one.name,
        one.destination === '' ? one : overSsh(one.name, one.destination, one.user, options),
      ]),
    );
    this.#voters = [via, ...members]
      .filter(({ facts }) => runs(facts, 'elector'))
      .map(({ name }) => name);
    this.absent = new Map(absent);
  }

  get stored(): ReadonlyMap<string, Upgrade | undefined> {
    return new Map([...this.facts].map(([name, { upgrade }]) => [name, upgrade]));
  }

  /** Asks all hosts for their PostgreSQL service and stored upgrade, and updates `facts` and `absent`. */
  async refreshFacts(): Promise<void> {
    const answers = await onAll([...this.#hosts.keys()], (name) =>
      this.#executor.request({
        host: this.#host(name),
        command: ['describe-postgresql'],
        limit: ANSWER_MAX,
      }),
    );
    this.facts.clear();
    for (const [name, said] of answers) {
      if (said.succeeded) {
        this.facts.set(name, answerFrom(name, said, UpgradeFacts));
        this.absent.delete(name);
      } else {
        const { message, hints } = failureOn(name, said);
        this.absent.set(name, [message, ...hints].join('; '));
        this.endPulses([name]);
      }
    }
  }

  /** Starts a watcher on each host that could end the pause. Resolves with the hosts that have none, and why. */
  async watch(duty: Omit<Watch, 'cluster'>): Promise<ReadonlyMap<string, string>> {
    const watch = { ...duty, cluster: this.#clusterName };
    const failures = new Map<string, string>();
    const able = [...this.facts].filter(
      ([name, { services }]) => services.length > 0 || this.#voters.includes(name),
    );
    await onAll(
      able.map(([name]) => name),
      async (name) => {
        this.endPulses([name]);
        this.#pulses.set(name, this.#executor.pulse(this.#host(name), pulseFileOf(watch, name)));
        await this.request(name, { step: 'watch', watch }).catch((error) =>
          failures.set(name, messageOf(error)),
        );
      },
    );
    return failures;
  }

  /** Stops the pulse to these hosts, by default to all. Their watchers then take any remaining steps, and end. */
  endPulses(names: readonly string[] = [...this.#pulses.keys()]): void {
    for (const name of names) {
      this.#pulses.get(name)?.();
      this.#pulses.delete(name);
    }
  }

  async request(name: string, request: StepRequest): Promise<UpgradeAnswer> {
    return await answerTo(this.#executor, this.#hostRequest(name, request), UpgradeAnswer);
  }

  /** Has a host store the upgrade's record, and then take the step. */
  take(name: string, step: UpgradeStep, upgrade: Upgrade): Promise<UpgradeAnswer> {
    return this.request(name, this.#stepRequest(name, step, upgrade));
  }

  takeOnAll(names: readonly string[], step: UpgradeStep, upgrade: Upgrade) {
    return onAll(names, (name) => this.take(name, step, upgrade));
  }

  /**
   * Sends the old primary's new files to a standby, which links its data. The old primary's own stage stays as it is.
   */
  async link(name: string, upgrade: Upgrade): Promise<void> {
    const own = this.facts.get(upgrade.primary)?.upgrade ?? upgrade;
    const pack = this.#hostRequest(
      upgrade.primary,
      this.#stepRequest(upgrade.primary, 'pack', own),
    );
    const link = this.#hostRequest(name, this.#stepRequest(name, 'link', upgrade));
    answerFrom(name, await this.#executor.pipe(pack, link), UpgradeAnswer);
  }

  /** Runs koi-admin on a host that votes, and returns its result, also after a refusal. */
  admin(order: Order): Promise<ShellResult> {
    const viewer = this.#adminHost;
    return retryWhileLeaderless(
      this.#executor.clock,
      () => this.#executor.order(viewer, order),
      isRepeatable(order),
    );
  }

  /** Runs koi-admin on a host that votes. Throws if the order is refused. */
  async order(order: Order): Promise<void> {
    const said = await this.admin(order);
    if (!said.succeeded) throw refused(said.errors || said.out, ...(said.hints ?? []));
  }

  /** Returns the cluster's state, or undefined if the asked host does not answer or nobody leads. */
  async cluster(): Promise<Cluster | undefined> {
    const cluster = await this.#executor.cluster(this.#adminHost);
    // The next question goes to another host, in case this one has died.
    if (cluster === undefined) this.#turn += 1;
    return cluster?.leader === '' ? undefined : cluster;
  }

  /** Returns the state of the group that has the service. Throws if nobody leads. */
  async group(service: string): Promise<DatabaseGroup> {
    const cluster = await this.cluster();
    if (cluster === undefined)
      throw refused(
        'nobody leads',
        'wait a few seconds, then run the same command again to continue',
        'if the problem persists, run `koi-setup status` to see which electors are not responding',
      );
    return groupWith(service, cluster);
  }

  /**
   * Asks a host for the cluster's identifier of the database: the first word of the value that the last primary has
   * stored.
   */
  async identity(name: string, service: string): Promise<string> {
    const { out } = await this.#executor.order(this.#host(name), { kind: 'local' });
    const values = out
      .split('\n')
      .filter((line) => line.startsWith('{'))
      .map((line) => fromJsonString(GetLocalResponseSchema, line, { ignoreUnknownFields: true }))
      .flatMap(({ runner, groups }) =>
        [runner, ...groups].flatMap((one) => one?.bulletin?.values ?? []),
      );
    const [identity] = /^\d+/.exec(values.find((one) => one.service === service)?.text ?? '') ?? [];
    if (identity !== undefined) return identity;
    throw refused(
      `koi-runner on ${name} has no record of an earlier primary`,
      'start it if it is not running. ' +
        'If the cluster has never had a primary, use the first-host setting to adopt this data',
    );
  }

  /** The voting host on which koi-admin runs. */
  get #adminHost(): Host {
    const voters = this.#voters.filter((name) => this.facts.has(name));
    const name = voters[this.#turn % voters.length];
    if (name === undefined) throw refused('none of the voting hosts is reachable');
    return this.#host(name);
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name);
    if (host === undefined)
      throw refused(this.absent.get(name) ?? `the cluster has no host named ${name}`);
    return host;
  }

  /** Builds a step's request with the stage that the host is expected to have, and records the new stage in `facts`. */
  #stepRequest(name: string, step: UpgradeStep, upgrade: Upgrade): UpgradeRequest {
    const facts = this.facts.get(name);
    this.facts.set(name, { services: [], ...facts, upgrade });
    return { step, upgrade, expected: numberAndStageOf(facts?.upgrade) };
  }

  /**
   * Builds the `upgrade-step` call for a host. It has no time limit: pg_upgrade may take hours, and so may the wait for
   * its lock. ssh notices a host that dies meanwhile.
   */
  #hostRequest(name: string, body: StepRequest): Request {
    const locks = !UNLOCKED.includes(body.step);
    return { host: this.#host(name), command: ['upgrade-step'], body, locks, limit: 'none' };
  }
}
