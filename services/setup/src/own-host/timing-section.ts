// Puts protocol times into the text of a koi.yaml. All comments and all other keys stay as they are, byte for byte.
import { deepEqual } from '@koi/lib/base/deep-equal';
import { ConfigError } from '@koi/lib/config/config-error';
import { ConfigSource } from '@koi/lib/config/config-source';
import { parseYaml } from '@koi/lib/config/yaml-parser';
import { refused } from '@koi/lib/terminal/command-failure';
import { isMap, isNode, isScalar, type YAMLMap } from 'yaml';
import { TIME_KEYS, type WantedTimes } from './wanted-times.ts';

/** The offsets of a key and its value in the YAML text. */
interface Entry {
  readonly start: number;
  readonly keyEnd: number;
  readonly valueStart: number;
  readonly end: number;
}

/**
 * Returns the `text` of a koi.yaml with the wanted times in its `timing` section, and the single times that were
 * `removed` since they would have overridden the preset, as in "masterLease: 9s". Throws if the edit would change other
 * settings.
 */
export function withTimes(written: string, wanted: WantedTimes, file: string) {
  const before = contentOf(written, file);
  const spare = TIME_KEYS.filter((key) => key in before.timing && !(key in wanted));
  const kept = Object.entries(before.timing).filter(([key]) => !spare.some((one) => one === key));
  const expected = { ...before, timing: { ...Object.fromEntries(kept), ...wanted } };
  const lineEnd = /\r\n?|\n/.exec(written)?.[0] ?? '\n';
  const text = edit(written.replaceAll(/\r\n?/g, '\n'), wanted, spare).replaceAll('\n', lineEnd);
  if (!hasContent(text, file, expected))
    throw refused(
      `koi-setup cannot change \`timing\` in ${file} without changing other settings`,
      'write that section as plain keys and values, without anchors',
    );
  return { text, removed: spare.map((key) => `${key}: ${before.timing[key]}`) };
}

function contentOf(text: string, file: string) {
  const { timing, ...rest } = Object(new ConfigSource(text, file).content);
  const section: Readonly<Record<string, unknown>> =
    typeof timing === 'string' ? { preset: timing } : { ...timing };
  return { rest, timing: section };
}

function hasContent(text: string, file: string, expected: ReturnType<typeof contentOf>): boolean {
  try {
    return deepEqual(contentOf(text, file), expected);
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

/** Returns the text with the wanted keys set in `timing`, and the `spare` ones removed. */
function edit(text: string, wanted: WantedTimes, spare: readonly string[]): string {
  const pairs = Object.entries(wanted);
  if (!mapAt(text, ['timing'])?.items.length) {
    const section = `{ ${pairs.map((pair) => pair.join(': ')).join(', ')} }`;
    return put(text, [], 'timing', pairs.length === 1 ? wanted.preset : section);
  }
  // The new keys come first, so the section is never empty.
  const filled = pairs.reduce((now, [key, value]) => put(now, ['timing'], key, value), text);
  return spare.reduce(remove, filled);
}

function mapAt(text: string, path: readonly string[]): YAMLMap | undefined {
  const node = parseYaml(text, 'koi.yaml').getIn(path, true);
  return isMap(node) ? node : undefined;
}

function entriesOf(map: YAMLMap | undefined): ReadonlyMap<unknown, Entry> {
  const entries = new Map<unknown, Entry>();
  for (const { key, value } of map?.items ?? []) {
    if (!isScalar(key) || !key.range || !isNode(value) || !value.range) continue;
    const [[start, keyEnd], [valueStart, end]] = [key.range, value.range];
    entries.set(key.value, { start, keyEnd, valueStart, end });
  }
  return entries;
}

function splice(text: string, start: number, end: number, inserted = ''): string {
  return text.slice(0, start) + inserted + text.slice(end);
}

function lineStart(text: string, offset: number): number {
  return text.slice(0, offset).lastIndexOf('\n') + 1;
}

/** Replaces the value of a key, or adds the key at the end of its section. */
function put(text: string, path: readonly string[], key: string, value: string): string {
  const map = mapAt(text, path);
  const entries = entriesOf(map);
  const own = entries.get(key);
  if (own !== undefined) {
    if (own.valueStart < own.end) return splice(text, own.valueStart, own.end, value);
    const afterColon = text.indexOf(':', own.keyEnd) + 1;
    return splice(text, afterColon, afterColon, ` ${value}`);
  }
  const last = [...entries.values()].at(-1);
  if (last === undefined) return text;
  if (map?.flow) return splice(text, last.end, last.end, `, ${key}: ${value}`);
  const indent = /^ */.exec(text.slice(lineStart(text, last.start)))?.[0];
  const lineEnd = `${text}\n`.indexOf('\n', last.end - 1);
  return splice(text, lineEnd, lineEnd, `\n${indent}${key}: ${value}`);
}

/** Removes a key of `timing` with its comma, and its line unless that has more. */
function remove(text: string, key: string): string {
  const own = entriesOf(mapAt(text, ['timing'])).get(key);
  if (own === undefined) return text;
  const [head, tail] = [text.slice(0, own.start), text.slice(own.end)];
  const hasComma = /^\s*,/.test(tail);
  if (!hasComma && /, *$/.test(head)) return head.replace(/, *$/, '') + tail;
  const rest = tail.replace(/^(\s*,)?[ \t]*/, '');
  const isAlone = /\n *$/.test(head) && /^(\n|$)/.test(rest);
  return isAlone ? head.replace(/ *$/, '') + rest.slice(1) : head + rest;
}
