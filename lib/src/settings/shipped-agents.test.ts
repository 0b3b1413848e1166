// Tests that the table of the shipped agents and their directories agree.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import { nearest } from '../config/config-value.ts';
import { findAgents, shippedAgents } from './agent-folders.ts';
import { readTraits, TRAITS_FILE } from './agent-traits.ts';
import { SHIPPED_AGENTS } from './shipped-agents.ts';

const places = () => findAgents({ shipped: shippedAgents() });

test('the table has exactly the agents that have a directory', async (t) => {
  t.deepEqual(
    (await places()).map(({ name }) => name),
    Object.keys(SHIPPED_AGENTS).toSorted(),
  );
});

test('S1: each agent has its part in a suspension, and no unknown trait', async (t) => {
  const parts: Record<string, string[]> = {};
  for (const { name, folder } of await places()) {
    const { suspension = 'unknown', skipped } = await readTraits(folder);
    t.deepEqual(skipped, [], name);
    parts[suspension] = [...(parts[suspension] ?? []), name];
  }
  t.deepEqual(parts, {
    frozen: ['mariadb', 'mysql', 'postgresql'],
    demoted: ['drbd', 'redis'],
    needless: ['dns', 'files', 'pgbouncer', 'systemd-timer', 'virtual-ip'],
    unknown: ['command', 'ocf', 'systemd-unit'],
  });
});

test('a running koi-runner of 0.3.0 takes no new trait for a misspelt one', async (t) => {
  const known = ['restart', 'names', 'idle-standby', 'refuses'];
  for (const { folder } of await places()) {
    const keys = Object.keys(parse(readFileSync(join(folder, TRAITS_FILE), 'utf8')));
    for (const key of keys.filter((one) => !known.includes(one)))
      t.is(nearest(key, known), undefined, key);
  }
});
