// The options of a simulated runner's core: the protocol times that the seed drew, and script timeouts short enough
// to expire during a storm.
import { paceOf } from '@koi/lib/base/pace';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import type { RunnerOptions } from '../../../services/runner/src/core/facts/options.ts';
import type { Plan } from '../plan/plan.ts';

/** Script timeouts in milliseconds, for default protocol times. */
const TIMEOUTS = {
  start: 6_000,
  stop: 4_000,
  promote: 3_000,
  demote: 3_000,
  failed: 2_000,
  status: 2_000,
};

export function runnerOptionsOf(
  { fast, statusInterval, recoveryDelay, hasWatchdogs }: Plan,
  times: Times,
  own: Pick<RunnerOptions, 'name' | 'session' | 'boot' | 'mode' | 'priority' | 'suspendFor'>,
): RunnerOptions {
  const scale = fast ? 0.25 : 1;
  return {
    ...own,
    heartbeat: times.heartbeat,
    pace: paceOf(times),
    demoteGrace: times.demoteGrace,
    hasFence: hasWatchdogs,
    statusInterval,
    timeouts: {
      start: TIMEOUTS.start * scale,
      stop: TIMEOUTS.stop * scale,
      promote: TIMEOUTS.promote * scale,
      demote: TIMEOUTS.demote * scale,
      failed: TIMEOUTS.failed * scale,
      status: TIMEOUTS.status * scale,
    },
    recovery: { attempts: 1_000, delay: recoveryDelay, factor: 1, reset: 60_000 },
  };
}
