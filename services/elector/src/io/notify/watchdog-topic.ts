// W1: says whether the watchdog of a host has failed, as a topic that people hear of.
import type { ClusterView } from '../../core/facts/view.ts';
import { describeFailedWatchdog } from '../../core/views/safeguards.ts';
import type { TopicState } from './topic-states.ts';

export function watchdogStateOf({ runners }: ClusterView): TopicState {
  const failures = runners.flatMap(({ name, state, report }) =>
    state === 'disconnected' ? [] : (describeFailedWatchdog(name, report?.watchdog) ?? []),
  );
  if (failures.length > 0) return { state: 'bad', text: failures.join('; ') };
  // A silent host has not repaired its watchdog, unless its last report says so.
  if (runners.some(({ report }) => report === undefined || report.watchdog?.state === 'failed'))
    return { state: 'unknown', text: '' };
  return { state: 'good', text: 'no host reports a failed watchdog any more' };
}
