// Reads redis.conf as far as koi-setup has to, and lets the server listen on the network.
import { hash } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { textIn, type Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { guardedText, readGuarded, writeGuarded } from './guarded-file.ts';

const INCLUDE_DEPTH_MAX = 10;
const LOOPBACK = /^-?(127\.[\d.]+|::1|localhost)$/;
const ALL_ADDRESSES = 'bind * -::*';
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** The values of each setting or `user NAME`, as its last line has them. Each character is a byte. */
export type RedisConf = ReadonlyMap<string, readonly string[]>;

/** Distributions use one name for the user and the directories. */
export function redisOwnerOf(written: Written): string {
  return basename(textIn(written, 'program') || 'redis-server', '-server');
}

/** Earlier packages of Red Hat's family have no directory for it. */
export function redisFileOf(written: Written): string {
  const owner = redisOwnerOf(written);
  const [usual, earlier] = [`/etc/${owner}/${owner}.conf`, `/etc/${owner}.conf`];
  return textIn(written, 'configuration') || (existsSync(usual) ? usual : earlier);
}

function wordsIn(line: string): readonly string[] {
  const words = line.matchAll(/"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|[^ \t\r]+/g);
  const unescaped = (_: string, code: string) =>
    code.length > 1
      ? String.fromCharCode(Number.parseInt(code.slice(1), 16))
      : (ESCAPES[code] ?? code);
  return [...words].map(
    ([word, double, single]) =>
      double?.replaceAll(/\\(x[\da-fA-F]{2}|.)/g, unescaped) ??
      single?.replaceAll("\\'", "'") ??
      word,
  );
}

export function readRedisConf(file: string): RedisConf {
  const values = new Map<string, readonly string[]>();
  const read = (path: string, depth: number) => {
    for (const line of (guardedText(path) ?? '').split('\n')) {
      const [name = '#', ...words] = wordsIn(line);
      if (name.startsWith('#')) continue;
      if (name.toLowerCase() === 'user') values.set(`user ${words[0]}`, words.slice(1));
      else values.set(name.toLowerCase(), words);
      if (name.toLowerCase() !== 'include' || depth >= INCLUDE_DEPTH_MAX) continue;
      const pattern = resolve('/', values.get('dir')?.[0] ?? '', words[0] ?? '');
      for (const included of globSync(pattern).toSorted()) read(included, depth + 1);
    }
  };
  read(file, 0);
  return values;
}

/** Empty: it has none. */
export function redisPasswordOf(written: Written): string {
  return readRedisConf(redisFileOf(written)).get('requirepass')?.[0] ?? '';
}

/**
 * Why a server that starts with these files would not demand koi's password, with the remedy. Redis reads its users
 * last: an aclfile cancels `requirepass` even if it lacks the user default, and so does a line from CONFIG REWRITE.
 */
export function whyOtherPassword(
  file: string,
  { user, password, passwordFile }: Readonly<Record<'user' | 'password' | 'passwordFile', string>>,
): string | undefined {
  const conf = readRedisConf(file);
  const [named = ''] = conf.get('aclfile') ?? [];
  const aclFile = named && resolve('/', conf.get('dir')?.[0] ?? '', named);
  const key = `user ${user || 'default'}`;
  const rules = aclFile === '' ? conf.get(key) : (readRedisConf(aclFile).get(key) ?? []);
  if (rules === undefined) return undefined;
  const kept = rules.slice(
    rules.findLastIndex((rule) => /^(nopass|reset(pass)?)$/i.test(rule)) + 1,
  );
  const forms = [`>${password}`, `#${hash('sha256', Buffer.from(password, 'latin1'))}`];
  if (password !== '' && kept.some((rule) => forms.includes(rule))) return undefined;
  const cause = `the ${key} in ${aclFile || file} lacks koi's password, and requirepass has no effect then`;
  const line = `${key} on >PASSWORD ~* &* +@all`;
  return `${cause}: give it the line \`${line}\` there, with the PASSWORD that ${passwordFile} has`;
}

export function isLocalOnly(conf: RedisConf): boolean {
  return conf.get('bind')?.every((address) => LOOPBACK.test(address)) === true;
}

/** Other addresses than loopback are somebody's choice, and stay. */
export function openRedis(written: Written): void {
  const file = redisFileOf(written);
  const found = readGuarded(file);
  if (found === undefined) throw refused(`${file} does not exist`);
  if (!isLocalOnly(readRedisConf(file))) return;
  const text = found.bytes.toString('latin1').replaceAll(/^[ \t]*bind[ \t].*$/gim, ALL_ADDRESSES);
  writeGuarded(file, text, found.stats);
  // An included file has the last word.
  if (isLocalOnly(readRedisConf(file)))
    writeGuarded(file, `${text}\n${ALL_ADDRESSES}\n`, found.stats);
}
