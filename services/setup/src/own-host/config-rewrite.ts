// Changes this host's koi.yaml, if the result is valid. It keeps its owner and its mode.

import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { text as streamText } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import { replaceFile } from '@koi/lib/base/replace-file';
import { hasVote } from '@koi/lib/config/config';
import { hostOf } from '@koi/lib/config/config-address';
import { ConfigError } from '@koi/lib/config/config-error';
import { parseConfig } from '@koi/lib/config/config-file';
import { unsafeFileProblems } from '@koi/lib/config/config-safety';
import { parseBoolean } from '@koi/lib/config/config-value';
import { canStart } from '@koi/lib/config/script-check';
import { parseYaml } from '@koi/lib/config/yaml-parser';
import { Written } from '@koi/lib/services/host-inventory';
import { commandOf, type Stage } from '@koi/lib/services/major-upgrade';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { configFailure, configFile, readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { isAlias, isMap, isSeq } from 'yaml';
import { ownAddressLike, readNode } from '../pki/node-address.ts';
import { withSettings } from './host-settings.ts';
import { storedUpgrade } from './postgresql-service.ts';
import { withTimes } from './timing-section.ts';
import { readTimes } from './wanted-times.ts';

type ConfigEdit = (text: string, file: string) => string;

async function rewriteConfig(session: CommandRun, change: ConfigEdit): Promise<void> {
  const { file, text } = changedConfig(session, change);
  const found = statSync(file);
  await replaceFile(file, text, { mode: found.mode, owner: found });
}

/** Returns the path of koi.yaml and its text after the change, without writing it. Throws if that text is not valid. */
function changedConfig(session: CommandRun, change: ConfigEdit) {
  const file = realpathSync(configFile(session));
  const present = readFileSync(file, 'utf8');
  try {
    const text = change(present, file);
    return { file, text, config: parseConfig(text, file, hostname()) };
  } catch (error) {
    throw configFailure(file, error);
  }
}

/**
 * `write-electors NAME=ADDRESS,PRIORITY...`: replaces the elector list in this host's koi.yaml. The rest of the
 * file stays as it is, byte for byte.
 */
export const writeElectors: Run = async (session, entries) => {
  await rewriteConfig(session, (text, file) => withElectors(text, entries, file));
};

function entryText(entry: string): string {
  const [, node = '', priority] = /^(.+=.+),(-?\d+)$/.exec(entry) ?? [];
  if (priority === undefined) throw misused(`${entry}: must be NAME=ADDRESS,PRIORITY`);
  const { name, address } = readNode(node);
  return `{ name: ${/^[a-z][\w.-]*$/i.test(name) ? name : `"${name}"`}, address: "${address}", priority: ${priority} }`;
}

/**
 * Returns the text of a koi.yaml with its elector list replaced by `nodes`, each NAME=ADDRESS,PRIORITY. Throws if it
 * has no such list. `file` only names it in the error.
 */
export function withElectors(text: string, nodes: readonly string[], file: string): string {
  const entries = nodes.map(entryText);
  const list = parseYaml(text, file).get('electors', true);
  if (!isSeq(list) || !list.range) throw refused(`${file} has no list of electors`);
  const [start, end] = list.range;
  const indent = ' '.repeat(start - text.lastIndexOf('\n', start) - 1);
  const written = list.flow
    ? `[${entries.join(', ')}]`
    : `${entries.map((entry) => `- ${entry}`).join(`\n${indent}`)}\n`;
  return `${text.slice(0, start)}${written}${text.slice(end)}`;
}

/**
 * `write-listen ADDRESS:PORT`: sets http.listen in this host's koi.yaml to that port, at this host's own address in the
 * network of ADDRESS. ADDRESS is another host's address, or one that this host has had.
 */
export const writeListen: Run = async (session, [model = '']) => {
  const own = await ownAddressLike(model).catch((error) => {
    throw refused(
      `this host has no address in the network of ${hostOf(model)}: ${messageOf(error)}`,
      'connect it to that network, or set http.listen in its koi.yaml',
    );
  });
  await rewriteConfig(session, (text) => {
    const document = parseYaml(text, 'koi.yaml');
    if (document.getIn(['http', 'listen']) === own) return text;
    if (!isMap(document.get('http'))) document.delete('http');
    document.setIn(['http', 'listen'], own);
    return document.toString({ lineWidth: 0 });
  });
  session.terminal.out(`it serves HTTP at ${own}\n`);
};

/**
 * `write-without SERVICE...`: records in this host's koi.yaml that it lacks these services on purpose, and makes it
 * passive, so that it never becomes master.
 */
export const writeWithout: Run = async (session, services) => {
  const { differs } = (await readConfig(session)).runner;
  await rewriteConfig(session, (text) => {
    const document = parseYaml(text, 'koi.yaml');
    if (!isMap(document.get('runner'))) document.delete('runner');
    document.setIn(['runner', 'mode'], 'passive');
    document.setIn(['runner', 'differs'], [...new Set([...differs, ...services])]);
    return document.toString({ lineWidth: 0 });
  });
};

/**
 * `write-notify KIND`: sets `notify.people` in this host's koi.yaml to the webhook or program on the standard input, or
 * turns notifications off. Every user can read koi.yaml, so a webhook's URL goes into a file of its own.
 */
export const writeNotify: Run = async (session, [kind]) => {
  const given = kind === 'none' ? undefined : await streamText(process.stdin);
  if (given === '') throw misused('the receiver is missing on the standard input');
  if (given !== undefined && kind === 'program' && !canStart(given))
    throw refused(
      `${given} is not an executable file on this host`,
      'install it on each host first',
    );
  const file = join(dirname(configFile(session)), 'webhook');
  if (kind === 'webhook') {
    // The package gives this directory to root and to the elector's group.
    const owner = statSync(join(dirname(file), 'tls'));
    await replaceFile(file, `${given}\n`, { mode: 0o640, owner });
  }
  await rewriteConfig(session, (text) =>
    withReceiver(text, kind === 'webhook' ? `file:${file}` : given),
  );
};

/** Returns the text of a koi.yaml with this value of `notify.people`. Without one, other receivers stay. */
export function withReceiver(text: string, people: string | undefined): string {
  const document = parseYaml(text, 'koi.yaml');
  const before = document.get('notify');
  // The short form names a program for all decisions.
  const program =
    typeof before === 'string' && before !== '' && parseBoolean(before) !== false
      ? { program: before }
      : {};
  if (!isMap(before)) document.set('notify', document.createNode(program));
  if (people === undefined) document.deleteIn(['notify', 'people']);
  else document.setIn(['notify', 'people'], people);
  const hasReceiver = ['people', 'webhook', 'program'].some((key) =>
    document.hasIn(['notify', key]),
  );
  if (!hasReceiver) document.set('notify', 'off');
  return document.toString({ lineWidth: 0 });
}

/**
 * `write-settings`: gives this host's koi.yaml the settings on the standard input, as JSON. It refuses what would keep
 * a daemon from starting, or leave it without a program that it needs.
 */
export const writeSettings: Run = async (session) => {
  const wanted = parseMessage(Written, await streamText(process.stdin), 'the settings');
  const change: ConfigEdit = (text) => withSettings(text, wanted);
  const { file, config } = changedConfig(session, change);
  const problems = await unsafeFileProblems(config);
  if (problems.length > 0) throw configFailure(file, new ConfigError(problems));
  const { notify, runner } = config;
  const receivers = hasVote(config) ? [notify?.people, ...(notify?.decisions ?? [])] : [];
  const programs = receivers.flatMap((one) => (one?.kind === 'program' ? one.file : []));
  // A witness has no use for a fence hook.
  const fence = existsSync(runner.socket) ? (runner.fence ?? []) : [];
  const missing = programs.concat(fence).find((program) => !canStart(program));
  if (missing !== undefined)
    throw refused(
      `${missing} is not an executable file on this host`,
      'install it on each host first',
    );
  await rewriteConfig(session, change);
};

/**
 * `write-watchdog [DEVICE]`: sets runner.watchdog in this host's koi.yaml, or removes it without a device. With --check
 * it only fails if the file cannot take that change.
 */
export const writeWatchdog: Run<{ readonly check?: boolean }> = async (
  session,
  [device],
  { check },
) => {
  const change: ConfigEdit = (text, file) => withWatchdog(text, device, file);
  if (check) changedConfig(session, change);
  else await rewriteConfig(session, change);
};

/**
 * Returns the text of a koi.yaml with this watchdog, or without one. Throws if `runner` is an alias, since the change
 * would reach other keys. `file` only names the text in the error.
 */
export function withWatchdog(text: string, device: string | undefined, file: string): string {
  const document = parseYaml(text, file);
  const section = document.get('runner');
  if (isAlias(section))
    throw refused(`\`runner\` in ${file} is a YAML alias`, 'write it as plain keys and values');
  if (document.getIn(['runner', 'watchdog']) === device) return text;
  if (isMap(section) && device === undefined) section.delete('watchdog');
  if (!isMap(section) || section.items.length === 0) document.delete('runner');
  if (device !== undefined) document.setIn(['runner', 'watchdog'], device);
  return document.toString({ lineWidth: 0 });
}

/**
 * The stages of a major upgrade in which the times may change. In all others the upgrade relies on koi to start and
 * stop servers, which it does not in maintenance.
 */
const AT_REST: readonly Stage[] = ['upgraded', 'finished', 'gone-back'];

/**
 * `write-times PRESET [KEY=VALUE...]`: writes the protocol times into this host's koi.yaml. With --check it writes
 * nothing: it fails if this host cannot take them now, and prints which keys it would remove.
 */
export const writeTimes: Run<{ readonly check?: boolean }> = async (session, words, { check }) => {
  const wanted = readTimes(words);
  await readConfig(session);
  if (!check)
    return void (await rewriteConfig(session, (text, file) => withTimes(text, wanted, file).text));
  const upgrade = storedUpgrade();
  if (upgrade !== undefined && !AT_REST.includes(upgrade.stage))
    throw refused(
      `the upgrade to PostgreSQL ${upgrade.version} is in progress`,
      `wait for it to finish, or continue it with \`${commandOf(upgrade)}\``,
    );
  changedConfig(session, (before, file) => {
    const { text, removed } = withTimes(before, wanted, file);
    for (const setting of removed) session.terminal.out(`removes timing.${setting}\n`);
    return text;
  });
  return undefined;
};
