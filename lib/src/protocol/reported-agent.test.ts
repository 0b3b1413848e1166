// Tests that the digests which a core knows are those that runners report.
import test from 'ava';
import { digestOf } from '../settings/setting-digests.ts';
import { SHIPPED_AGENTS } from '../settings/shipped-agents.ts';
import { KNOWN_AGENTS } from './reported-agent.ts';

test('each shipped agent with a known role has its digest', (t) => {
  const known = Object.entries(SHIPPED_AGENTS).filter(([, { role }]) => role !== 'other');
  t.deepEqual(KNOWN_AGENTS, Object.fromEntries(known.map(([name]) => [name, digestOf(name)])));
});
