// F4: reads from a service in the API whether it is down although its host continues.
import { CheckResult, type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { APPLICATION_CHECKS, RUNNING_CHECK } from './report.ts';

/**
 * Returns why a service is down or keeps failing, by its check `keeps-running`, or why it is promoted and does not
 * serve (K2). Undefined if neither is so.
 */
export function outageOf({ checks, state }: Service): string | undefined {
  const isOutage = (name: string) =>
    name === RUNNING_CHECK ||
    (name === APPLICATION_CHECKS.master && state === ServiceState.PROMOTED);
  return checks.find(
    ({ name, result, untried }) => isOutage(name) && !untried && result === CheckResult.FAILED,
  )?.text;
}

/**
 * Whether a service has failed and rests as `stopped` or `started`, while its host continues without it. In other
 * states an attempt may still succeed, or the host may fail (F5).
 */
export function staysDown(service: Service): boolean {
  const rests = service.state === ServiceState.STOPPED || service.state === ServiceState.STARTED;
  return service.contained && rests && outageOf(service) !== undefined;
}
