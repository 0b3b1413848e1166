// Joins the report of a service and its readings to what people see. Nothing old is shown as present.
import type { Duration } from '../base/time.ts';
import type { ServiceReport } from './report.ts';
import { READINGS_AGE_MAX, type Readings } from './service-health.ts';

/** A service with all its checks and their ages. */
export type ServiceView = ServiceReport &
  Partial<Pick<Readings, 'lags' | 'progress' | 'statusAge' | 'takeover' | 'rules'>>;

interface Circumstances {
  /** The time since the readings were made. */
  readonly elapsed: Duration;
  /** Whether the service's runner is still heard. */
  readonly isHeard: boolean;
}

/**
 * Merges a service's report with its entry in `all` (checks, lags, progress), for display. The readings are left out if
 * they are too old, the runner is not heard, or the service has failed. A check that has not passed stays however old
 * it is, and shows its age.
 */
export function viewService(
  service: ServiceReport,
  all: readonly Readings[],
  { elapsed, isHeard }: Circumstances,
): ServiceView {
  const readings = all.find((one) => one.service === service.name);
  if (readings === undefined) return service;
  const { state, checks: reported = [] } = service;
  const dated = readings.checks.map(({ age = 0, ...check }) => ({
    ...check,
    text: '',
    age: age + elapsed,
  }));
  const notPassed = reported.map((check) => ({
    ...check,
    age: dated.find(({ name, result }) => name === check.name && result === check.result)?.age,
  }));
  const statusAge = readings.statusAge + elapsed;
  const hasFailed = state === 'failed' || state === 'failing';
  if (!isHeard || hasFailed || statusAge > READINGS_AGE_MAX) {
    return { ...service, statusAge, checks: notPassed };
  }
  const passed = dated.filter(
    ({ name, result }) => result === 'passed' && reported.every((check) => check.name !== name),
  );
  return {
    ...service,
    statusAge,
    checks: [...notPassed, ...passed],
    lags: state === 'promoted' ? readings.lags : [],
    progress: readings.progress,
    ...(readings.takeover && state === 'started' && { takeover: readings.takeover }),
    ...(readings.rules && { rules: readings.rules }),
  };
}
