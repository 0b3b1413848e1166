// W1: the notification topic for failed watchdogs.
import type { ClusterView } from '../../core/facts/view.ts';
import { describeFailedWatchdog } from '../../core/views/safeguards.ts';
import type { TopicState } from './topic-states.ts';

export function watchdogStateOf({ runners }: ClusterView): TopicState {
  const failures = runners.flatMap(({ name, state, report }) =>
    state === 'disconnected' ? [] : (describeFailedWatchdog(name, report?.watchdog) ?? []),
  );
  if (failures.length > 0) return { state: 'bad', text: failures.join('; ') };
  // If a silent host last reported a failed watchdog, or nothing at all, its state is unknown.
  if (runners.some(({ report }) => report === undefined || report.watchdog?.state === 'failed'))
    return { state: 'unknown', text: '' };
  return { state: 'good', text: 'no host reports a failed watchdog any more' };
}
