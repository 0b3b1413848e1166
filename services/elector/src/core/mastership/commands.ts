// Turns administrators' orders into changes of the charter. Promoting and demoting is left to `Mastership`,
// which follows the charter. Each order gets one answer: when it is committed, when it is refused, or when the
// leadership ends first (C1).
import { unreachable } from '@koi/lib/base/assert';
import { describeDuration, type Instant } from '@koi/lib/base/time';
import { describeUnknown, signed } from '../choice/choice-text.ts';
import { rejectionOf } from '../choice/eligibility.ts';
import { holdOf } from '../choice/preferences.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { setsAfterLoss } from '../choice/sealed-data.ts';
import { type Charter, countOf } from '../facts/charter.ts';
import type { CommandRefusal, Outputs } from '../facts/effect.ts';
import type { Command, Input } from '../facts/input.ts';
import { CHOICE_RULES, type OrderRule } from '../facts/rule-names.ts';
import type { EventNote } from '../timeline/timeline-writer.ts';
import { mayHold } from './assignments.ts';
import type { LeaderState } from './leader-state.ts';
import type { Mastership } from './mastership.ts';

/** The number of orders that may wait for a new leader's first commit. Further ones are refused. */
export const ORDERS_MAX = 64;

type Order = Omit<Extract<Input, { kind: 'command' }>, 'kind'>;

/**
 * Without a group, these orders are for a host with all its groups. `confirm-down` is not one of them: an administrator
 * who has checked one group's services has not checked the others.
 */
const OF_HOSTS: ReadonlySet<Command['kind']> = new Set(['start', 'stop', 'recover']);

export class PendingOrders {
  readonly #outputs: Outputs;
  /** Orders that wait for the leader's first commit. */
  readonly #waiting: Order[] = [];
  /** The IDs of orders that wait for their own commit. */
  readonly #uncommitted = new Set<number>();

  constructor(outputs: Outputs) {
    this.#outputs = outputs;
  }

  take(order: Order, leaderState: LeaderState | undefined, now: Instant): void {
    if (leaderState === undefined) {
      this.#refuse(order.id, 'NO_LEADER', 'this elector does not lead');
    } else if (leaderState.ready) {
      this.#carryOut(order, leaderState, now);
    } else if (this.#waiting.length < ORDERS_MAX) {
      this.#waiting.push(order);
    } else {
      this.#refuse(order.id, 'NO_LEADER', 'the leader is taking over and too many orders wait');
    }
  }

  /** The leader's first commit is done. */
  open(leaderState: LeaderState, now: Instant): void {
    for (const order of this.#waiting.splice(0)) this.#carryOut(order, leaderState, now);
  }

  /** The leadership is over. */
  close(reason: string): void {
    const lost = `the leader lost its office before the order was committed: ${reason}; it may still take effect, once`;
    for (const id of this.#uncommitted) this.#refuse(id, 'OUTCOME_UNKNOWN', lost);
    this.#uncommitted.clear();
    for (const { id } of this.#waiting.splice(0)) {
      this.#refuse(id, 'NO_LEADER', `the leader lost its office: ${reason}`);
    }
  }

  #carryOut(order: Order, leaderState: LeaderState, now: Instant): void {
    const { id, command, group } = order;
    const named = group === undefined ? leaderState.main : leaderState.of(group);
    if (named === undefined) {
      const known =
        leaderState.all.flatMap((one) => one.group ?? []).join(', ') || 'there are none';
      this.#refuse(id, 'GROUP_UNKNOWN', `there is no group named ${group}; known groups: ${known}`);
      return;
    }
    if (leaderState.replication.full) {
      this.#refuse(id, 'NO_QUORUM', 'too many orders wait for a majority of the electors');
      return;
    }
    const isForAll = group === undefined && OF_HOSTS.has(command.kind);
    const judged = (isForAll ? leaderState.all : [named]).map((mastership) => {
      return { mastership, verdict: judgeCommand(command, mastership.selection.ruleInput(now)) };
    });
    const accepted = judged.filter(({ verdict }) => verdict.kind !== 'refused');
    const [refusal] = judged.flatMap(({ verdict }) => (verdict.kind === 'refused' ? verdict : []));
    // A host need not be in every group, so one group that accepts the order is enough.
    if (accepted.length === 0 && refusal !== undefined) {
      this.#refuse(id, refusal.reason, refusal.text);
      return;
    }
    const held = accepted.every(({ verdict }) => verdict.kind === 'holds');
    const answer = (charter: Charter) => {
      this.#uncommitted.delete(id);
      this.#outputs.add({ kind: 'answer', id, revision: charter.revision, held });
    };
    if (held && leaderState.replication.draft === leaderState.replication.committed) {
      answer(leaderState.replication.draft);
      return;
    }
    this.#uncommitted.add(id);
    // Versions are committed in order, so the last commit includes all others.
    accepted.forEach(({ mastership, verdict }, index) => {
      const onCommit = index === accepted.length - 1 ? answer : () => {};
      this.#propose(mastership, verdict, order, now, onCommit);
    });
  }

  #propose(
    mastership: Mastership,
    verdict: Verdict,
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
      case 'change': {
        const { change, subject, rule } = verdict;
        const text = signed(verdict.text, orderedBy);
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

type Verdict =
  | ({ readonly kind: 'change'; readonly change: Partial<Charter> } & EventNote)
  /** The result of the order is in place already. */
  | { readonly kind: 'holds' }
  | { readonly kind: 'confirm-down'; readonly runner: string }
  | { readonly kind: 'refused'; readonly reason: CommandRefusal; readonly text: string };

const HOLDS: Verdict = { kind: 'holds' };

/** Checks an order against the newest charter, committed or not. */
function judgeCommand(command: Command, input: RuleInput): Verdict {
  const { charter } = input;
  const { runners } = charter;
  if ('runner' in command && command.runner !== undefined && !runners.includes(command.runner)) {
    return refused('RUNNER_UNKNOWN', describeUnknown(command.runner, runners));
  }
  switch (command.kind) {
    case 'promote':
      return weighPromote(command, input);
    case 'demote':
      return weighDemote(charter);
    case 'elect': {
      if (!charter.manual) return HOLDS;
      const text = 'an administrator ended manual mode: a master is elected again';
      return change({ manual: false }, '', 'elect', text);
    }
    case 'maintenance':
      return weighMaintenance(command.on, charter);
    case 'start':
    case 'stop':
      return weighStop(command.runner, command.kind === 'stop', charter);
    case 'recover': {
      const recovery = counted(charter.recovery, command.runner, charter);
      const text = `an administrator recovered ${command.runner ?? 'all runners'}: failures are forgotten`;
      return change({ recovery }, command.runner ?? '', 'recover', text);
    }
    case 'confirm-down':
      return weighConfirmDown(command.runner, input);
    case 'reconfigure': {
      const reconfigure = counted(charter.reconfigure, command.runner, charter);
      const text = `an administrator told ${command.runner ?? 'all runners'} to read the configuration again`;
      return change({ reconfigure }, command.runner ?? '', 'reconfigure', text);
    }
    default:
      return unreachable(command);
  }
}

function change(part: Partial<Charter>, subject: string, rule: OrderRule, text: string): Verdict {
  return { kind: 'change', change: part, subject, rule, text };
}

function refused(reason: CommandRefusal, text: string): Verdict {
  return { kind: 'refused', reason, text };
}

function inMaintenance(what: string): Verdict {
  return refused(
    'MAINTENANCE',
    `the cluster is in maintenance: ${what} has to wait until it is off`,
  );
}

function weighPromote(
  { runner, force, acceptLoss }: Extract<Command, { kind: 'promote' }>,
  input: RuleInput,
): Verdict {
  const { charter, roster } = input;
  if (charter.maintenance) return inMaintenance(`promoting ${runner}`);
  if (charter.master === runner) {
    if (charter.target === undefined && !charter.manual) return HOLDS;
    const text = `an administrator wants ${runner} to stay master`;
    return change({ target: undefined, manual: false }, runner, 'promote', text);
  }
  if (charter.target === runner && !charter.manual && acceptLoss !== true) return HOLDS;
  // D7: commits can be lost only if no master that has them is left.
  const isLossy = acceptLoss === true && charter.master === undefined;
  const inSync = isLossy ? setsAfterLoss(runner, input) : charter.inSync;
  const afterLoss = { ...input, charter: { ...charter, inSync } };
  const against = rejectionOf(runner, afterLoss);
  if (against !== undefined) {
    return refused('RUNNER_NOT_ELECTABLE', `${runner} cannot be master: ${against.reason}`);
  }
  // `force` overrides this objection only: a runner that failed recently might fail again, but nothing worse.
  const { promotionHold } = input.options;
  const ago = holdOf(roster.get(runner)?.report, promotionHold);
  if (ago !== undefined && force !== true) {
    const held = `failed ${describeDuration(ago)} ago and is held back for ${describeDuration(promotionHold)}`;
    return refused('RUNNER_HELD', `${runner} ${held}: --force promotes it anyway`);
  }
  const loss = isLossy ? ', without the data that it does not have' : '';
  const text = `an administrator wants ${runner} as master${loss}`;
  return change({ target: runner, manual: false, inSync }, runner, 'promote', text);
}

/** This only says that nobody shall be master. The charter keeps the current one until it is released. */
function weighDemote(charter: Charter): Verdict {
  if (charter.maintenance) return inMaintenance('demoting the master');
  if (charter.manual) return HOLDS;
  const text =
    'an administrator demoted the master: nobody is elected until an administrator orders it';
  return change({ manual: true, target: undefined }, charter.master ?? '', 'demote', text);
}

function weighMaintenance(on: boolean, charter: Charter): Verdict {
  if (charter.maintenance === on) return HOLDS;
  const text = on
    ? 'maintenance is on: no script runs, nobody is elected, demoted or counted out'
    : 'maintenance is over';
  const maintenanceChange = charter.maintenanceChange + 1;
  return change({ maintenance: on, maintenanceChange }, '', 'maintenance', text);
}

function weighStop(runner: string, stops: boolean, charter: Charter): Verdict {
  if (charter.stopped.includes(runner) === stops) return HOLDS;
  const others = charter.stopped.filter((name) => name !== runner);
  const stopped = stops ? [...others, runner].sort() : others;
  const text = `an administrator ${stops ? 'stopped' : 'started'} ${runner}`;
  return change({ stopped }, runner, stops ? 'stop' : 'start', text);
}

/** Raises the counter of one runner, or of all. */
function counted(counters: Charter['recovery'], runner: string | undefined, charter: Charter) {
  const names = runner === undefined ? charter.runners : [runner];
  const more = names.map((name) => [name, countOf(counters, name) + 1] as const);
  return { ...counters, ...Object.fromEntries(more) };
}

/** Whether the newest decision about this runner's role is that an administrator confirmed it to be down. */
function confirmedDown(runner: string, { decisions }: Charter): boolean {
  const last = decisions.findLast(
    ({ kind, subject, rule }) =>
      kind === 'decision' &&
      subject === runner &&
      (rule === 'confirmed-down' || CHOICE_RULES.has(rule)),
  );
  return last?.rule === 'confirmed-down';
}

function weighConfirmDown(runner: string, { charter, roster, now }: RuleInput): Verdict {
  if (charter.maintenance) return inMaintenance(`confirming that ${runner} is down`);
  if (charter.master !== runner) {
    if (confirmedDown(runner, charter)) return HOLDS;
    const master = charter.master ?? 'nobody';
    return refused(
      'RUNNER_NOT_ELECTABLE',
      `${runner} is not master (${master} is): there is nothing to confirm`,
    );
  }
  const entry = roster.get(runner);
  // A restarted runner that knows of no lease cannot give it back, so it may be confirmed down although it is heard.
  if (roster.heard(entry, now) && mayHold(entry, charter)) {
    return refused(
      'RUNNER_NOT_ELECTABLE',
      `${runner} is heard, so it is not down: use "koi-admin promote" or "demote"`,
    );
  }
  return { kind: 'confirm-down', runner };
}
