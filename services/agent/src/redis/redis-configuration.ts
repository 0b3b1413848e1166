// Reads the host's own configuration of Redis, and makes the one with which koi starts the server.
import { globSync } from 'node:fs';
import { loginSettings, roleSettings } from '../core/redis/decided-settings.ts';
import { NOBODY, type RedisSettings } from '../core/redis/redis-snapshot.ts';
import { mayAccess, textOf } from '../io/owned-files.ts';

/** Files that include each other would have no end. */
const DEPTH_MAX = 8;

/** The addresses in `bind` at which koi reaches the server over loopback. */
const LOOPBACK = /^-?(\*|0\.0\.0\.0|127\.0\.0\.1|localhost)$/;

export type Configuration = ReadonlyMap<string, string>;

/** The last value of each setting in a file and in those that it includes. */
export function configurationIn(file: string): Configuration {
  return new Map(linesIn(file, 0));
}

function linesIn(file: string, depth: number): readonly (readonly [string, string])[] {
  // The running server does not need it, and Redis itself complains at its next start.
  if (!mayAccess(file, 'read')) return [];
  const lines = (textOf(file) ?? '').matchAll(/^[ \t]*([a-z][\w-]*)[ \t]+(.*\S)/gim);
  return [...lines].flatMap(([, word = '', rest = '']) => {
    const [name, value] = [word.toLowerCase(), rest.replace(/^(["'])([^"']*)\1$/, '$2')];
    if (name !== 'include' || depth === DEPTH_MAX) return [[name, value] as const];
    return globSync(value)
      .toSorted()
      .flatMap((included) => linesIn(included, depth + 1));
  });
}

export function wantsLog(configuration: Configuration): boolean {
  return configuration.get('appendonly')?.toLowerCase() === 'yes';
}

function quoted(text: string): string {
  const bytes = [...Buffer.from(text)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`);
  return `"${bytes.join('')}"`;
}

/** koi's settings follow the host's own. They are in no file, since they have the password. */
export function configurationText(settings: RedisSettings, writesLog: boolean): string {
  const bind = configurationIn(settings.configuration).get('bind') ?? '* -::*';
  const hasLoopback = bind.split(/[\s"']+/).some((address) => LOOPBACK.test(address));
  const decided = [
    ['requirepass', settings.password] as const,
    ...loginSettings(settings),
    ...roleSettings(settings),
  ];
  const lines = [
    `include ${quoted(settings.configuration)}`,
    'daemonize no',
    'supervised no',
    `port ${settings.port}`,
    `bind ${bind}${hasLoopback ? '' : ' 127.0.0.1'}`,
    `replicaof ${NOBODY.address} ${NOBODY.port}`,
    `appendonly ${writesLog ? 'yes' : 'no'}`,
    ...decided.map(([name, value]) => `${name} ${quoted(value)}`),
  ];
  return `${lines.join('\n')}\n`;
}
