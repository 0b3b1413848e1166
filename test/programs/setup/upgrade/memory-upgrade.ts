// The executor for the hosts in memory of a major upgrade. Their steps run at the same time, and outlive their ssh.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import type { StepRequest, UpgradeFacts } from '@koi/lib/services/major-upgrade';
import { EXIT } from '@koi/lib/terminal/command-failure';
import type { Facts } from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Request, Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import type { Clock } from '../../../../services/setup/src/hosts/setup-steps.ts';
import {
  type Host,
  overSsh,
  type ShellResult,
} from '../../../../services/setup/src/hosts/shell-host.ts';
import { type Order, orderWords } from '../../../../services/setup/src/own-host/admin-orders.ts';
import { failed, memberFacts, printed } from '../memory/executor-basics.ts';
import type { Moments } from '../memory/interruptions.ts';
import { reportOf, SERVICE } from './cluster-report.ts';
import type { DatabaseCluster } from './database-cluster.ts';
import type { DatabaseHost } from './database-host.ts';
import { type Changes, StepError, takeStep } from './host-steps.ts';

/** The command looks less often than on real hosts, so that its waits need few looks. */
const OVERSLEEP = 10;

const NO_CONNECTION = failed();

export class MemoryUpgrade implements Requester {
  readonly clock: Clock;
  readonly #moments: Moments;
  readonly #cluster: DatabaseCluster;
  /** The host on which the command is typed. */
  readonly #own: DatabaseHost;

  constructor(cluster: DatabaseCluster, moments: Moments, own: DatabaseHost) {
    this.clock = { now: () => moments.now(), sleep: (time) => moments.sleep(OVERSLEEP * time) };
    this.#moments = moments;
    this.#cluster = cluster;
    this.#own = own;
  }

  async hostAt(name: string, _address: string, user: string): Promise<Host> {
    return overSsh(name, name, user);
  }

  async sshUser(): Promise<string> {
    return 'root';
  }

  async facts(host: Host): Promise<Facts | string> {
    const found = this.#reach(host);
    if (found === undefined) return `cannot log in to ${host.name}`;
    const names = this.#cluster.hosts.map(({ name }) => name);
    return memberFacts(found.name, names, found.hasDatabase ? '{}' : '');
  }

  /** A look is a moment too: the cluster may change between it and the next act. */
  async cluster(host: Host): Promise<Cluster | undefined> {
    return this.#moments.effect('a look at the cluster', () =>
      this.#reach(host) ? reportOf(this.#cluster) : undefined,
    );
  }

  async #describe(host: Host): Promise<ShellResult> {
    const found = this.#reach(host);
    if (found === undefined) return NO_CONNECTION;
    const services = found.hasDatabase ? [{ service: SERVICE, pauseLimit: 60_000 }] : [];
    return printed({ services, upgrade: found.stored } satisfies UpgradeFacts);
  }

  async #local(host: Host): Promise<ShellResult> {
    const values = [{ service: SERVICE, text: '7001 1 1' }];
    return this.#reach(host) ? printed({ runner: { bulletin: { values } } }) : NO_CONNECTION;
  }

  request(request: Request): Promise<ShellResult> {
    if (request.command[0] === 'describe-postgresql') return this.#describe(request.host);
    return this.#request(request, () => false);
  }

  async pipe(from: Request, to: Request): Promise<ShellResult> {
    const sent = await this.request(from);
    const received = await this.#request(to, () => sent.succeeded && !this.#moments.isKilled);
    return received.succeeded ? sent : received;
  }

  async order(host: Host, order: Order): Promise<ShellResult> {
    if (order.kind === 'local') return await this.#local(host);
    const cluster = this.#cluster;
    return await this.#run(host, orderWords(order).slice(1).join(' '), function* () {
      if (!cluster.isLed) return failed('nobody leads', EXIT.UNREACHABLE);
      const refusal = cluster.obey(order);
      if (refusal !== undefined) return failed(refusal, EXIT.REFUSED);
      if (order.kind === 'demote' && !order.returnsAtOnce)
        yield 'has waited until nobody is master';
      return printed({});
    });
  }

  pulse(host: Host): () => void {
    const found = host.destination === '' ? this.#own : this.#cluster.host(host.name);
    found.hasPulse = () => !this.#moments.isKilled && (found.acceptsSsh || found === this.#own);
    return () => {
      found.hasPulse = () => false;
    };
  }

  /** Nobody closes a terminal here. */
  outlastTerminal(): void {}

  #request({ host, body }: Request, hasPatch: () => boolean): Promise<ShellResult> {
    const request = body as StepRequest;
    const surroundings = { now: () => this.#moments.now(), hasPatch };
    const stage = 'upgrade' in request ? ` (${request.upgrade.stage})` : '';
    return this.#run(host, `${request.step}${stage}`, function* (found) {
      try {
        found.isBusy = true;
        return printed(yield* takeStep(found, request, surroundings));
      } catch (error) {
        if (!(error instanceof StepError)) throw error;
        return failed(error.message, EXIT.REFUSED);
      } finally {
        found.isBusy = false;
      }
    });
  }

  #reach({ name, destination }: Host): DatabaseHost | undefined {
    this.#moments.requireAlive();
    const host = destination === '' ? this.#own : this.#cluster.host(name);
    return host.isOn && (host.acceptsSsh || host === this.#own) ? host : undefined;
  }

  /**
   * Runs a program on a host, one change at a time. A power cut ends it. If its connection breaks or the command is
   * killed, it continues without anybody to read its answer, except on the command's own host.
   */
  async #run(
    host: Host,
    title: string,
    program: (found: DatabaseHost) => Changes<ShellResult>,
  ): Promise<ShellResult> {
    const found = host.destination === '' ? this.#own : this.#cluster.host(host.name);
    const changes = program(found);
    let began: Pick<DatabaseHost, 'boots' | 'brokenConnections'> | undefined;
    const advance = (): IteratorResult<string | Duration, ShellResult> => {
      if (this.#reach(host))
        began ??= { boots: found.boots, brokenConnections: found.brokenConnections };
      return began?.boots === found.boots ? changes.next() : { done: true, value: NO_CONNECTION };
    };
    let next: ReturnType<typeof advance> = { value: 'begins' };
    try {
      while (!next.done) {
        const { value }: IteratorYieldResult<string | Duration> = next;
        if (typeof value === 'number') await this.#moments.sleep(value);
        const change: string = typeof value === 'number' ? 'looks again' : value;
        next = this.#moments.effect(`${found.name}: ${title} ${change}`, advance);
        // The programs on other hosts run at the same time.
        await undefined;
      }
    } catch (error) {
      if (this.#moments.isKilled && found !== this.#own && began?.boots === found.boots)
        for (const _ of changes) this.#moments.onChange();
      found.isBusy = false;
      throw error;
    }
    const said = next.value;
    if (found === this.#own) return said;
    return this.#moments.effect(`${found.name}: ${title} answers`, () =>
      began?.boots === found.boots && began.brokenConnections === found.brokenConnections
        ? said
        : NO_CONNECTION,
    );
  }
}
