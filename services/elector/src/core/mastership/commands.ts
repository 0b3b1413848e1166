// Turns administrators' orders into changes of the charter. Promoting and demoting is left to `Mastership`,
// which follows the charter. Each order gets one answer: when it is committed, when it is refused, or when the
// leadership ends first (C1).
import { unreachable } from '@koi/lib/base/assert';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Instant } from '@koi/lib/base/time';
import { withAuthor } from '../choice/choice-text.ts';
import { placeRestart, type ServiceRestart } from '../choice/service-restart.ts';
import { setsInMaintenance } from '../choice/unproven-standbys.ts';
import type { Charter } from '../facts/charter.ts';
import type { CommandRefusal, Outputs } from '../facts/effect.ts';
import type { Command, Input } from '../facts/input.ts';
import { judgeExclusion } from './exclusion-orders.ts';
import type { LeaderState } from './leader-state.ts';
import type { Mastership } from './mastership.ts';
import { judgeCommand, judgeLoss, judgeRestart, type OrderVerdict } from './order-verdicts.ts';
import { StepDownInquiry } from './step-down-inquiry.ts';

/** The number of orders that may wait for a leader's first commit or a master's status. Further ones are refused. */
export const ORDERS_MAX = 64;

type Order = Omit<Extract<Input, { kind: 'command' }>, 'kind'>;

/**
 * Without a group, these orders are for a host with all its groups. `confirm-down` is not one of them: an administrator
 * who has checked one group's services has not checked the others.
 */
const OF_HOSTS: ReadonlySet<Command['kind']> = new Set(['start', 'stop', 'recover', 'forget']);

function judge(
  command: Exclude<Command, ServiceRestart>,
  group: string | undefined,
  mastership: Mastership,
  leaderState: LeaderState,
  now: Instant,
): OrderVerdict {
  if (command.kind === 'accept-loss') return judgeLoss(mastership.lossInput(now));
  if (command.kind === 'restart' || command.kind === 'cancel-restart')
    return judgeRestart(command, group, leaderState.restart, now);
  if (command.kind === 'exclude' || command.kind === 'admit')
    return judgeExclusion(
      command,
      leaderState.all.map(({ selection }) => selection.ruleInput(now)),
    );
  return judgeCommand(command, mastership.selection.ruleInput(now));
}

/** D15: proposes to mark the standbys of all groups as unproven. Call this just before maintenance is proposed. */
function markStandbysUnproven({ all }: LeaderState, now: Instant): void {
  for (const { selection, timeline } of all) {
    const input = selection.ruleInput(now);
    const inSync = setsInMaintenance(input);
    if (!deepEqual(inSync, input.charter.inSync)) timeline.propose({ inSync }, undefined, now);
  }
}

/** Carries out administrators' orders, and tracks each until it is answered. */
export class PendingOrders {
  readonly #outputs: Outputs;
  /** Orders that wait for the leader's first commit or for the inquiry, oldest first. */
  readonly #waiting: Order[] = [];
  /** The question that was asked for the oldest order. */
  #inquiry: StepDownInquiry | undefined;
  /** The IDs of orders that wait for their own commit. */
  readonly #uncommitted = new Set<number>();

  constructor(outputs: Outputs) {
    this.#outputs = outputs;
  }

  /** Carries out an order, queues it, or refuses it. */
  take(order: Order, leaderState: LeaderState | undefined, now: Instant): void {
    if (leaderState === undefined) {
      this.#refuse(order.id, 'NO_LEADER', 'this elector is not the leader');
    } else if (this.#waiting.length < ORDERS_MAX) {
      this.#waiting.push(order);
      this.advance(leaderState, now);
    } else {
      const delay = leaderState.ready
        ? "is waiting for the master's status"
        : 'is still taking over';
      this.#refuse(order.id, 'NO_LEADER', `the leader ${delay}, and too many commands are waiting`);
    }
  }

  /** Carries out the queued orders in the order of their arrival, until one has to wait. */
  advance(leaderState: LeaderState, now: Instant): void {
    while (leaderState.ready && !this.#inquiry?.isOpen(now)) {
      const order = this.#waiting.shift();
      if (order === undefined) return;
      const hasAsked = this.#inquiry !== undefined;
      this.#inquiry = undefined;
      this.#carryOut(order, hasAsked, leaderState, now);
    }
  }

  deadlines(): readonly Instant[] {
    return this.#inquiry === undefined ? [] : [this.#inquiry.deadline];
  }

  /** Refuses all open orders at the end of the leadership. Those that were already proposed may still take effect. */
  close(reason: string): void {
    const lost =
      'the leader lost its leadership before the command was committed: ' +
      `${reason}. The command may still take effect, but at most once`;
    for (const id of this.#uncommitted) this.#refuse(id, 'OUTCOME_UNKNOWN', lost);
    this.#uncommitted.clear();
    this.#inquiry = undefined;
    for (const { id } of this.#waiting.splice(0)) {
      this.#refuse(id, 'NO_LEADER', `the leader lost its leadership: ${reason}`);
    }
  }

  /** Answers or proposes an order, or puts it back to wait for an inquiry. `hasAsked`: it has waited for one. */
  #carryOut(order: Order, hasAsked: boolean, leaderState: LeaderState, now: Instant): void {
    const { id, command, group } = order;
    const named = group === undefined ? leaderState.main : leaderState.of(group);
    if (named === undefined) {
      const known =
        leaderState.all.flatMap((one) => one.group ?? []).join(', ') || 'there are none';
      this.#refuse(id, 'GROUP_UNKNOWN', `there is no group named ${group}; known groups: ${known}`);
      return;
    }
    if (leaderState.replication.full) {
      this.#refuse(id, 'NO_QUORUM', 'too many commands are waiting for a majority of the electors');
      return;
    }
    if (command.kind === 'restart-service') {
      this.#restartService(order, command, leaderState, now);
      return;
    }
    const isForAll =
      group === undefined && (command.kind === 'forget-service' || OF_HOSTS.has(command.kind));
    const judged = (isForAll ? leaderState.all : [named]).map((mastership) => {
      return { mastership, verdict: judge(command, group, mastership, leaderState, now) };
    });
    const toAsk = judged.flatMap(({ mastership, verdict }) =>
      'needsStatus' in verdict && verdict.needsStatus ? mastership : [],
    );
    if (toAsk.length > 0 && !hasAsked) {
      this.#inquiry = new StepDownInquiry(toAsk, now);
      this.#waiting.unshift(order);
      return;
    }
    const accepted = judged.filter(({ verdict }) => verdict.kind !== 'refused');
    // A host need not be in every group. For any other reason, one group refuses the order for all.
    const refusals = judged.flatMap(({ verdict }) => (verdict.kind === 'refused' ? verdict : []));
    const refusal =
      refusals.find(({ reason }) => reason !== 'RUNNER_UNKNOWN') ??
      (accepted.length === 0 ? refusals[0] : undefined);
    if (refusal !== undefined) {
      this.#refuse(id, refusal.reason, refusal.text);
      return;
    }
    const held = accepted.every(({ verdict }) => verdict.kind === 'holds');
    const [choice] = accepted.flatMap(
      ({ verdict }) => ('choice' in verdict && verdict.choice) || [],
    );
    const answer = (charter: Charter) => {
      this.#uncommitted.delete(id);
      this.#outputs.add({
        kind: 'answer',
        id,
        revision: charter.revision,
        held,
        ...(choice && { choice }),
      });
    };
    if (held && leaderState.replication.draft === leaderState.replication.committed) {
      answer(leaderState.replication.draft);
      return;
    }
    this.#uncommitted.add(id);
    if (command.kind === 'maintenance' && command.on && !held)
      markStandbysUnproven(leaderState, now);
    // Versions are committed in order, so the last commit includes all others.
    accepted.forEach(({ mastership, verdict }, index) => {
      const onCommit = index === accepted.length - 1 ? answer : () => {};
      this.#propose({ mastership, leaderState }, verdict, order, now, onCommit);
    });
  }

  /**
   * F7: orders the restart of one service. Only the event is committed. The runner gets the order after the commit, so
   * no restart lacks its author.
   */
  #restartService(
    { id, orderedBy }: Order,
    command: ServiceRestart,
    leaderState: LeaderState,
    now: Instant,
  ): void {
    const placement = placeRestart(command, leaderState.restart.scopeOf(undefined, now));
    if (placement.kind === 'refused') {
      this.#refuse(id, placement.reason, placement.text);
      return;
    }
    const { group, host } = placement;
    const mastership = leaderState.of(group) ?? leaderState.main;
    const text = withAuthor(
      `an administrator requested a restart of ${command.service} on ${host.name}`,
      orderedBy,
    );
    const note = { subject: host.name, rule: 'restart-service', text } as const;
    this.#uncommitted.add(id);
    mastership.timeline.propose({}, note, now, ({ revision }, then) => {
      const number = mastership.restartService(host, command.service, then);
      const choice = { runner: host.name, text, restart: { group, number } };
      this.#uncommitted.delete(id);
      this.#outputs.log('info', text);
      this.#outputs.add({ kind: 'answer', id, revision, held: false, choice });
    });
  }

  #propose(
    {
      mastership,
      leaderState,
    }: { readonly mastership: Mastership; readonly leaderState: LeaderState },
    verdict: OrderVerdict,
    { orderedBy }: Order,
    now: Instant,
    onCommit: (charter: Charter) => void,
  ): void {
    switch (verdict.kind) {
      case 'refused':
        return;
      case 'holds':
        // The earlier change that made this true may not be committed yet. One more version commits it too.
        mastership.timeline.propose({}, undefined, now, onCommit);
        return;
      case 'confirm-down':
        mastership.selection.confirmDown(verdict.runner, orderedBy, now, onCommit);
        return;
      case 'cancel-restart': {
        const text = withAuthor('an administrator cancelled the rolling restart', orderedBy);
        const restart = leaderState.restart.end(verdict.restart, text, now);
        mastership.timeline.propose(
          { restart },
          { subject: '', rule: 'restart', text },
          now,
          onCommit,
        );
        return;
      }
      case 'change': {
        const { change, subject, rule } = verdict;
        const text = withAuthor(verdict.text, orderedBy);
        mastership.timeline.propose(change, { subject, rule, text }, now, (charter) => {
          this.#outputs.log('info', text);
          onCommit(charter);
        });
        return;
      }
      default:
        unreachable(verdict);
    }
  }

  #refuse(id: number, reason: CommandRefusal, text: string): void {
    this.#outputs.add({ kind: 'refuse', id, reason, text });
  }
}
