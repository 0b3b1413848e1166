// The program behind `koi-admin try`: it finds the service, tries it and prints the findings. It exits with 0
// if there are none, with 1 if there are, and with 130 if it was interrupted.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { escapeControlCharacters, escapeInJson } from '@koi/lib/base/escape-control-characters';
import { groupOfFolder } from '@koi/lib/base/group-name';
import type { Config } from '@koi/lib/config/config';
import { ConfigError } from '@koi/lib/config/config-error';
import { loadSafeConfig } from '@koi/lib/config/config-safety';
import { tolerateClosedOutput } from '@koi/lib/daemon/signals';
import { objectionByOthers } from '@koi/lib/services/service-clashes';
import { parseName, whyNameIsIgnored } from '@koi/lib/services/service-entry';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import {
  createFolderReader,
  readLoneService,
  servicesElsewhere,
} from '@koi/lib/services/services-folder';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { groupDirectoriesOf } from '../io/service-places.ts';
import { dryRun } from './dry-run.ts';
import { refuseWrongHosts } from './named-hosts.ts';
import { runTrial } from './trial.ts';
import { askForNewService, askPermission, TrialRefusal } from './trial-permission.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `koi-admin try`: tests a service's scripts, prints the findings, and exits with 0 if it has passed, 130 if
 * interrupted, or else 1. `args`: `--config FILE [--json] [--only-here] [--dry-run] [--group GROUP] SERVICE`.
 */
export async function tryService(args: readonly string[]): Promise<never> {
  tolerateClosedOutput();
  const { values, positionals } = parseArgs({
    args: [...args],
    options: {
      config: { type: 'string', default: '' },
      json: { type: 'boolean', default: false },
      'only-here': { type: 'boolean', default: false },
      'dry-run': { type: 'boolean', default: false },
      group: { type: 'string' },
    },
    allowPositionals: true,
  });
  const [service = ''] = positionals;
  const directory = mkdtempSync(join(tmpdir(), 'koi-try-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  try {
    const config = await loadSafeConfig(values.config, { daemon: 'runner' });
    const { entry, group, isLive } = await locate(config, service, values.group);
    const setting = { config, entry, group, directory, onInterrupt };
    const say = (text: string) => void (values.json || process.stdout.write(text));
    for (const warning of await refuseWrongHosts(setting)) say(`warning: ${warning}\n`);
    if (values['dry-run']) {
      const code = await dryRun(setting);
      process.exit(code === null ? 130 : Math.min(code, 1));
    }
    refuseUntriable(entry);
    const ask = isLive ? askPermission : askForNewService;
    const permission = await ask(config, entry.name, values['only-here'], group);
    let isInterrupted = false;
    onInterrupt(() => {
      isInterrupted = true;
    });
    const result = await runTrial(setting, permission, say);
    await permission.release();
    const text = values.json ? escapeInJson(JSON.stringify(result, null, 2)) : describe(result);
    process.stdout.write(`${text}\n`);
    process.exit(isInterrupted ? 130 : result.passed ? 0 : 1);
  } catch (error) {
    if (!(error instanceof TrialRefusal || error instanceof ConfigError)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exit(1);
  }
}

function onInterrupt(interrupt: () => void): void {
  for (const signal of SIGNALS) process.on(signal, interrupt);
  // koi-admin keeps this input open while it runs.
  process.stdin.once('end', interrupt).resume();
}

/**
 * Finds the service to try, and its group. `service`: a name in the services directory, or the path of a service that
 * may be elsewhere. `isLive`: it is in the services directory.
 */
async function locate(config: Config, service: string, named: string | undefined) {
  const path = resolve(service);
  const name = service.includes('/') ? basename(path) : service;
  const group = named ?? (await groupWith(config, name));
  const { servicesDirectory } = groupDirectoriesOf(config, group);
  const isLive =
    !service.includes('/') ||
    (dirname(path) === servicesDirectory && whyNameIsIgnored(name) === '');
  const entry = isLive
    ? await findService(servicesDirectory, name)
    : await readNewService(path, servicesDirectory);
  if (entry.objection !== undefined) throw new TrialRefusal(`${entry.name}: ${entry.objection}`);
  const clash = await objectionByOthers(entry, config.runner.servicesDirectory);
  if (clash !== undefined) throw new TrialRefusal(clash);
  return { entry, group, isLive };
}

async function readNewService(path: string, servicesDirectory: string): Promise<FolderEntry> {
  const problems: string[] = [];
  const entry = await readLoneService(path, agentFoldersOf(servicesDirectory), problems);
  if (entry !== undefined && entry.remark === undefined) return entry;
  throw new TrialRefusal(
    [`${path} is not a service`, ...problems].map(escapeControlCharacters).join('\n'),
  );
}

/** The group that contains a service, if any. */
async function groupWith({ runner }: Config, service: string): Promise<string | undefined> {
  const { servicesDirectory: directory } = runner;
  const folder = (await servicesElsewhere(directory)).get(parseName(service).name);
  return folder && groupOfFolder(basename(folder));
}

/** Finds a service by its name, with or without its priority. */
async function findService(servicesDirectory: string, name: string): Promise<FolderEntry> {
  const problems: string[] = [];
  const log = { warn: (text: string) => void problems.push(text) };
  const contents = await createFolderReader(servicesDirectory, log).read();
  if (contents.kind === 'folder-failed') {
    throw new TrialRefusal(`services directory ${servicesDirectory}: ${contents.reason}`);
  }
  const { services } = contents;
  const entry = services.find((one) => one.name === name || basename(pathOf(one)) === name);
  if (entry === undefined) {
    const names = services.map((one) => one.name).join(', ');
    const known = names === '' ? 'it has none' : `known services: ${names}`;
    const hints = problems.filter((text) => text.includes(name));
    const text = `there is no service "${name}" in ${servicesDirectory}: ${known}`;
    throw new TrialRefusal([text, ...hints].map(escapeControlCharacters).join('\n'));
  }
  return entry;
}

/**
 * Throws a `TrialRefusal` if the service is disabled or could not be taken down. A dry run skips this check, since it
 * starts nothing.
 */
function refuseUntriable({ name, place, noWayDown, disabled }: FolderEntry): void {
  if (noWayDown !== undefined) throw new TrialRefusal(`${name}: ${noWayDown}`);
  if (!disabled || place.kind === 'executable') return;
  const file = join(place.directory, 'disabled');
  throw new TrialRefusal(`${name} is disabled\nremove ${file} to try it`);
}

function describe(result: Awaited<ReturnType<typeof runTrial>>): string {
  const { service, passed, findings, untried } = result;
  const lines = findings.map((finding) => `- ${finding}`);
  if (untried !== '') lines.push(`promote and demote were not tried: ${untried}`);
  if (passed) lines.push(`${service} has passed${untried === '' ? '' : ' as a standby'}`);
  return `\n${lines.join('\n')}`;
}
