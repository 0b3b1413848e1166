// Lets all readers share an answer until the cluster changes, so that it is built and encoded once.
import type { ChangeSignal } from '@koi/lib/base/change-signal';
import { type Clock, type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { HttpOptions } from '@koi/lib/server/http-server';
import type { ClusterSnapshot } from '../../core/views/view-source.ts';
import { type Forecast, forecasts } from '../../forecast/forecast.ts';

/** Ages and lags move without a change, so an answer is shared only for this time. */
const SHARED_FOR: Duration = 100;

/** Forecasts are shared for this many times as long as they took. */
const FORECASTS_SHARED_FOR = 4;

/** What a cache needs to detect that its answer is outdated. */
export interface Freshness {
  readonly clock: Pick<Clock, 'now'>;
  readonly changes: Pick<ChangeSignal, 'count' | 'watch'>;
}

/** Returns a function that caches the result of `build` until the cluster changes, for `SHARED_FOR` at most. */
export function shareAnswer<Answer>({ clock, changes }: Freshness, build: () => Answer) {
  let kept: { answer: Answer; change: number; until: Instant } | undefined;
  return (): Answer => {
    if (kept?.change !== changes.count() || clock.now() >= kept.until) {
      kept = { answer: build(), change: changes.count(), until: clock.now() + SHARED_FOR };
    }
    return kept.answer;
  };
}

/**
 * Wraps an HTTP handler so that the metrics and the status page's data are cached briefly. Other paths send clients to
 * a master, so they must never be old (M12).
 */
export function shareReplies(
  freshness: Freshness,
  answer: HttpOptions['answer'],
): HttpOptions['answer'] {
  const share = (path: string) => shareAnswer(freshness, () => answer({ path, parameters: [] }));
  const shared = new Map(['/metrics', '/ui/events'].map((path) => [path, share(path)]));
  return (asked) => shared.get(asked.path)?.() ?? answer(asked);
}

/**
 * Returns a function that computes a group's failure forecasts, and caches them for a while unless the cluster changes.
 * Forecasts take seconds of work, so calls that arrive meanwhile share them even after a change.
 */
export function shareForecasts({ clock, changes }: Freshness, make = forecasts) {
  type Kept = { made: Promise<readonly Forecast[]>; change: number; until: Instant };
  const byGroup = new Map<string | undefined, Kept>();
  const holds = ({ change, until }: Kept) =>
    until === NEVER || (change === changes.count() && clock.now() < until);

  return (group: string | undefined, snapshot: ClusterSnapshot): Kept['made'] => {
    const earlier = byGroup.get(group);
    if (earlier !== undefined && holds(earlier)) return earlier.made;
    const startedAt = clock.now();
    const made = make(snapshot).finally(() => {
      kept.until = clock.now() + FORECASTS_SHARED_FOR * (clock.now() - startedAt);
    });
    const kept: Kept = { made, change: changes.count(), until: NEVER };
    byGroup.set(group, kept);
    return made;
  };
}
