// Runs the steps of adding-work.ts on an executor: it executes actions, and polls the cluster for waits.
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { newStandbyRequests } from '../configuration/configuration-work.ts';
import { act } from '../hosts/host-interpreter.ts';
import { pipeLine, requestLine } from '../hosts/host-request.ts';
import {
  type Interpreter,
  type Outcome,
  outcomeOf,
  outcomeOfAll,
  waitOutcome,
} from '../hosts/setup-steps.ts';
import { lineOf } from '../hosts/shell-lines.ts';
import { volumeRequest } from '../hosts/volume-request.ts';
import { delayOf } from './adding-waits.ts';
import {
  type AddingAction,
  type AddingExecutor,
  type AddingWait,
  requestOf,
} from './adding-work.ts';

/** How long a wait continues while no host reports progress. */
const IDLE_MAX: Duration = 300_000;

/** After this time, the progress of a wait also says what the user can do instead. */
const FALLBACK_AFTER: Duration = 15_000;

/** Returns the shell command of an action, as --dry-run prints it. */
function commandOf(action: AddingAction): string {
  switch (action.kind) {
    case 'request': {
      const request = requestOf(action);
      const line = requestLine(request);
      return request.input === undefined
        ? line
        : `${line} <REQUEST # left out, because a check may contain a secret`;
    }
    case 'volume':
      return requestLine(volumeRequest(action));
    case 'pipe':
      return pipeLine(requestOf(action.from), requestOf(action.to));
    case 'together':
      return `${action.requests.map(requestOf).map(requestLine).join(' & ')} & wait`;
    case 'configure-standby':
      return pipeLine(...newStandbyRequests(action.standby));
    default:
      return lineOf(action);
  }
}

async function take(executor: AddingExecutor, action: AddingAction): Promise<Outcome> {
  switch (action.kind) {
    case 'request':
      return outcomeOf(await executor.request(requestOf(action)), true);
    case 'volume':
      return outcomeOf(await executor.request(volumeRequest(action)), true);
    case 'pipe':
      return outcomeOf(await executor.pipe(requestOf(action.from), requestOf(action.to)), true);
    case 'together': {
      const all = await Promise.all(action.requests.map((one) => executor.request(requestOf(one))));
      return outcomeOfAll(all);
    }
    case 'configure-standby': {
      const { standby } = action;
      return outcomeOf(await executor.pipe(...newStandbyRequests(standby)), !standby.keepsFiles);
    }
    default:
      return await act(executor, action);
  }
}

function isWait(work: AddingAction | AddingWait): work is AddingWait {
  return work.kind.startsWith('await-');
}

/**
 * Returns the interpreter that runs the steps of `add-service` on the executor. A wait fails after `idleMax` (from
 * --timeout) without progress.
 */
export function addingInterpreter(
  executor: AddingExecutor,
  idleMax = IDLE_MAX,
): Interpreter<AddingAction | AddingWait> {
  const { clock } = executor;
  let busyAt: Duration = 0;

  async function pollWait(wait: AddingWait, waited: Duration): Promise<Outcome> {
    const delay = delayOf(wait, await executor.cluster(wait.host), waited);
    if (waited === 0 || delay?.isBusy) busyAt = waited;
    if (delay === undefined || waited - busyAt <= idleMax) return waitOutcome(delay?.missing);
    throw refused(
      `timed out after ${formatDuration(idleMax)}: ${delay.missing}`,
      'run `koi-admin why` to look for the cause',
      'fix the problem, then run the same command again to continue',
    );
  }

  async function pollWithFallback(wait: AddingWait, waited: Duration): Promise<Outcome> {
    const { fallback } = wait;
    if (fallback === undefined) return await pollWait(wait, waited);
    const outcome = await pollWait(wait, waited).catch((error) => {
      throw error instanceof Failure ? refused(error.message, fallback, ...error.hints) : error;
    });
    const isLate = outcome.kind === 'waiting' && waited > FALLBACK_AFTER;
    return isLate ? waitOutcome(`${outcome.missing} (${fallback})`) : outcome;
  }

  return {
    clock,
    commandOf: (work) => (isWait(work) ? undefined : commandOf(work)),
    attempt: (work, waited) =>
      isWait(work) ? pollWithFallback(work, waited) : take(executor, work),
  };
}
