// K1: runs the checks `status.master` and `status.standby` within their time limits. They end with this process, and
// the next one runs them again.
import { messageOf } from '@koi/lib/base/caught-error';
import type { ApplicationCheck } from '@koi/lib/base/service-action';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { Effect } from '../../core/facts/effect.ts';
import type { Input } from '../../core/facts/input.ts';
import { oneLine } from './answer-text.ts';
import { type CheckPlace, checkCommand } from './command-check.ts';
import { checkUrl, shownUrl } from './url-check.ts';

/** Runs a check once, and returns one line on why it fails, or '' if it passes. Never rejects. `stop` ends it early. */
export async function runCheck(
  check: ApplicationCheck,
  place: CheckPlace,
  timeout: Duration,
  stop = new AbortController(),
): Promise<string> {
  const { signal } = stop;
  const timer = setTimeout(() => stop.abort(), timeout);
  const result =
    'url' in check ? checkUrl(check, signal) : checkCommand(check, place, timeout, signal);
  const problem = await result.catch((error) =>
    signal.aborted
      ? `gives no answer within ${describeDuration(timeout)} (status.timeout)`
      : `could not be started: ${oneLine(messageOf(error))}`,
  );
  clearTimeout(timer);
  if (problem === '') return '';
  // Arguments may be secret.
  return `${'url' in check ? shownUrl(check.url) : oneLine(check.command[0] ?? '')} ${problem}`;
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
    const problem = await runCheck(check, this.#placeOf(service), timeout, stop);
    if (this.#running.delete(run)) this.#feed({ kind: 'check-ended', run, problem });
  }

  cancel(run: number): void {
    this.#running.get(run)?.abort();
    this.#running.delete(run);
  }
}
