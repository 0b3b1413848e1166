// F4: reads from a service in the API whether it is down although its host continues.
import { CheckResult, type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { RUNNING_CHECK } from './report.ts';

/** Returns why a service is down or keeps failing, by its check `keeps-running`. Undefined unless that has failed. */
export function outageOf({ checks }: Service): string | undefined {
  return checks.find(({ name, result }) => name === RUNNING_CHECK && result === CheckResult.FAILED)
    ?.text;
}

/**
 * Whether a service has failed and rests as `stopped` or `started`, while its host continues without it. In other
 * states an attempt may still succeed, or the host may fail (F5).
 */
export function staysDown(service: Service): boolean {
  const rests = service.state === ServiceState.STOPPED || service.state === ServiceState.STARTED;
  return service.contained && rests && outageOf(service) !== undefined;
}
