// K1: runs the checks `status.master` and `status.standby` within their time limits. They end with this process, and
// the next one runs them again.
import { messageOf } from '@koi/lib/base/caught-error';
import type { ApplicationCheck } from '@koi/lib/base/service-action';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { hiderOf, secretsOf } from '@koi/lib/services/check-secrets';
import type { Effect } from '../../core/facts/effect.ts';
import type { CheckResult, Input } from '../../core/facts/input.ts';
import { oneLine } from './answer-text.ts';
import { type CheckPlace, checkCommand } from './command-check.ts';
import { checkUrl, shownUrl } from './url-check.ts';

/** Runs a check once. Never rejects. `stop` ends it early. */
export async function runCheck(
  check: ApplicationCheck,
  place: CheckPlace,
  timeout: Duration,
  stop = new AbortController(),
): Promise<CheckResult> {
  const { signal } = stop;
  const { credentials, values } = secretsOf(check);
  const hide = hiderOf([...credentials, ...values]);
  const timer = setTimeout(() => stop.abort(), timeout);
  const running =
    'url' in check
      ? checkUrl(check, signal, hide)
      : checkCommand(check, place, timeout, signal, hide).then((problem) => ({ problem }));
  const result: CheckResult = await running.catch((error) => ({
    problem: signal.aborted
      ? `did not respond within ${describeDuration(timeout)} (status.timeout)`
      : `could not be started: ${oneLine(hide(messageOf(error)))}`,
  }));
  clearTimeout(timer);
  if (result.problem === '') return result;
  // Arguments may be secret.
  const subject =
    'url' in check ? shownUrl(check.url, hiderOf(credentials)) : oneLine(check.command[0] ?? '');
  return { ...result, problem: `${subject} ${result.problem}` };
}

export class CheckRunner {
  readonly #placeOf: (service: string) => CheckPlace;
  readonly #feed: (input: Input) => void;
  readonly #running = new Map<number, AbortController>();

  constructor(placeOf: (service: string) => CheckPlace, feed: (input: Input) => void) {
    this.#placeOf = placeOf;
    this.#feed = feed;
  }

  /** Runs a check, and gives the core its result, unless it was cancelled. */
  async run({ run, service, check, timeout }: Extract<Effect, { kind: 'check' }>): Promise<void> {
    const stop = new AbortController();
    this.#running.set(run, stop);
    const result = await runCheck(check, this.#placeOf(service), timeout, stop);
    if (this.#running.delete(run)) this.#feed({ kind: 'check-ended', run, ...result });
  }

  cancel(run: number): void {
    this.#running.get(run)?.abort();
    this.#running.delete(run);
  }
}
