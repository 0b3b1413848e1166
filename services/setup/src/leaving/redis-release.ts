// Gives Redis or Valkey to systemd. The agent's configuration.ts has what koi decides.
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Findings } from '@koi/lib/services/hand-back';
import { refused } from '@koi/lib/terminal/command-failure';
import { whyOtherPassword } from '../adding/redis-conf.ts';
import type { Said } from '../hosts/shell-host.ts';
import { call } from '../own-host/local-programs.ts';
import { waitUntil } from './release-wait.ts';
import { ServerFiles, withLastLine } from './released-files.ts';
import type { Leaver, Release } from './service-release.ts';
import { enableUnit, namesFile, propertyOf, startUnit, usableUnit } from './systemd-units.ts';

/** By default the agent gives the last dump three minutes, and then kills the server. */
const DUMP_MAX: Duration = 90_000;

/** Distributions use one name for the user, the directories and the unit. */
function userOf({ setting }: Leaver): string {
  return basename(setting('program')).replace(/-server$/, '');
}

function filesOf(leaver: Leaver): ServerFiles {
  return new ServerFiles(userOf(leaver), { mayUseRoot: true });
}

function passwordOf(leaver: Leaver): string {
  return filesOf(leaver).password(leaver.setting('password-file'));
}

function ask(leaver: Leaver, ...command: readonly string[]): Said {
  const { setting } = leaver;
  const login = ['--user', setting('user') || 'default', '-h', '127.0.0.1', '-p', setting('port')];
  return call([setting('program').replace(/server$/, 'cli'), '-e', ...login, ...command], {
    user: userOf(leaver),
    env: { REDISCLI_AUTH: passwordOf(leaver) },
  });
}

/** Undefined if the server lacks the command CONFIG. */
function settingOf(leaver: Leaver, name: string): string | undefined {
  const { succeeded, out } = ask(leaver, 'config', 'get', name);
  return succeeded ? (out.split('\n')[1] ?? '') : undefined;
}

function shows(leaver: Leaver, line: string): boolean {
  return ask(leaver, 'info').out.split(/\r?\n/).includes(line);
}

function inspect(leaver: Leaver): Findings {
  const user = userOf(leaver);
  const usual = existsSync(`/etc/${user}/${user}.conf`)
    ? `/etc/${user}/${user}.conf`
    : `/etc/${user}.conf`;
  const main = leaver.setting('configuration') || usual;
  filesOf(leaver).requireWritable(main);
  const units = [`${user}-server.service`, `${user}.service`].filter((unit) =>
    namesFile(unit, main),
  );
  if (units.some((unit) => propertyOf(unit, 'ActiveState') === 'active'))
    throw refused('koi has not taken this server over', 'remove the service there');
  if (leaver.role === 'parked') return { units: [], places: { main }, settings: {} };
  if (/^\ufeff|\r$/.test(passwordOf(leaver)))
    throw refused(
      `${leaver.setting('password-file')} has a byte-order mark or a line end of Windows, which clients may omit`,
      'remove those, and wait until koi is READY',
    );
  if (
    leaver.role === 'primary' &&
    settingOf(leaver, 'save') === undefined &&
    !shows(leaver, 'aof_enabled:1')
  )
    throw refused(
      'without the command CONFIG, koi cannot make sure that the server saves its data when it stops',
      `write "appendonly yes" into ${main}, and type \`koi-admin restart\``,
    );
  const lockOut = whyOtherPassword(main, {
    user: leaver.setting('user'),
    password: Buffer.from(passwordOf(leaver)).toString('latin1'),
    passwordFile: leaver.setting('password-file'),
  });
  if (lockOut !== undefined) throw refused(lockOut);
  // koi adds this address to a list that lacks loopback.
  const bind = /^[\w.:* -]+ 127\.0\.0\.1$/.exec(settingOf(leaver, 'bind') ?? '')?.[0];
  return {
    units: [usableUnit(units, `the server with ${main}`)],
    places: { main },
    settings: bind ? { bind } : {},
  };
}

/** The data have to outlast a restart, even if the server usually saves nothing. This dump proves that they can. */
async function prepare(leaver: Leaver): Promise<void> {
  if (leaver.role !== 'primary') return;
  const info = () => answerOf(ask(leaver, 'info'));
  const isIdle = () => !/^(rdb_bgsave|aof_rewrite)_in_progress:1/m.test(info());
  await waitUntil(isIdle, 'the server still saves');
  const said = ask(leaver, 'config', 'get', 'save');
  // Without CONFIG the server has the log that its file names. Otherwise that log may be unused after the restart.
  if (/unknown command|NOPERM/.test(said.errors + said.out)) return;
  const [, savePoints = ''] = answerOf(said).split('\n');
  await waitUntil(() => beginDump(leaver), 'the server still saves');
  const began = performance.now();
  await waitUntil(isIdle, 'the server still saves');
  if (!info().includes('rdb_last_bgsave_status:ok'))
    throw refused('the server cannot save its data: its log says why');
  if (performance.now() - began > DUMP_MAX && !shows(leaver, 'aof_enabled:1'))
    throw refused(
      'a dump takes so long that the stop could end the last one, and lose writes',
      'write "appendonly yes" into redis.conf: koi turns the log on within seconds',
    );
  // Only now: with this setting, a server whose dump has failed would refuse all writes.
  if (savePoints === '') answerOf(ask(leaver, 'config', 'set', 'save', '3600 1'));
}

/** Returns false if the server has just begun a dump, a copy or a new log by itself. */
function beginDump(leaver: Leaver): boolean {
  const said = ask(leaver, 'bgsave');
  if (/already in progress|Another child process/.test(said.errors + said.out)) return false;
  answerOf(said);
  return true;
}

/** Throws if the command has failed. */
function answerOf({ succeeded, out, errors }: Said): string {
  if (succeeded) return out;
  throw refused(
    `koi cannot make sure that the server saves its data: ${errors || out}`,
    'type the command again when the server answers',
  );
}

function quoted(text: string): string {
  const escaped = (byte: string) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `"${Buffer.from(text)
    .toString('latin1')
    .replace(/[^\w./+=-]/g, escaped)}"`;
}

/** A parked server has a master too, so that it takes no writes if somebody starts it. */
export function redisText(
  leaver: Pick<Leaver, 'role' | 'address' | 'setting'>,
  password: string,
  bind?: string,
): string {
  const { role, address, setting } = leaver;
  return [
    '# Written by koi-setup hand-back. These settings override those above the line that includes this file.',
    `port ${setting('port')}`,
    ...(bind === undefined ? [] : [`bind ${bind}`]),
    `requirepass ${quoted(password)}`,
    `masterauth ${quoted(password)}`,
    ...(setting('user') === '' ? [] : [`masteruser ${quoted(setting('user'))}`]),
    role === 'primary' ? 'replicaof no one' : `replicaof ${address} ${setting('port')}`,
    'replica-read-only yes',
    'min-replicas-to-write 0',
    '',
  ].join('\n');
}

async function release(
  leaver: Leaver,
  { units: [unit], places, settings }: Findings,
): Promise<readonly string[]> {
  const { main = '' } = places;
  const file = join(dirname(main), 'after-koi.conf');
  filesOf(leaver).write(file, redisText(leaver, passwordOf(leaver), settings['bind']));
  filesOf(leaver).edit(main, (text) => withLastLine(text, `include ${quoted(file)}`));
  if (unit === undefined) return [];
  enableUnit(unit);
  await startUnit(unit, () => shows(leaver, 'loading:0'));
  return [`${file} has the password and the role`];
}

export const REDIS: Release = {
  needsTrial: true,
  inspect,
  prepare,
  release,
  follows: (leaver) => shows(leaver, 'master_link_status:up'),
};
