// Runs scripts of the test fixtures and collects all reports about them. At the end of a test it kills
// everything that is left, and checks that.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Look, until, WAIT_MAX } from '@koi/lib/base/until.fixture';
import { uptime } from '@koi/lib/loop/uptime';
import type { FolderEntry } from '@koi/lib/services/service-place';
import { createFolderReader } from '@koi/lib/services/services-folder';
import type { ExecutionContext } from 'ava';
import type { ScriptEnd, ScriptEvent } from '../../core/facts/input.ts';
import type { Action } from '../../core/facts/service-definition.ts';
import { readProcess } from '../process/living-process.ts';
import { writeText } from '../process/text-file.ts';
import { type KnownScript, type ScriptOrder, ScriptRunner } from './script.ts';

export const FIXTURES = fileURLToPath(
  new URL('../../../../../test/programs/fixtures/services', import.meta.url),
);

const TIMEOUT = 60_000;
/** The timeout of a script must not fulfil a wait for its end. */
const BEFORE_TIMEOUT = TIMEOUT - 15_000;

interface Line {
  readonly text: string;
  readonly service: unknown;
  readonly action: unknown;
}

export interface StageOptions {
  readonly workingDirectory?: string;
  readonly groupsOnly?: boolean;
  /** Whether the services run in a copy of the fixtures, which they may change. */
  readonly copied?: boolean;
}

export class Stage {
  readonly news: ScriptEvent[] = [];
  readonly lines: Line[] = [];
  readonly stateDirectory: string;
  readonly services: string;
  scripts: ScriptRunner;
  readonly #options: StageOptions;
  readonly #used = new Set<string>();
  #entries: readonly FolderEntry[] = [];
  #run = 0;
  #leased = false;

  private constructor(stateDirectory: string, services: string, options: StageOptions) {
    this.stateDirectory = stateDirectory;
    this.services = services;
    this.#options = options;
    this.scripts = this.#create();
  }

  static async open(t: ExecutionContext, options: StageOptions = {}): Promise<Stage> {
    const directory = await mkdtemp(join(tmpdir(), 'koi-script-'));
    const services = options.copied === true ? join(directory, 'services') : FIXTURES;
    if (options.copied === true) {
      await cp(FIXTURES, services, { recursive: true, verbatimSymlinks: true });
    }
    const stage = new Stage(join(directory, 'state'), services, options);
    t.teardown(() =>
      endServices(stage.scripts, stage.#used, directory, (service) => stage.killed(service)),
    );
    await stage.#read();
    return stage;
  }

  /** Reads the services directory. Only the services of the test are used, because each gets waiting wrappers. */
  async #read(): Promise<void> {
    const contents = await createFolderReader(this.services, { warn: () => {} }).read();
    if (contents.kind === 'folder-failed') throw new Error(contents.reason);
    this.#entries = contents.services;
  }

  #place(): void {
    this.scripts.place(this.#entries.filter(({ name }) => this.#used.has(name)));
  }

  /** The lines about services, without those about the host, such as that this user may create no cgroups. */
  get serviceLines(): readonly Line[] {
    return this.lines.filter(({ service }) => service !== undefined);
  }

  /** Simulates a restart: a new script runner takes over the scripts that the old one has left running. */
  succeed(known: readonly KnownScript[]): void {
    this.scripts.detach();
    this.scripts = this.#create();
    this.scripts.adopt(known);
    this.#place();
  }

  /** Starts a script. A promote script needs a lease, so a long one is set unless the test has set one. */
  run(service: string, action: Action, change: Partial<ScriptOrder> = {}): number {
    this.#run += 1;
    this.uses(service);
    if (action === 'promote' && !this.#leased) this.lease(change.environment?.epoch ?? 0, WAIT_MAX);
    this.scripts.run({
      run: this.#run,
      service,
      action,
      timeout: TIMEOUT,
      environment: { promoted: false, state: 'standby', epoch: 0, master: undefined },
      ...change,
    });
    return this.#run;
  }

  /** Writes the lease file that koi-runner keeps for koi-deadman. */
  lease(epoch: number, left: number): void {
    this.#leased = true;
    const directory = join(this.stateDirectory, 'deadman');
    mkdirSync(directory, { recursive: true });
    writeText(join(directory, 'lease'), `${epoch} ${Math.floor(uptime()) + left} 0\n`);
  }

  /** Lets a script of the service `slow` end. Needs a copy of the fixtures. */
  release(): void {
    writeFileSync(join(this.services, 'slow', 'go'), '');
  }

  /** Marks a service as used, so that it is killed at the end of the test. */
  uses(service: string): void {
    if (this.#used.has(service)) return;
    this.#used.add(service);
    if (this.#entries.some(({ name }) => name === service)) this.#place();
  }

  until<T>(what: string, look: Look<T>): Promise<T> {
    return until(look, {
      what,
      limit: BEFORE_TIMEOUT,
      explain: () => JSON.stringify([this.news, this.lines]),
    });
  }

  ended(run: number): Promise<ScriptEnd> {
    return this.until(`the end of run ${run}`, () => {
      const found = this.news.find((news) => news.kind === 'script-ended' && news.run === run);
      return found?.kind === 'script-ended' ? found.end : undefined;
    });
  }

  started(run: number): Promise<number> {
    return this.until(`the start of run ${run}`, () => {
      const found = this.news.find((news) => news.kind === 'script-started' && news.run === run);
      return found?.kind === 'script-started' ? found.processId : undefined;
    });
  }

  line(pattern: RegExp): Promise<RegExpExecArray> {
    return this.until(`a line like ${pattern}`, () => lineLike(pattern, this.lines));
  }

  /** The number of the process that a script has left running, from its output. */
  async left(pattern = /^(?:child|daemon) (\d+)$/): Promise<number> {
    return Number((await this.line(pattern))[1]);
  }

  async killed(service: string): Promise<void> {
    const before = this.#kills(service);
    this.scripts.kill(service, 'the test says so');
    await this.until(`the end of ${service}`, () =>
      this.#kills(service) > before ? true : undefined,
    );
  }

  #kills(service: string): number {
    return this.news.filter((news) => news.kind === 'killed' && news.service === service).length;
  }

  #create(): ScriptRunner {
    const note = (text: string, fields: Readonly<Record<string, unknown>> = {}): void => {
      const { service, action } = fields;
      this.lines.push({ text, service, action });
    };
    return new ScriptRunner({
      cluster: 'shop',
      node: 'a',
      workingDirectory: this.#options.workingDirectory ?? tmpdir(),
      stateDirectory: this.stateDirectory,
      groupsOnly: this.#options.groupsOnly ?? false,
      log: { info: note, warn: note, error: note },
      tell: (news) => this.news.push(news),
    });
  }
}

/** Ends a test: kills its services by `kill`, removes its directory, and checks that no cgroup is left. */
export async function endServices(
  scripts: ScriptRunner,
  services: Iterable<string>,
  directory: string,
  kill: (service: string) => Promise<void>,
): Promise<void> {
  const trees = new Set<string>();
  for (const service of services) {
    const tree = scripts.state.trees.treeOf(service);
    if (tree.kind === 'cgroup') trees.add(dirname(tree.directory));
    await kill(service);
  }
  await scripts.close();
  await rm(directory, { recursive: true, force: true });
  const left = [...trees].filter(existsSync);
  if (left.length > 0) throw new Error(`${left.join(', ')} is left`);
}

/** The first of the logged lines that matches. */
export function lineLike(pattern: RegExp, lines: readonly { readonly text: string }[]) {
  return lines.map(({ text }) => pattern.exec(text)).find((match) => match !== null) ?? undefined;
}

/** Whether a process runs. */
export function isRunning(id: number): boolean {
  const found = readProcess(id);
  return found !== undefined && found.phase !== 'Z' && found.phase !== 'X';
}
