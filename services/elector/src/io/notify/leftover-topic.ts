// L2: the notification topic for services that may still be active on a host that could not stop them.
import type { ClusterView } from '../../core/facts/view.ts';
import { leftoversOn } from '../../core/views/leftovers.ts';
import type { TopicState } from './topic-states.ts';

export function leftoverStateOf({ runners }: ClusterView): TopicState {
  const heard = runners.filter(({ state }) => state !== 'disconnected');
  const [text] = heard.flatMap(({ name, report }) => leftoversOn(name, report));
  if (text !== undefined) return { state: 'bad', text };
  if (heard.length < runners.length) return { state: 'unknown', text: '' };
  return { state: 'good', text: 'no host has a service left that it could not stop' };
}
