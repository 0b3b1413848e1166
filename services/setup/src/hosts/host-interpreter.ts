// Runs the steps of host-work.ts on an executor: it executes actions, and polls the hosts for waits.
import type { Duration } from '@koi/lib/base/time';
import { describeProblem } from '@koi/lib/config/config-error';
import { EXIT } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';
import { isOrder, isRepeatable } from '../own-host/admin-orders.ts';
import { copyRequests, copyToNewHost } from './application-files.ts';
import { groupsIn } from './cluster-survey.ts';
import { whyStillWaiting } from './cluster-waits.ts';
import { pipeLine, type Request, type Requester, requestLine } from './host-request.ts';
import type { Action, Executor, HostWork, JoiningWork, Step, Wait } from './host-work.ts';
import { attemptMasters } from './master-wait.ts';
import { tryPorts } from './open-ports.ts';
import { outcomeWithOutages } from './service-outages.ts';
import {
  type Interpreter,
  type Outcome,
  outcomeOf,
  retryWhileLeaderless,
  type StepOptions,
  takeSteps,
  waitOutcome,
} from './setup-steps.ts';
import type { ShellResult } from './shell-host.ts';
import { lineOf } from './shell-lines.ts';
import { volumeRequest } from './volume-request.ts';

/** The actions whose output is shown to the user. */
const SHOWN: readonly Action['kind'][] = [
  'show-cluster',
  'test-notify',
  'write-listen',
  'fit-watchdog',
  'drop-slots',
  'configure-standby',
  'take-agents',
  'take-services',
  'collect',
];

const NO_FIRST_LEADER =
  "check the hosts' firewalls and clocks. Run `journalctl -u koi-elector` to see why they cannot connect";

/** The output of `koi-admin check-config -o json`. */
const Checked = v.object({
  problems: v.array(
    v.object({
      file: v.string(),
      line: v.number(),
      column: v.number(),
      key: v.string(),
      text: v.string(),
    }),
  ),
  warnings: v.optional(v.array(v.string()), []),
});

/**
 * Surveys the hosts, and plans a command. It changes no host, but may update this user's remembered hosts. Throws if
 * the command is not safe.
 */
export type Prepare<Options> = (
  executor: Executor,
  session: CommandRun,
  args: readonly string[],
  options: Options,
) => Promise<readonly Step[]>;

/** Returns a command's handler, which plans with `prepare` and then runs the steps on the executor. */
export function commandOn<Options extends StepOptions>(
  executor: Executor,
  prepare: Prepare<Options>,
): Run<Options> {
  return async (session, args, options) => {
    const steps = await prepare(executor, session, args, options);
    return await takeSteps(session, interpreterOn(executor), steps, options);
  };
}

/** Returns the interpreter that runs the common actions, waits and port tests on the executor. */
export function interpreterOn(executor: Executor): Interpreter<HostWork> {
  return {
    clock: executor.clock,
    commandOf(work) {
      if (work.kind === 'volume') return requestLine(volumeRequest(work));
      if (work.kind === 'prepare-host') return requestLine(joiningRequest(work));
      if (work.kind === 'copy-application') return pipeLine(...copyRequests(work));
      return isWait(work) || work.kind === 'try-ports' ? undefined : lineOf(work);
    },
    attempt(work, waited) {
      if (work.kind === 'volume')
        return executor.request(volumeRequest(work)).then((said) => outcomeOf(said, true));
      if (work.kind === 'prepare-host')
        return executor.request(joiningRequest(work)).then((said) => outcomeOf(said, true));
      if (work.kind === 'copy-application') return copyToNewHost(executor, work, waited);
      if (work.kind === 'try-ports') return tryPorts(executor, work);
      return isWait(work) ? pollWait(executor, work, waited) : act(executor, work);
    },
  };
}

/** An installation has no time limit and ignores Ctrl-C, like those of `add-service`. */
function joiningRequest({ host, body }: JoiningWork): Request {
  const installs = body.packages.length > 0;
  return {
    host,
    command: ['add-host-step'],
    body,
    locks: true,
    ...(installs && { limit: 'uncut' }),
  };
}

function isWait(work: HostWork): work is Wait {
  return work.kind.startsWith('await-');
}

/**
 * Runs one action on its host, and returns whether it is done or has failed. It retries for a while if nobody leads.
 */
export async function act(
  executor: Requester & Pick<Executor, 'act'>,
  action: Action,
): Promise<Outcome> {
  const said = await retryWhileLeaderless(
    executor.clock,
    () => (isOrder(action) ? executor.order(action.host, action) : executor.act(action)),
    isRepeatable(action),
  );
  if (said.effect === 'complete')
    return { kind: 'done', notes: said.errors.split('\n').map((text) => `warning: ${text}`) };
  if (['forget-lost', 'exclude-lost'].includes(action.kind) && said.code === EXIT.REFUSED)
    return { kind: 'done', notes: [...said.errors.split('\n'), ...(said.hints ?? [])] };
  // koi-admin's own hints are for a cluster that has lost hosts.
  if (action.kind === 'show-cluster' && said.code === EXIT.UNREACHABLE)
    return { kind: 'failed', said: { ...said, hints: [NO_FIRST_LEADER] } };
  if (action.kind === 'check-services' && said.out !== '') return outcomeOfCheck(said);
  return outcomeOf(said, SHOWN.includes(action.kind));
}

function outcomeOfCheck(said: ShellResult): Outcome {
  const { problems, warnings } = parseMessage(Checked, said.out, 'the answer of check-config');
  const notes = warnings.map((text) => `warning: ${text}`);
  if (said.succeeded) return { kind: 'done', notes };
  // The error output has the warnings too.
  const errors = [...problems.map(describeProblem), said.errors].join('\n');
  return { kind: 'failed', said: { ...said, errors } };
}

/** Checks once whether a wait is over. */
async function pollWait(executor: Executor, wait: Wait, waited: Duration): Promise<Outcome> {
  const { host } = wait;
  switch (wait.kind) {
    case 'await-boot':
      return waitOutcome(
        (await executor.hasBooted(host)) ? undefined : `${host.name} has not booted yet`,
      );
    case 'await-charter': {
      if (await executor.hasCharter(host)) return { kind: 'done' };
      const wayBack = `To give up on this host and turn maintenance off, run \`koi-setup remove-host ${host.name}\``;
      return waitOutcome(
        `${host.name} has not received the cluster's state yet: ` +
          `the hosts must be able to reach each other's elector port. ${wayBack}`,
      );
    }
    case 'await-masters':
      return await attemptMasters(executor, wait);
    case 'await-checks': {
      const cluster = await executor.cluster(host);
      const missing = whyStillWaiting(wait, cluster, waited);
      if (cluster === undefined || missing !== undefined) return waitOutcome(missing);
      const reasons = new Set(groupsIn(cluster).flatMap(({ blocked }) => blocked));
      return {
        kind: 'done',
        notes: [...reasons].map((text) => `warning: koi is not READY: ${text}`),
      };
    }
    case 'await-all-ready':
    case 'await-poolers': {
      const cluster = await executor.cluster(host);
      return outcomeWithOutages(cluster, whyStillWaiting(wait, cluster, waited));
    }
    default:
      return waitOutcome(whyStillWaiting(wait, await executor.cluster(host), waited));
  }
}
