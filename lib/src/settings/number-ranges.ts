// Reads an agent's optional `ranges.yaml`: which of its numbers are whole, and their limits.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { integer, section, sectionOf } from '../config/config-value.ts';
import type { NumberRange, Setting } from './setting.ts';

export const RANGES_FILE = 'ranges.yaml';

const limit = integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);

const rangeSchema = v.pipe(
  section({ from: limit, to: v.optional(limit) }),
  v.check(({ from, to = from }) => from <= to, 'must not end before it starts: swap from and to'),
);

/**
 * Reads an agent's ranges.yaml: the limits of its whole-number settings, by their names. Empty without the file.
 * Rejects with a `ConfigError` that lists its problems.
 */
export async function readRanges(
  folder: string,
  settings: readonly Setting[],
): Promise<ReadonlyMap<string, NumberRange>> {
  const file = join(folder, RANGES_FILE);
  if (!existsSync(file)) return new Map();
  const isNumber = (name: string) =>
    settings.some((one) => one.name === name && one.type === 'number');
  const setting = v.pipe(v.string(), v.check(isNumber, 'is not a number setting in agent.yaml'));
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  const schema = sectionOf(setting, rangeSchema, 'a section of settings');
  return new Map(Object.entries(checkedContent(source, schema)));
}
