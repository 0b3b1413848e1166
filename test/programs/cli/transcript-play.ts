// Runs a transcript: changes the simulated cluster as described, runs each command line, and returns its real output.
// Ports, directories and random values of the test are replaced by fixed ones. Times need no replacement, because
// they come from simulated clocks.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ignoreTimeout, until } from '@koi/lib/base/until.fixture';
import { startFake } from './fake-elector.ts';
import { FAKES } from './fake-states.ts';
import { type Running, startKoiAdmin } from './koi-admin.ts';
import { ServedCluster, shownAddress } from './served-cluster.ts';
import type { Answer, Exchange, Step } from './transcript.ts';
import { perform } from './transcript-change.ts';

/**
 * After a command has followed a change, simulated time advances to the next multiple of this: the exact time at
 * which the command ends is random.
 */
const ALIGNMENT = 30_000;

/** The longest real time to wait for the expected output before Ctrl-C. */
const ANSWER_MAX = 5_000;

/** The simulated wall clock at the start. */
const WALL = 1_700_000_000_000;

/** Cleans up after the transcript. */
interface Ending {
  teardown(end: () => Promise<void> | void): void;
}

/** Runs all steps. An error has the number of its line. */
export async function play(steps: readonly Step[]): Promise<readonly Answer[]> {
  const ends: (() => Promise<void> | void)[] = [];
  const folder = mkdtempSync(join(tmpdir(), 'koi-transcript-'));
  const scene = new Scene(folder, { teardown: (end) => void ends.push(end) });
  const answers: Answer[] = [];
  try {
    for (const step of steps) {
      if (step.kind === 'comment') continue;
      try {
        if (step.kind === 'deed') await scene.perform(step.text);
        else answers.push(await scene.answer(step));
      } catch (error) {
        throw new Error(`line ${step.line}: ${String(error)}`, { cause: error });
      }
    }
  } finally {
    for (const end of ends.toReversed()) await end();
    rmSync(folder, { recursive: true, force: true });
  }
  return answers;
}

class Scene {
  readonly #folder: string;
  readonly #ending: Ending;
  #cluster: ServedCluster | undefined;
  /** The sockets of the fake elector and the fake runner. */
  #fakes: { readonly elector?: string; readonly runner?: string } | undefined;

  constructor(folder: string, ending: Ending) {
    this.#folder = folder;
    this.#ending = ending;
  }

  async perform(text: string): Promise<void> {
    const [verb = '', name = '', other = ''] = text.split(' ');
    if (verb === 'cluster') {
      const cluster = new ServedCluster(text, this.#folder);
      this.#ending.teardown(() => cluster.close());
      this.#cluster = cluster;
      await cluster.serve();
    } else if (verb === 'fake') {
      this.#fakes = { [name === 'runner' ? 'runner' : 'elector']: await this.#fake(name) };
      if (other !== '') this.#fakes = { ...this.#fakes, runner: await this.#fake(other) };
    } else if (verb === 'served') this.#fakes = undefined;
    else await perform(this.#served(), text);
  }

  async #fake(name: string): Promise<string> {
    const answers = FAKES[name];
    if (answers === undefined) throw new Error(`there is no fake ${name}`);
    const { address } = await startFake(this.#ending, answers, 'socket');
    return address.replace('unix:', '');
  }

  #served(): ServedCluster {
    if (this.#cluster === undefined) throw new Error('a cluster comes first');
    return this.#cluster;
  }

  /** Runs a command line, and returns its output. */
  async answer(exchange: Exchange): Promise<Answer> {
    const cluster = this.#cluster;
    const running = startKoiAdmin(this.#argumentsOf(exchange.command), {
      env: { KOI_CONFIG: this.#writeConfig() },
      wall: WALL + (cluster?.sim.now ?? 0),
      setup: exchange.program === 'koi-setup',
    });
    let over = false;
    const result = running.result.finally(() => {
      over = true;
    });
    // It is awaited below; an earlier error must not be reported as unhandled.
    result.catch(() => {});
    const isOver = () => over;
    if (exchange.meanwhile.length > 0) await this.#meanwhile(exchange, running, isOver);
    else if (cluster !== undefined) await letPass(cluster, isOver);
    const { exit, out, err } = await result;
    return { exit, out: this.#linesOf(out), err: this.#linesOf(err) };
  }

  /** Splits a command line into arguments, with quotes, and replaces the usual paths by those of the test. */
  #argumentsOf(command: string): readonly string[] {
    const words = [...command.matchAll(/"([^"]*)"|(\S+)/g)].map(
      ([, quoted, plain]) => quoted ?? plain ?? '',
    );
    const moved = words.map((word) => word.replace(/^\/etc\/koi\//, `${this.#folder}/koi/`));
    return words[0] === 'pki' ? [...moved, ...this.#pkiPlaces()] : moved;
  }

  #pkiPlaces(): readonly string[] {
    const folder = `${this.#folder}/koi`;
    return ['--directory', `${folder}/pki`, '--config', `${folder}/koi.yaml`];
  }

  async #meanwhile(
    { meanwhile, answer }: Exchange,
    running: Running,
    over: () => boolean,
  ): Promise<void> {
    const cluster = this.#served();
    await until(() => cluster.watched || over(), { every: 0 });
    for (const text of meanwhile) {
      await cluster.settled();
      if (text !== '^C') {
        await perform(cluster, text);
        continue;
      }
      // Without an expected output, more lines may still arrive.
      const known = answer.out.length + answer.err.length > 0;
      const complete = () =>
        over() ||
        (known &&
          same(this.#linesOf(running.printed.out), answer.out) &&
          same(this.#linesOf(running.printed.err), answer.err));
      // The comparison with the transcript reports an answer that stays incomplete.
      await until(complete, { limit: ANSWER_MAX, every: 0 }).catch(ignoreTimeout);
      running.interrupt();
    }
  }

  /** Writes the configuration of host a. */
  #writeConfig(): string {
    const file = join(this.#folder, 'koi.yaml');
    const { addresses } = this.#cluster ?? { addresses: new Map<string, string>() };
    const electors = [...addresses].map(
      ([name, address], index) =>
        `  - { name: ${name}, address: "${address}", priority: ${9 - index} }`,
    );
    const elector =
      this.#fakes === undefined ? `${this.#folder}/a.sock` : (this.#fakes.elector ?? '/none');
    const lines = [
      'cluster: shop',
      'name: a',
      electors.length === 0 ? 'electors: [{ name: a, address: "127.0.0.1:1" }]' : 'electors:',
      ...electors,
      `elector: { socket: "${elector}" }`,
      `runner: { socket: "${this.#fakes?.runner ?? '/none'}" }`,
    ];
    writeFileSync(file, `${lines.join('\n')}\n`);
    return file;
  }

  /** The printed lines, with fixed values instead of random ones. */
  #linesOf(text: string): readonly string[] {
    // An installed koi needs no options for the usual paths.
    let equal = text.replaceAll(` ${this.#pkiPlaces().join(' ')}`, '');
    equal = equal.replaceAll(`${this.#folder}/koi/`, '/etc/koi/');
    equal = equal.replaceAll(`${this.#folder}/a.sock`, '/run/koi-elector/elector.sock');
    equal = equal.replaceAll(`${this.#folder}/koi.yaml`, '/etc/koi/koi.yaml');
    for (const [name, address] of this.#cluster?.addresses ?? []) {
      equal = equal.replaceAll(address, shownAddress(name));
    }
    return equal === ''
      ? []
      : withoutChance(equal)
          .replace(/\n$/, '')
          .split('\n')
          .map((line) => line.trimEnd());
  }
}

/** Lets simulated time pass while the command watches the cluster, until it ends. */
async function letPass(cluster: ServedCluster, over: () => boolean): Promise<void> {
  let followed = false;
  const step = async () => {
    if (over()) return true;
    if (!cluster.watched) return false;
    followed = true;
    await cluster.run(1);
    return false;
  };
  await until(step, { what: 'the command ends', every: 0 });
  const { now } = cluster.sim;
  if (followed) await cluster.run(Math.ceil(now / ALIGNMENT) * ALIGNMENT - now);
}

/**
 * Replaces random values: fingerprints, serial numbers and key names. Whether koi-admin has to wait for the record of a
 * change is random too.
 */
function withoutChance(text: string): string {
  return text
    .replaceAll('waiting for the cluster to record how long there was no master\n', '')
    .replace(/(?:[0-9A-F]{2}:){7,31}[0-9A-F]{2}/g, 'FI:NG:ER:PR:IN:T')
    .replace(/"serial": "[0-9A-F]+"/g, '"serial": "SERIAL"')
    .replace(/-[0-9a-f]{16}\.key/g, '-KEYID.key');
}

function same(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((line, index) => line === other[index]);
}
