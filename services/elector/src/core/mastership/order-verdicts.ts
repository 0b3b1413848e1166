// Judges an administrator's order: it is refused, is in force already, or changes the charter.

import { unreachable } from '@koi/lib/base/assert';
import { describeDuration, type Instant } from '@koi/lib/base/time';
import { servesAsMaster } from '@koi/lib/protocol/report';
import { chooseSurvivor, type LossInput } from '../choice/best-survivor.ts';
import { describeUnknownRunner } from '../choice/choice-text.ts';
import { rejectionOf } from '../choice/eligibility.ts';
import { checksAgainst } from '../choice/failed-checks.ts';
import { forgottenMembers, objectionToForgetting } from '../choice/forgotten-service.ts';
import { describeHeldDecline } from '../choice/held-decline.ts';
import { recentFailureAge } from '../choice/preferences.ts';
import { isCatchingUp, isOnlyMember } from '../choice/read-replicas.ts';
import { heardReport, objectionToRestart, restartOrder } from '../choice/restart-rules.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { setsAfterLoss } from '../choice/sealed-data.ts';
import { serviceNames } from '../choice/service-restart.ts';
import { lossOfStepDown, mayAskMaster, mayHaveUnseenData } from '../choice/step-down-loss.ts';
import { objectionTo } from '../choice/successor-objection.ts';
import { hostToReturnTo } from '../choice/switchover-trial.ts';
import {
  type Charter,
  commandFor,
  countOf,
  type Restart,
  storedServices,
} from '../facts/charter.ts';
import type { CommandRefusal, OrderChoice } from '../facts/effect.ts';
import type { Command } from '../facts/input.ts';
import { CHOICE_RULES, type OrderRule } from '../facts/rule-names.ts';
import type { EventNote } from '../timeline/timeline-writer.ts';
import { mayHold } from './assignments.ts';
import type { RollingRestart } from './rolling-restart.ts';

type RestartCommand = Extract<Command, { kind: 'restart' | 'cancel-restart' }>;

/** What the leader does with an administrator's order. */
export type OrderVerdict =
  | ({
      readonly kind: 'change';
      readonly change: Partial<Charter>;
      readonly choice?: OrderChoice;
    } & EventNote &
      Provisional)
  /** The result of the order is in place already. */
  | { readonly kind: 'holds'; readonly choice?: OrderChoice }
  | { readonly kind: 'confirm-down'; readonly runner: string }
  | { readonly kind: 'cancel-restart'; readonly restart: Restart }
  | ({
      readonly kind: 'refused';
      readonly reason: CommandRefusal;
      readonly text: string;
    } & Provisional);

interface Provisional {
  /** M15: whether the order has to be judged again after a new status of the master. */
  readonly needsStatus?: boolean;
}

const HOLDS: OrderVerdict = { kind: 'holds' };

/**
 * Checks an administrator's order against the newest charter, committed or not. Returns the change to make, a refusal,
 * or `holds` if the order is in force already. Changes nothing itself.
 */
export function judgeCommand(
  command: Exclude<
    Command,
    RestartCommand | { kind: 'accept-loss' | 'restart-service' | 'exclude' | 'admit' }
  >,
  input: RuleInput,
): OrderVerdict {
  const { charter } = input;
  const { runners } = charter;
  if (command.kind === 'forget') return judgeForget(command.runner, input);
  if ('runner' in command && command.runner !== undefined && !runners.includes(command.runner)) {
    return refused('RUNNER_UNKNOWN', describeUnknownRunner(command.runner, runners));
  }
  switch (command.kind) {
    case 'promote':
      return judgePromote(command, input);
    case 'demote':
      return judgeDemote(input);
    case 'elect': {
      if (!charter.manual) return HOLDS;
      const text = 'an administrator ended manual mode: koi will elect a master again';
      return change({ manual: false }, '', 'elect', text);
    }
    case 'maintenance':
      return judgeMaintenance(command.on, charter);
    case 'start':
      return judgeStart(command.runner, charter);
    case 'stop':
      return judgeStop(command.runner, command.force === true, input);
    case 'recover': {
      const recovery = incrementCounters(charter.recovery, command.runner, charter);
      const text = `an administrator recovered ${command.runner ?? 'all runners'}: failures are cleared`;
      return change({ recovery }, command.runner ?? '', 'recover', text);
    }
    case 'forget-service':
      return judgeForgetService(command.service, input);
    case 'confirm-down':
      return judgeConfirmDown(command.runner, input);
    case 'reconfigure': {
      const reconfigure = incrementCounters(charter.reconfigure, command.runner, charter);
      const text = `an administrator told ${command.runner ?? 'all runners'} to reload the configuration`;
      return change({ reconfigure }, command.runner ?? '', 'reconfigure', text);
    }
    default:
      return unreachable(command);
  }
}

function change(
  part: Partial<Charter>,
  subject: string,
  rule: OrderRule,
  text: string,
  needsStatus = false,
): OrderVerdict {
  return { kind: 'change', change: part, subject, rule, text, needsStatus };
}

function refused(reason: CommandRefusal, text: string): OrderVerdict {
  return { kind: 'refused', reason, text };
}

/** M15: refuses an order that would destroy data, unless a new status shows that the data are gone. */
function refusedForLoss(text: string, input: RuleInput): OrderVerdict {
  const needsStatus = mayAskMaster(input.charter.master, input);
  return { kind: 'refused', reason: 'RUNNER_IN_USE', text, needsStatus };
}

function inMaintenance(what: string): OrderVerdict {
  return refused(
    'MAINTENANCE',
    `the cluster is in maintenance: ${what} is not possible until maintenance is turned off`,
  );
}

function judgePromote(
  { runner, force, acceptLoss }: Extract<Command, { kind: 'promote' }>,
  input: RuleInput,
): OrderVerdict {
  const { charter, roster } = input;
  if (charter.maintenance) return inMaintenance(`promoting ${runner}`);
  const obstacle = acceptLoss === true ? obstacleToLoss(runner, input) : undefined;
  if (obstacle !== undefined) return refused('RUNNER_NOT_ELECTABLE', obstacle);
  if (charter.master === runner) {
    const endsTrial = force === true && charter.returnTo !== undefined;
    if (charter.target === undefined && !charter.manual && !endsTrial) return HOLDS;
    const text = `an administrator requested that ${runner} stay master`;
    return change(
      { target: undefined, returnTo: undefined, manual: false },
      runner,
      'promote',
      text,
    );
  }
  const forced = force === true;
  const isWanted = charter.target === runner && (charter.forced || !forced);
  if (isWanted && !charter.manual && acceptLoss !== true) return HOLDS;
  // D7: commits can be lost only if no master that has them is left.
  const isLossy = acceptLoss === true && charter.master === undefined;
  const inSync = isLossy ? setsAfterLoss(runner, input) : charter.inSync;
  const afterLoss = { ...input, charter: { ...charter, inSync } };
  const against = rejectionOf(runner, afterLoss);
  const isOnItsWay = against?.rule === 'not-standby' && isCatchingUp(runner, afterLoss);
  if (against !== undefined && !isOnItsWay) {
    const remedy = against.rule === 'read-replica' ? remedyForReplica(runner, charter) : '';
    return refused(
      'RUNNER_NOT_ELECTABLE',
      `${runner} cannot be master: ${against.reason}${remedy}`,
    );
  }
  // An administrator must be able to get clients away from a master that does not serve them.
  const isFailing = checksAgainst('serving', heardReport(charter.master, input)).length > 0;
  const isRescue = forced && isFailing;
  const destroyed = isRescue ? undefined : lossOfStepDown(charter.master, input);
  if (destroyed !== undefined) {
    const rescue = '. Since the master is not serving its clients, --force also accepts that loss';
    return refusedForLoss(`${destroyed}${isFailing ? rescue : ''}`, input);
  }
  // Otherwise `force` overrides only the next two objections: at worst, the runner fails again or serves badly.
  const { promotionHold } = input.options;
  const ago = recentFailureAge(roster.get(runner)?.report, promotionHold);
  if (ago !== undefined && !forced) {
    const held = `failed ${describeDuration(ago)} ago and is held back for ${describeDuration(promotionHold)}`;
    return refused('RUNNER_HELD', `${runner} ${held}: add --force to promote it anyway`);
  }
  // M15: without a master that serves clients, any host is better than none.
  const isServed = heardReport(charter.master, input)?.state === 'master';
  const objection = isServed && !forced ? objectionTo(runner, input) : undefined;
  if (objection !== undefined) {
    const { flaw, text } = objection;
    return refused('RUNNER_HELD', `${runner} ${flaw}: ${text}. Add --force to promote it anyway`);
  }
  const loss = isLossy ? ', accepting the loss of any data that it does not have' : '';
  const text = `an administrator requested ${runner} as master${loss}`;
  const returnTo = forced ? undefined : hostToReturnTo(input);
  const wish = { target: runner, forced, returnTo, manual: false, inSync };
  // The master can decline any other switchover.
  const needsStatus = forced && !isRescue && mayAskMaster(charter.master, input);
  return change(wish, runner, 'promote', text, needsStatus);
}

/**
 * Returns why no loss can be accepted now, or undefined if nothing prevents it. D7 needs a vacant role. A host that
 * keeps declining has the role for moments, and the order would then do nothing.
 */
function obstacleToLoss(runner: string, input: RuleInput): string | undefined {
  const { charter } = input;
  const report = heardReport(charter.master, input);
  if (report === undefined) return undefined;
  if (servesAsMaster(report)) return describeHeldDecline(input);
  const isAccepted = charter.master === runner && isOnlyMember(runner, charter);
  if (report.declined === undefined && (isAccepted || report.sinceDeclined === undefined))
    return undefined;
  const cause = `${charter.master} declined earlier, but is currently elected`;
  return `cannot accept a loss now: ${cause}. Run ${commandFor(charter, 'demote')}, and then run this command again`;
}

/**
 * D11: judges `promote --accept-loss` without a host. Returns the change that makes the best surviving host the target,
 * `holds` if no loss is needed, or a refusal.
 */
export function judgeLoss(input: LossInput): OrderVerdict {
  if (input.charter.maintenance) return inMaintenance('accepting a loss');
  const found = chooseSurvivor(input);
  if (found.kind === 'not-yet') return refused('LOSS_UNDECIDED', found.text);
  if (found.kind === 'refused') return refused('LOSS_REFUSED', found.text);
  const { runner } = found;
  if (found.kind === 'needless') return { kind: 'holds', choice: { runner, text: found.text } };
  const choice = { runner, text: `${runner} continues with the data that it has: ${found.text}` };
  return {
    kind: 'change',
    change: {
      target: runner,
      forced: false,
      returnTo: undefined,
      inSync: setsAfterLoss(runner, input),
    },
    choice,
    subject: runner,
    rule: 'accept-loss',
    text: `an administrator accepted the loss of data, so ${choice.text}`,
  };
}

function remedyForReplica(runner: string, charter: Charter): string {
  if (charter.master !== undefined)
    return '. Remove it from read-replicas and delayed-replicas on all hosts, and wait until it is in sync';
  const order = commandFor(charter, `promote ${runner} --accept-loss`);
  return `, so it may lack confirmed commits. If the other hosts are lost, run ${order} to continue without them`;
}

/** Judges `demote`, which only turns on manual mode. The charter keeps the current master until it is released. */
function judgeDemote(input: RuleInput): OrderVerdict {
  const { charter } = input;
  if (charter.maintenance) return inMaintenance('demoting the master');
  if (charter.manual) return HOLDS;
  const loss = lossOfStepDown(charter.master, input);
  if (loss !== undefined) return refusedForLoss(loss, input);
  const text =
    'an administrator demoted the master: no new master is elected until an administrator asks for one';
  return change(
    { manual: true, target: undefined, returnTo: undefined },
    charter.master ?? '',
    'demote',
    text,
    mayAskMaster(charter.master, input),
  );
}

function judgeMaintenance(on: boolean, charter: Charter): OrderVerdict {
  if (charter.maintenance === on) return HOLDS;
  const text = on
    ? 'maintenance is on: koi runs no scripts, and does not elect, demote or fail over'
    : 'maintenance is over';
  const maintenanceChange = charter.maintenanceChange + 1;
  return change({ maintenance: on, maintenanceChange }, '', 'maintenance', text);
}

function judgeStop(runner: string, force: boolean, input: RuleInput): OrderVerdict {
  const { charter } = input;
  if (charter.stopped.includes(runner)) return HOLDS;
  const loss = lossOfStepDown(runner, input);
  if (loss !== undefined) return refusedForLoss(loss, input);
  if (charter.maintenance && !force && mayHaveUnseenData(runner, input)) {
    const cause = `the cluster is in maintenance, so koi cannot see whether ${runner} would lose data by stepping down`;
    return refused('MAINTENANCE', `${cause}: turn maintenance off first, or add --force`);
  }
  const stopped = [...charter.stopped, runner].sort();
  const text = `an administrator stopped ${runner}`;
  return change({ stopped }, runner, 'stop', text, mayAskMaster(runner, input));
}

function judgeStart(runner: string, { stopped }: Charter): OrderVerdict {
  if (!stopped.includes(runner)) return HOLDS;
  const others = stopped.filter((name) => name !== runner);
  return change({ stopped: others }, runner, 'start', `an administrator started ${runner}`);
}

/** Raises the counter of one runner, or of all. */
function incrementCounters(
  counters: Charter['recovery'],
  runner: string | undefined,
  charter: Charter,
) {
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

function judgeConfirmDown(runner: string, { charter, roster, now }: RuleInput): OrderVerdict {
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
      `${runner} is still responding, so it is not down: use "koi-admin promote" or "demote"`,
    );
  }
  return { kind: 'confirm-down', runner };
}

function judgeForget(runner: string, { charter, roster, now }: RuleInput): OrderVerdict {
  // D12: only an administrator gives up a host in sync, even if it has left the list by itself.
  const isAwaited = forgottenMembers(charter.inSync, charter).includes(runner);
  if (!charter.runners.includes(runner) && !isAwaited) return HOLDS;
  if (roster.heard(roster.get(runner), now))
    return refused('RUNNER_IN_USE', `${runner} is still responding: stop koi-runner there first`);
  if (runner === charter.master || runner === charter.target) {
    return refused(
      'RUNNER_IN_USE',
      `${runner} is the master, or has been requested as master: wait until another host has taken over`,
    );
  }
  const without = (names: readonly string[]) => names.filter((name) => name !== runner);
  const rest = { runners: without(charter.runners), stopped: without(charter.stopped) };
  return change(rest, runner, 'forget', `an administrator removed ${runner} from the cluster`);
}

function judgeForgetService(service: string, input: RuleInput): OrderVerdict {
  const { charter } = input;
  const objection = objectionToForgetting(service, input);
  if (objection !== undefined) return refused('RUNNER_IN_USE', objection);
  if (!storedServices(charter).includes(service)) return HOLDS;
  const isOther = (one: { readonly service: string }) => one.service !== service;
  const rest = { values: charter.values.filter(isOther), inSync: charter.inSync.filter(isOther) };
  return change(
    rest,
    '',
    'forget',
    `an administrator made the cluster forget the service ${service}`,
  );
}

/**
 * Judges an order to start or cancel a rolling restart. Returns the change to make, a refusal, or `holds` if the order
 * is in force already. `group` is undefined for all services.
 */
export function judgeRestart(
  command: RestartCommand,
  group: string | undefined,
  restarts: RollingRestart,
  now: Instant,
): OrderVerdict {
  const { running } = restarts;
  if (command.kind === 'cancel-restart')
    return running === undefined ? HOLDS : { kind: 'cancel-restart', restart: running };
  const { runners: named } = command;
  if (running !== undefined) {
    const isSame =
      running.group === group &&
      (named.length === 0 ? running.reviews : named.every((name) => running.left.includes(name)));
    const left = running.left.join(', ') || 'no host';
    const text = `another rolling restart is in progress, with ${left} left: wait for it to finish, or cancel it`;
    return isSame ? HOLDS : refused('RESTART_REFUSED', text);
  }
  const scope = restarts.scopeOf(group, now);
  const known = [...new Set(scope.flatMap(({ charter }) => charter.runners))];
  const unknown = named.find((name) => !known.includes(name));
  if (unknown !== undefined && serviceNames(scope).includes(unknown)) {
    const remedy = `run "koi-admin restart-service ${unknown}" to restart it in place`;
    return refused('RUNNER_UNKNOWN', `${unknown} is a service, not a runner: ${remedy}`);
  }
  if (unknown !== undefined)
    return refused('RUNNER_UNKNOWN', describeUnknownRunner(unknown, known));
  if (scope.some(({ charter }) => charter.maintenance)) return inMaintenance('a restart');
  const left = restartOrder(named, scope);
  const objection = objectionToRestart(left, scope);
  if (objection !== undefined) return refused('RESTART_REFUSED', objection);
  const number = (scope[0]?.charter.restart?.number ?? 0) + 1;
  const restart: Restart = {
    number,
    group,
    step: 'begin',
    left,
    done: [],
    failure: '',
    synced: [],
    reviews: named.length === 0,
  };
  return change(
    { restart },
    '',
    'restart',
    `an administrator requested a rolling restart of ${left.join(', ')}`,
  );
}
