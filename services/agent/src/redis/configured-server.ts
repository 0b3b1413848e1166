// Redis' part in the copy of a configuration. It cannot reload its files.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { CopyRequest } from '@koi/lib/services/configuration-copy';
import {
  type ConfiguredServer,
  NOT_RUNNING,
  type Stage,
} from '../configuration/configured-server.ts';
import { lastValue, type Tree } from '../configuration/core/configuration-tree.ts';
import { restartNotes } from '../configuration/core/restart-notes.ts';
import { changedSince } from '../configuration/disk-files.ts';
import { REDIS_SETTINGS, type RedisSettings } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import { textOf } from '../io/owned-files.ts';
import { isProgramMissing, runProgram } from '../io/programs.ts';
import { becomesTrue, within } from '../io/waiting.ts';
import { configurationIn } from './configuration.ts';
import { publicErrors, publicLogLine } from './core/public-texts.ts';
import { DIRECTIVES, normaliseDirective, REDIS_RULES } from './core/syntax.ts';
import { packagedConfigurationOf } from './instance.ts';
import { RedisConnection, socketDriverFor } from './session.ts';

const TRIAL_MAX: Duration = 30_000;
const ANSWER_MAX: Duration = 10_000;

/** koi sets these itself, or they have several lines. */
const NOT_COMPARED =
  /^(port|requirepass|min-(replicas|slaves)-.*|(replica|slave)-(read-only|ignore-.*)|save|client-output-buffer-limit)$/;

function usesTls(tree: Tree): boolean {
  const hasPort = (lastValue(tree, 'tls-port') ?? '0') !== '0';
  return hasPort || lastValue(tree, 'tls-replication')?.toLowerCase() === 'yes';
}

/**
 * Returns the reasons why Redis would not start with the staged files, or none. Redis has no option that checks a file,
 * so this starts a server without data, port or master.
 */
async function tryFiles(
  { program }: RedisSettings,
  file: string,
  stage: Stage,
): Promise<readonly string[]> {
  const { directory, tree, lacksFiles } = stage;
  const [entry, log] = [join(directory, 'entry.conf'), join(directory, 'log')];
  const lines = [
    `include "${directory}${file}"`,
    ...['daemonize no', 'supervised no', 'port 0', 'tls-port 0', 'replicaof no one'],
    ...['save ""', 'appendonly no', 'syslog-enabled no', 'loglevel notice'],
    // This makes it load its certificates.
    `tls-replication ${usesTls(tree) && !lacksFiles ? 'yes' : 'no'}`,
    `dir ${directory}`,
    `logfile ${log}`,
    `pidfile ${directory}/pid`,
    `unixsocket ${directory}/socket`,
  ];
  writeFileSync(entry, `${lines.join('\n')}\n`);
  const ending = new AbortController();
  let errors: string | undefined;
  const running = runProgram(program, [entry], { signal: ending.signal, limit: TRIAL_MAX }).then(
    (end) => {
      errors = end.errors;
    },
    (error) => (ending.signal.aborted ? undefined : Promise.reject(error)),
  );
  const isReady = () => /ready to accept connections/i.test(textOf(log) ?? '');
  await becomesTrue(() => errors !== undefined || isReady(), {
    limit: TRIAL_MAX,
    signal: ending.signal,
  });
  ending.abort();
  await running;
  if (isReady()) return [];
  if (errors && isProgramMissing(program, errors))
    return [`${program} is not installed on this host: install it`];
  if (errors) return publicErrors(errors, configurationIn(`${directory}${file}`).lines);
  const warnings = [...(textOf(log) ?? '').matchAll(/^\d+:\w .*? # (.*)/gm)].map(
    ([, text = '']) => text,
  );
  const causes = warnings.filter(
    (text) => !/^(warning|oO0|Redis version|Configuration|Server init)/i.test(text),
  );
  const aclFile = lastValue(tree, 'aclfile');
  const isAboutUsers = aclFile && causes.some((text) => text.includes('ACL'));
  const why = isAboutUsers
    ? `correct the users in ${aclFile}`
    : causes.map(publicLogLine).join('; ');
  return [`Redis fails to start with this configuration: ${why}`];
}

/** Asks the running server for its settings, and returns notes on the changes in the files that need a restart. */
async function restartsOf({ port, user }: RedisSettings, password: string, tree: Tree) {
  using connection = new RedisConnection(socketDriverFor({ address: '127.0.0.1', port }, () => {}));
  try {
    await connection.connect();
  } catch (error) {
    if (hasCode(error, 'ECONNREFUSED')) return [NOT_RUNNING];
    throw error;
  }
  await connection.logIn({ user, password });
  const uptime = /^uptime_in_seconds:(\d+)/m.exec(
    `${await connection.send('INFO', 'server')}`,
  )?.[1];
  return restartNotes({
    changed: changedSince(tree, Date.now() - Number(uptime) * 1_000),
    lines: tree.lines.filter(
      ({ name }) =>
        REDIS_RULES.kindOf(name) === 'shared' && !NOT_COMPARED.test(name) && !name.includes('.'),
    ),
    running: (await connection.config()) ?? new Map(),
    plain: normaliseDirective,
  });
}

/**
 * Describes this host's Redis for `koi-setup copy-config`: its files, and how to check them. Throws if the
 * configuration file is missing.
 */
export async function findRedis({ service, password }: CopyRequest): Promise<ConfiguredServer> {
  const settings = settingsOf(REDIS_SETTINGS, service.settings);
  const file = settings.configuration || packagedConfigurationOf(settings.program);
  if (!existsSync(file)) throw new Error(`${file} does not exist: install ${settings.program}`);
  return {
    rules: REDIS_RULES,
    differs: settings.differs,
    roots: [{ role: 'configuration', path: file, syntax: DIRECTIVES, isRoots: true }],
    version: 'Redis',
    data: configurationIn(file).directory,
    opensFile: (_, tree) => usesTls(tree),
    mistakes: (stage) => tryFiles(settings, file, stage),
    reload: (tree) => within(ANSWER_MAX, restartsOf(settings, password, tree)),
  };
}
