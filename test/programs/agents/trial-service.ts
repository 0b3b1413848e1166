// Runs the scripts of one service on one host without koi-runner, but in the same way: the environment has only the
// variables that koi-service(7) describes.
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { keepLogs, keepText } from '@koi/lib/base/kept-logs.fixture';
import { ACTIONS } from '@koi/lib/base/service-action';
import { callDirectly } from './direct-call.ts';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** A setting as in koi-service.yaml; a list is one with several words. */
export type Settings = Readonly<Record<string, string | readonly string[]>>;

/** The exit code and the output of a script. */
export interface ScriptEnd {
  readonly code: number;
  readonly said: string;
}

export interface TrialOptions {
  /** Absent for a service with its own scripts. */
  readonly agent?: string;
  readonly settings?: Settings;
  /** The path of its output among the kept logs. Default: one that names its folder and its host. */
  readonly keptAs?: string;
  /** The command prefix that runs a script on another host, such as one that enters a network namespace. */
  readonly enter?: readonly string[];
  /** That prefix changes the environment or the files, so even a resident agent is only called through its scripts. */
  readonly needsScripts?: boolean;
}

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** A script that takes longer hangs. */
const scriptMax = 60_000;

export class TrialService {
  /** The folder with all files of the service. */
  readonly folder: string;
  readonly #options: TrialOptions;
  /** The host of the last command. */
  #host = 'a';

  constructor(options: TrialOptions, folder = mkdtempSync(join(tmpdir(), 'koi-agent-'))) {
    this.folder = folder;
    this.#options = options;
    for (const name of ['service', 'tell/50-trial', 'tell/ask']) {
      mkdirSync(join(this.folder, name), { recursive: true });
    }
  }

  /** The same service with changed settings. */
  with(settings: Settings): TrialService {
    const changed = { ...this.#options.settings, ...settings };
    return new TrialService({ ...this.#options, settings: changed }, this.folder);
  }

  get settings(): Settings {
    return this.#options.settings ?? {};
  }

  /** The folder in which scripts report to koi. */
  get tell(): string {
    return join(this.folder, 'tell', '50-trial');
  }

  /** The file in which agents keep data until the host boots. */
  get memory(): string {
    return `/run/koi-${basename(this.folder)}-a-trial`;
  }

  /** The environment that koi-runner would give to a script. */
  environment(action: string, changes: Readonly<Record<string, string>> = {}) {
    const { agent, settings = {} } = this.#options;
    return {
      ...scriptEnvironment(action, settings),
      KOI_CLUSTER: basename(this.folder),
      KOI_TELL: this.tell,
      KOI_AGENT: agent === undefined ? '' : join(ROOT, 'agents', agent),
      ...changes,
    };
  }

  /** The process of its resident agent. NaN: there is none. */
  get agentId(): number {
    const file = join(this.tell, 'agent/process');
    return Number.parseInt(existsSync(file) ? readFileSync(file, 'utf8') : '', 10);
  }

  /** Runs one of the agent's scripts to its end, or calls a resident agent that listens. */
  run(name: string, changes: Readonly<Record<string, string>> = {}): ScriptEnd {
    const { enter = [], needsScripts } = this.#options;
    const variables = this.environment(name, changes);
    const action = ACTIONS.find((one) => one === name);
    const before = this.log.length;
    const call = { variables, enter, log: join(this.folder, 'log'), limit: scriptMax };
    const code = action && !needsScripts ? callDirectly({ ...call, action }) : undefined;
    if (code !== undefined) return { code, said: this.log.slice(before).trim() };
    return this.runCommand([join(variables.KOI_AGENT, name)], variables);
  }

  /** Does the same as on the master. */
  runPromoted(action: string, changes: Readonly<Record<string, string>> = {}): ScriptEnd {
    return this.run(action, { ...ON_MASTER, ...changes });
  }

  /** Runs any command in the service's folder. */
  runCommand(words: readonly string[], env: Readonly<Record<string, string>>): ScriptEnd {
    const [command = '', ...parameters] = [...(this.#options.enter ?? []), ...words];
    this.#host = env['KOI_NODE'] ?? this.#host;
    const before = this.log.length;
    // The output goes to a file, since processes that a script leaves running would keep a pipe open.
    const output = openSync(join(this.folder, 'log'), 'a');
    const { status, signal, error } = spawnSync(command, parameters, {
      cwd: join(this.folder, 'service'),
      env,
      stdio: ['ignore', output, output],
      timeout: scriptMax,
    });
    closeSync(output);
    if (error !== undefined) throw error;
    return { code: status ?? 128, said: `${this.log.slice(before)}${signal ?? ''}`.trim() };
  }

  /** The output of all scripts, and of the processes that they have left running. */
  get log(): string {
    const file = join(this.folder, 'log');
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  emptyLog(): void {
    this.#keepLog();
    writeFileSync(join(this.folder, 'log'), '');
  }

  /** Removes what agents keep until the host boots. */
  clearMemory(): void {
    for (const entry of readdirSync('/run', { withFileTypes: true })) {
      if (!entry.name.startsWith(`koi-${basename(this.folder)}-`)) continue;
      const path = join('/run', entry.name);
      if (entry.isDirectory()) keepLogs(path);
      rmSync(path, { recursive: true, force: true });
    }
  }

  /** Removes all files. Processes are not ended. */
  remove(): void {
    this.#keepLog();
    rmSync(this.folder, { recursive: true, force: true });
    this.clearMemory();
  }

  #keepLog(): void {
    keepText(this.#options.keptAs ?? `${basename(this.folder)}/${this.#host}.log`, this.log);
  }
}

/** The environment of a script on a backup, without the variables that depend on its folder. */
export function scriptEnvironment(
  action: string,
  settings: Settings,
): Readonly<Record<string, string>> {
  return {
    PATH,
    HOME: '/root',
    LANG: 'C.UTF-8',
    KOI_CLUSTER: 'koi',
    KOI_NODE: 'a',
    KOI_SERVICE: 'trial',
    KOI_ACTION: action,
    KOI_EPOCH: '1',
    KOI_MASTER: '',
    KOI_STATE: 'standby',
    KOI_IS_PROMOTED: '0',
    KOI_REASON: '',
    KOI_TIME: '10000',
    KOI_MEMBERS: 'a=192.0.2.1 b=192.0.2.2',
    KOI_MASTER_ADDRESS: '',
    KOI_VALUE: '',
    KOI_MASTER_EPOCH: '',
    KOI_KEPT: '0',
    ...settingVariables(settings),
  };
}

/** The variables that differ on the master. */
export const ON_MASTER = { KOI_IS_PROMOTED: '1', KOI_STATE: 'master', KOI_MASTER: 'a' };

/** The setting `max-lag` becomes KOI_SET_MAX_LAG. A list has one line for each word. */
export function settingVariables(settings: Settings): Readonly<Record<string, string>> {
  const variables = Object.entries(settings).map(([name, value]) => [
    `KOI_SET_${name.toUpperCase().replaceAll('-', '_')}`,
    typeof value === 'string' ? value : value.join('\n'),
  ]);
  return Object.fromEntries(variables);
}
