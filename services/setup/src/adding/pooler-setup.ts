// Gives a new installation of PgBouncer its first configuration. The users go into userlist.txt next to pgbouncer.ini:
// the pooler's user may change that file, so root follows no path in it (A1).
import { dirname, join } from 'node:path';
import type { FoundPooler } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { readGuarded, writeGuarded } from './guarded-file.ts';

/** With md5, PgBouncer uses SCRAM for each user that has such a hash. */
const FIRST_SETTINGS = { pool_mode: 'transaction', auth_type: 'md5' };

function usersFileOf(file: string): string {
  return join(dirname(file), 'userlist.txt');
}

function statementsIn(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.replaceAll(/^[ \t]+|[ \t\r]+$/g, ''))
    .filter((line) => /^[^#;]/.test(line));
}

export function poolerIn(ini: string): FoundPooler {
  const statements = statementsIn(ini);
  const afterHeading =
    statements[statements.findIndex((line) => line.startsWith('[databases]')) + 1];
  const hasDatabase = /^[^[]/.test(afterHeading ?? '');
  const ports = statements.flatMap((line) => /^listen_port\s*=\s*(\d+)/.exec(line)?.[1] ?? []);
  return {
    port: Number(ports.at(-1) ?? 6432),
    isConfigured: hasDatabase || statements.some((line) => line.startsWith('%include')),
  };
}

/** The configuration of a new installation, for all databases of the primary. */
export function firstPoolerIni(ini: string, file: string): string {
  const settings = { ...FIRST_SETTINGS, auth_file: usersFileOf(file) };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}`);
  const old = new RegExp(`^[ \\t]*(${Object.keys(settings).join('|')})[ \\t]*=.*\\n?`, 'gm');
  const text = /^\[databases\]/m.test(ini) ? ini : `[databases]\n${ini}`;
  return text
    .replaceAll(old, '')
    .replace(/^\[databases\].*$/m, (heading) => `${heading}\n* =`)
    .replace(/^\[pgbouncer\].*$/m, (heading) => [heading, ...lines].join('\n'));
}

/** The lines of userlist.txt, with one character for each byte. `input`: names and hashes, as JSON. */
function userLinesIn(input: string): readonly string[] {
  let logins: readonly (readonly string[])[];
  try {
    // A login may print other lines before it.
    logins = JSON.parse(input.trimEnd().split('\n').at(-1) ?? '');
  } catch {
    // The parser's message would repeat a part of its input.
    throw refused("PostgreSQL's users have not arrived whole");
  }
  const quoted = (text: string) => `"${text.replaceAll('"', '""')}"`;
  // A name with a line end could write another user's line.
  const harmless = logins.filter((login) => !/\p{Cc}/u.test(login.join('')));
  return harmless.map((login) => Buffer.from(login.map(quoted).join(' ')).toString('latin1'));
}

/** Users that somebody has entered stay. pgbouncer.ini comes last: with it, the host counts as configured. */
export function configurePooler(file: string, input: string): void {
  const lines = userLinesIn(input);
  const found = readGuarded(file);
  if (found === undefined) throw refused(`${file} does not exist`);
  const ini = found.bytes.toString('latin1');
  if (poolerIn(ini).isConfigured) return;
  const users = readGuarded(usersFileOf(file));
  const before = (users?.bytes.toString('latin1') ?? '').replace(/[^\n]$/, '$&\n');
  const nameIn = (line: string) => /^"(?:[^"]|"")*"/.exec(line)?.[0];
  const known = statementsIn(before).map(nameIn);
  const added = lines.filter((line) => !known.includes(nameIn(line))).map((line) => `${line}\n`);
  const { uid, gid } = (users ?? found).stats;
  writeGuarded(usersFileOf(file), before + added.join(''), { uid, gid, mode: 0o640 });
  writeGuarded(file, firstPoolerIni(ini, file), found.stats);
}
