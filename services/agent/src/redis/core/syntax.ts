// The configuration files of Redis, as their copy to another host has to know them.
import {
  commentLine,
  directoryOf,
  type Include,
  type Line,
  type Syntax,
  splitLines,
} from '../../configuration/core/configuration-tree.ts';
import type { SettingKind, SettingRules } from '../../configuration/core/kept-settings.ts';
import { HIDDEN, shownValue } from '../../configuration/core/line-difference.ts';
import { matchesGlob, wordsOf } from './configuration-lines.ts';

const OF_ONE_HOST = [
  'dir|(pid|log)file|(db|append)filename|appenddirname|unixsocket|daemonize|supervised|.*cpulist',
  '(replica|slave)(of|-priority|-announce.*)|(master|primary)(auth|user)|bind-source-addr',
  'syslog-ident|availability-zone|cluster-(announce-.*|config-file)|tls-(client-)?key-file-pass',
];

const OWN_SETTING = new RegExp(`^(${OF_ONE_HOST.join('|')})$`);

const UNITS: Readonly<Record<string, number>> = {
  k: 1e3,
  m: 1e6,
  g: 1e9,
  kb: 2 ** 10,
  mb: 2 ** 20,
  gb: 2 ** 30,
};

function kindOf(name: string): SettingKind {
  if (OWN_SETTING.test(name)) return 'host';
  if (name === 'bind') return 'address';
  return /^tls-.*-(file|dir)$/.test(name) ? 'file' : 'shared';
}

export const REDIS_RULES: SettingRules = { kindOf };

/** The rules of a user, without its passwords and their hashes. Any unknown word may be a part of one. */
function shownRules(rules: readonly string[]): string {
  const isPublic =
    /^\(?([+~%&-]|(on|off|nopass|all\w+|no\w+s|reset\w*|[\w-]*sanitize-payload)\)?$)/;
  return rules.map((rule) => (isPublic.test(rule) ? rule : HIDDEN)).join(' ');
}

/** Returns a directive's arguments for display, without secrets. A module's arguments and settings may be passwords. */
function shownWords(name: string, words: readonly string[]): string {
  if (name === 'loadmodule' && words.length > 1) return `${words[0]} ${HIDDEN}`;
  return name.includes('.') ? HIDDEN : shownValue(name, words.join(' '));
}

function includeOf(name: string, path: string): Include | undefined {
  if (name === 'aclfile' && path !== '') return { path, syntax: DIRECTIVES };
  if (name !== 'include') return undefined;
  const pattern = path.slice(path.lastIndexOf('/') + 1);
  if (!/[*?[]/.test(pattern)) return { path, syntax: DIRECTIVES };
  const takes = (entry: string) => matchesGlob(entry, pattern);
  return { path: directoryOf(path), syntax: DIRECTIVES, takes, isOptional: true };
}

function directiveLine(text: string): Line {
  if (/^[ \t\r]*(#|$)/.test(text)) return commentLine(text);
  const [first = '', ...words] = wordsOf(text);
  const name = first.toLowerCase();
  if (name === 'user') {
    const [user = '', ...rules] = words;
    const shown = `user ${user} ${shownRules(rules)}`;
    return { text, name: `user ${user}`, value: rules.join(' '), shown };
  }
  const line = { text, name, value: words.join(' '), shown: `${name} ${shownWords(name, words)}` };
  const include = includeOf(name, words[0] ?? '');
  return include === undefined ? line : { ...line, includes: [include] };
}

/** redis.conf, what it includes, and the file of the users. */
export const DIRECTIVES: Syntax = {
  needsAbsolutePaths: true,
  linesIn: (text) => splitLines(text).map(directiveLine),
};

/**
 * Normalises a setting's value, so that a file can be compared with CONFIG GET. Sizes such as `1kb` become bytes. A
 * word is lower-cased and its letters are sorted, since Redis has its own order for a set of flags.
 */
export function normaliseDirective(value: string): string {
  const [, digits, unit = ''] = /^(\d+)([kmg]b?)?$/.exec(value.toLowerCase()) ?? [];
  if (digits !== undefined) return `${Number(digits) * (UNITS[unit] ?? 1)}`;
  return /^[a-z$]+$/i.test(value) ? [...value.toLowerCase()].toSorted().join('') : value;
}
