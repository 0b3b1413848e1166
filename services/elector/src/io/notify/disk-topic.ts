// The notification topic for disks with data that are nearly full.
import type { RunnerState } from '@koi/lib/protocol/report';
import { isOfRoom } from '@koi/lib/protocol/service-health';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';
import type { TopicState } from './topic-states.ts';

const UP: readonly RunnerState[] = ['live', 'standby', 'master'];

function shortagesOn({ name, report }: RunnerView): readonly string[] {
  return (report?.services ?? []).flatMap(({ name: service, checks = [] }) =>
    checks
      .filter((check) => isOfRoom(check) && check.result !== 'passed')
      .map(({ text }) => `${service} on ${name}: ${text}`),
  );
}

/** Whether a host has looked at its disks. One that is not ready may be waiting for room in the start of a service. */
function hasMeasured({ state, report }: RunnerView): boolean {
  if (state !== 'live') return state === 'master' || state === 'standby';
  const { services = [] } = report ?? {};
  return (
    services.every((one) => one.state === 'started') &&
    services.some(({ checks }) => checks?.some(isOfRoom))
  );
}

export function diskStateOf({ runners, maintenance }: ClusterView): TopicState {
  // No status runs in maintenance.
  if (maintenance) return { state: 'unknown', text: '' };
  const shortages = runners.filter(({ state }) => UP.includes(state)).flatMap(shortagesOn);
  if (shortages.length > 0) return { state: 'bad', text: shortages.join('; ') };
  if (!runners.every(hasMeasured)) return { state: 'unknown', text: '' };
  return { state: 'good', text: 'no host reports a full or nearly full disk any more' };
}
