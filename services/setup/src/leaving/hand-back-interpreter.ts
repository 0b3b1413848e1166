// Takes the steps of a hand-back on an executor: ssh, or hosts in memory.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { HandBackAnswer, type HandBackRequest } from '@koi/lib/services/hand-back';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Survey } from '../hosts/cluster-survey.ts';
import {
  answerFrom,
  answerTo,
  orderLine,
  type Request,
  type Requester,
  requestLine,
} from '../hosts/host-request.ts';
import {
  type Clock,
  type Interpreter,
  type Outcome,
  outcomeOf,
  retryWhileLeaderless,
  waitOutcome,
} from '../hosts/setup-steps.ts';
import type { Order } from '../own-host/admin-orders.ts';
import type { Departure } from './departure-choice.ts';
import { type HandBackWork, servicesOf } from './hand-back-plan.ts';
import { whyNotDown, whyNotLast, whyOutdated } from './hand-back-waits.ts';

/** A dump of Redis, or a start with a recovery, takes longer than other steps. */
const SERVER_WORK_MAX: Duration = 3_600_000;

function maintenance(isOn: boolean): Order {
  return { kind: 'maintenance', isOn, returnsAtOnce: !isOn };
}

/** Runs the steps of a hand-back on the surveyed hosts. */
export class HandBackInterpreter implements Interpreter<HandBackWork> {
  readonly clock: Clock;
  readonly #executor: Requester;
  readonly #seen: Survey;

  constructor(executor: Requester, seen: Survey) {
    this.clock = executor.clock;
    this.#executor = executor;
    this.#seen = seen;
  }

  /** Sends a host a request that changes nothing, and returns its answer. Throws the host's refusal. */
  async ask(host: string, request: HandBackRequest): Promise<HandBackAnswer> {
    return await answerTo(this.#executor, this.#addressed(host, request), HandBackAnswer);
  }

  commandOf(work: HandBackWork): string | undefined {
    switch (work.kind) {
      case 'request':
        return requestLine(this.#addressed(work.host, work.request));
      case 'maintenance':
        return orderLine(this.#seen.via, maintenance(work.isOn));
      case 'withdraw':
      case 'release':
        return requestLine(
          this.#addressed(work.host, { step: work.kind, services: servicesOf(work) }),
        );
      case 'forget':
        return orderLine(this.#seen.via, { kind: 'forget-service', service: work.service });
    }
  }

  async attempt(work: HandBackWork): Promise<Outcome> {
    if (work.kind === 'request') return await this.#request(work.host, work.request);
    if (work.kind === 'maintenance') return await this.#order(maintenance(work.isOn));
    if (work.kind === 'forget')
      return await this.#order({ kind: 'forget-service', service: work.service });
    const cluster = await this.#executor.cluster(this.#seen.via);
    if (cluster === undefined || cluster.leader === '') return waitOutcome('nobody leads');
    const { kind, host, departures } = work;
    if (kind === 'withdraw') await this.#requireCurrent(departures, cluster);
    const whyNot = kind === 'withdraw' ? whyNotLast : whyNotDown;
    const missing = departures.map((one) => whyNot(host, one, cluster)).find(Boolean);
    if (missing !== undefined) return waitOutcome(missing);
    return await this.#request(host, { step: kind, services: servicesOf(work) });
  }

  /** Turns maintenance off and throws if the plan is outdated. */
  async #requireCurrent(departures: readonly Departure[], cluster: Cluster): Promise<void> {
    const outdated = departures.map((one) => whyOutdated(one, cluster)).find(Boolean);
    if (outdated === undefined) return;
    // The new master may not be promoted yet, and maintenance would keep it from that.
    const { kind } = await this.#order(maintenance(false));
    const hints =
      kind === 'done'
        ? []
        : ['the cluster is still in maintenance: run `koi-admin maintenance off`'];
    throw refused(outdated, ...hints, 'run the same command again to continue');
  }

  async #request(host: string, request: HandBackRequest): Promise<Outcome> {
    const said = await this.#executor.request(this.#addressed(host, request));
    if (!said.succeeded) return { kind: 'failed', said };
    const { missing, notes } = answerFrom(host, said, HandBackAnswer);
    return missing === undefined ? { kind: 'done', notes } : waitOutcome(missing);
  }

  async #order(order: Order): Promise<Outcome> {
    return outcomeOf(
      await retryWhileLeaderless(this.clock, () => this.#executor.order(this.#seen.via, order)),
    );
  }

  /** Builds the call of `hand-back-step` on the host `name`. Throws if the survey has not reached that host. */
  #addressed(name: string, body: HandBackRequest): Request {
    const host = this.#seen.members.find((one) => one.name === name);
    if (host === undefined)
      throw refused(this.#seen.absent.get(name) ?? `${name} is not a host of the cluster`);
    const isLong = body.step === 'note' || body.step === 'release';
    return {
      host,
      command: ['hand-back-step'],
      body,
      locks: true,
      ...(isLong && { limit: SERVER_WORK_MAX }),
    };
  }
}
