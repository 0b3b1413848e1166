// R5: says whether a host has set files aside, as a topic that people hear of.
import type { RunnerState } from '@koi/lib/protocol/report';
import type { ClusterView } from '../../core/facts/view.ts';
import { asideWarnings } from '../../core/views/host-warnings.ts';
import type { TopicState } from './topic-states.ts';

/** Such a host does not look at its files. */
const BLIND: readonly RunnerState[] = ['disconnected', 'stopped', 'failed'];

export function asideStateOf({ runners, maintenance }: ClusterView): TopicState {
  const seeing = runners.filter(({ state }) => !maintenance && !BLIND.includes(state));
  const [text] = seeing.flatMap(({ name, report }) => (report ? asideWarnings(name, report) : []));
  if (text !== undefined) return { state: 'bad', text };
  if (seeing.length < runners.length) return { state: 'unknown', text: '' };
  return { state: 'good', text: 'no host reports set-aside files any more' };
}
