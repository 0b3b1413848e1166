// Judges the unexpected ends of a resident agent. Each new process answers well, so no status would show a crash loop.
import type { Duration } from '@koi/lib/base/time';
import type { Check } from '@koi/lib/protocol/service-health';
import type { ScriptReport } from '../../core/facts/input.ts';

/** So many unexpected ends within `ENDS_COUNT_FOR` fail the check. agents/resident/script keeps as many. */
const ENDS_MAX = 3;
const ENDS_COUNT_FOR: Duration = 60_000;

const TEXT =
  `the agent's program has exited or hung ${ENDS_MAX} times within a minute, ` +
  'and koi has replaced it each time: see its output in the log of koi-runner';

/**
 * Returns the report of a status with the failed check `agent` added if the agent has crashed or hung three times
 * within a minute, and otherwise unchanged. A6: the check causes no failover. `ends` and `now` are times since the
 * host's boot.
 */
export function withCrashLoopCheck(
  report: ScriptReport,
  ends: readonly Duration[],
  now: Duration,
): ScriptReport {
  if (ends.filter((end) => now - end < ENDS_COUNT_FOR).length < ENDS_MAX) return report;
  const { health = { checks: [], lags: [], progress: undefined } } = report;
  // The script knows more about an agent that does not answer at all.
  if (health.checks.some(({ name, result }) => name === 'agent' && result === 'failed'))
    return report;
  const check: Check = { name: 'agent', result: 'failed', age: 0, text: TEXT };
  const others = health.checks.filter(({ name }) => name !== check.name);
  return { ...report, health: { ...health, checks: [check, ...others] } };
}
