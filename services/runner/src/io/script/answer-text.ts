// K1: turns what an application has answered into one short line. All patterns take linear time, since koi-runner has a
// lease to keep.
import { stripVTControlCharacters } from 'node:util';
import { withoutUrlPasswords } from '../../core/service/url-passwords.ts';

const LINE_MAX = 240;

/** The elements of a page that people do not see, or that only lead elsewhere. */
const UNSEEN = /<!--.*?(?:-->|$)|<(script|style|svg|nav|address)\b.*?(?:<\/\1>|$)/gis;

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** The words by which the cause stands out in a long output. */
const ERROR_WORDS = /error|fatal|fail|exception|emerg|cannot|denied|invalid|missing|not found/i;

/** Returns a text as one short line, without control characters and without the passwords of URLs. */
export function oneLine(text: string): string {
  const start = text.replace(/\s+/g, ' ').slice(0, 4 * LINE_MAX);
  const line = withoutUrlPasswords(stripVTControlCharacters(start)).replace(/\p{C}/gu, '').trim();
  return line.length > LINE_MAX ? `${line.slice(0, LINE_MAX).replace(/\p{Cs}/u, '')}…` : line;
}

/** Returns the text of an HTTP answer without its markup. Empty for binary data. */
export function textOfPage(body: string): string {
  if (body.includes('\0')) return '';
  if (!/^\s*<|<(html|body|br)\b/i.test(body)) return body;
  return body
    .replace(UNSEEN, ' ')
    .replace(/<[^<>]*(>|$)/g, ' ')
    .replace(/&(#?\w{1,8});/g, (_, name: string) => characterOf(name));
}

function characterOf(entity: string): string {
  if (entity.startsWith('#')) return String.fromCharCode(Number(`0${entity.slice(1)}`));
  return Object.hasOwn(ENTITIES, entity) ? `${ENTITIES[entity]}` : ' ';
}

/**
 * Returns the part of a command's output that most likely names the cause. The last line alone often says only that a
 * test has failed.
 */
export function causeInOutput(output: string): string {
  const lines = output.split('\n').filter((line) => line.trim() !== '' && !line.includes('\0'));
  // Indented lines are those of a stack trace.
  const first = lines.findIndex((line) => /^\S/.test(line) && ERROR_WORDS.test(line));
  const last = lines.slice(-3).join(' ');
  if (first >= 0) return lines.slice(first).join(' ');
  return last.length <= LINE_MAX ? last : (lines.at(-1) ?? '');
}
