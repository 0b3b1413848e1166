// Measures PostgreSQL under koi, and under other managers if they are installed: how long no server accepts writes,
// whether two accept them at once, and whether a confirmed row is lost.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { TestNetwork } from '../../cluster/test-network.ts';
import { FAULTS, type Fault, playFault, resultsOf, type Scene } from '../database-faults.ts';
import { type Figure, type Result, worst } from '../figure.ts';
import {
  type Confirmation,
  HostWriter,
  untilConfirmed,
  type WritingClient,
} from '../host-writer.ts';
import { koiPostgres, koiWith } from './koi-postgres.ts';
import { type ManagedPostgres, type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { fillDatabase, startLoad } from './pgbench-load.ts';
import { BIN } from './server-hosts.ts';

/** The longest time to wait until a server accepts writes. */
const patience: Duration = 180_000;
/** How long a host stays cut off after another one has taken over. */
const watchedFor: Duration = 10_000;

const PSQL: WritingClient = {
  // Debian's own `psql` is a script that looks for this program, and takes several times as much CPU.
  commandFor: (address) => [
    `${BIN}/psql`,
    '-XAtqd',
    `host=${address} user=app dbname=postgres connect_timeout=2`,
  ],
  insert: (row) => `insert into row values ('${row}') returning text`,
};

/** How long two servers confirmed rows at the same time after `since`. */
function bothSince(confirmed: readonly Confirmation[], since: Instant, primary: string): Duration {
  const next = confirmed.find(({ at, host }) => at > since && host !== primary)?.at;
  const last = confirmed.findLast(({ host }) => host === primary)?.at;
  return next === undefined || last === undefined ? 0 : Math.max(0, last - next);
}

/** A fault, and whether the database has 1 GB and is busy meanwhile. */
export interface Play {
  readonly fault: Fault;
  readonly isLoaded: boolean;
}

const LOADED_FAULTS = FAULTS.filter(({ name }) => name !== 'server-killed').map((fault) => ({
  ...fault,
  name: `loaded-${fault.name}`,
  what: `${fault.what}, with 1 GB under pgbench`,
}));

export const PLAYS: readonly Play[] = [
  ...FAULTS.map((fault) => ({ fault, isLoaded: false })),
  ...LOADED_FAULTS.map((fault) => ({ fault, isLoaded: true })),
];

export class Trial {
  readonly #network: TestNetwork;
  readonly #servers: ManagedPostgres;
  readonly #isLoaded: boolean;
  readonly #confirmed: Confirmation[] = [];
  readonly #writers: readonly HostWriter[];

  private constructor(network: TestNetwork, servers: ManagedPostgres, isLoaded: boolean) {
    this.#isLoaded = isLoaded;
    this.#network = network;
    this.#servers = servers;
    this.#writers = SERVER_HOSTS.map(
      (host) => new HostWriter(PSQL, network, host, this.#confirmed),
    );
  }

  static async open(manager: PostgresManager, isLoaded: boolean): Promise<Trial> {
    const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
    try {
      const servers = await manager.open(network);
      const primary = await servers.untilReady();
      for (const statement of ['create table row (text text)', 'grant all on row to app']) {
        servers.sql(primary, statement);
      }
      if (isLoaded) {
        servers.sql(primary, 'grant create on schema public to app');
        await fillDatabase(network, primary);
      }
      return new Trial(network, servers, isLoaded);
    } catch (error) {
      network.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    for (const writer of this.#writers) writer.end();
    await this.#servers.close();
    this.#network.close();
  }

  async play(fault: Fault, note: (text: string) => void): Promise<Duration> {
    const scene = await this.untilCalm();
    const load = this.#isLoaded ? await startLoad(this.#network, scene.primary) : undefined;
    try {
      const gap = await playFault(fault, scene);
      const rate =
        load === undefined ? '' : `, after ${load.rate.toFixed(0)} transactions a second`;
      note(`${fault.what}: ${gap.toFixed(0)} ms without a confirmed row${rate}`);
      return gap;
    } finally {
      load?.end();
    }
  }

  /** Cuts the primary off, and pauses its manager meanwhile if `stops` is set. */
  async cut(stops: boolean): Promise<Duration> {
    const { confirmed, primary } = await this.untilCalm();
    const at = performance.now();
    this.#network.unplug(primary);
    const goOn = stops ? this.#servers.stopManager(primary) : () => {};
    await untilConfirmed(confirmed, at, patience, ({ host }) => host !== primary);
    await sleep(watchedFor);
    const both = bothSince(confirmed, at, primary);
    this.#network.plug(primary);
    goOn();
    return both;
  }

  /** The number of confirmed rows that no longer exist. */
  async lost(): Promise<number> {
    const { primary } = await this.untilCalm();
    const confirmed = [...this.#confirmed];
    const there = new Set(this.#servers.sql(primary, 'select text from row').split('\n'));
    return confirmed.filter(({ row }) => !there.has(row)).length;
  }

  async untilCalm(): Promise<Scene> {
    const primary = await this.#servers.untilReady();
    await untilConfirmed(this.#confirmed, performance.now(), patience);
    const standby = SERVER_HOSTS.find((host) => host !== primary) ?? '';
    return {
      network: this.#network,
      servers: this.#servers,
      confirmed: this.#confirmed,
      primary,
      standby,
    };
  }
}

/** Measures one fault in all its rounds, and adds the bounds that koi has to keep. */
async function playRounds(
  trial: Trial,
  fault: Fault,
  rounds: number,
  note: (text: string) => void,
) {
  const gaps: Duration[] = [];
  for (let round = 0; round < rounds; round += 1) gaps.push(await trial.play(fault, note));
  return resultsOf(fault, gaps);
}

async function cutRounds(trial: Trial, rounds: number, note: (text: string) => void) {
  const both: Duration[] = [];
  for (let round = 0; round < rounds; round += 1) {
    both.push(await trial.cut(round % 2 === 1));
    note(`the primary is cut off: two took writes for ${both.at(-1)?.toFixed(0)} ms`);
  }
  const remark = `worst of ${rounds}, the manager stopped in each second one`;
  const what = 'the primary is cut off, two servers confirm rows';
  return [{ what, value: worst(both), bound: 0, remark }];
}

/** One measurement for each fault. Only koi has bounds, and only koi is measured under load. */
export function postgresFigures(manager: PostgresManager): readonly Figure[] {
  const isKoi = manager === koiPostgres;
  const figure = (
    name: string,
    isLoaded: boolean,
    play: (...words: PlayWords) => Promise<readonly Result[]>,
  ) => ({
    name: `postgresql-${manager.name}-${name}`,
    async measure(rounds: number, note: (text: string) => void): Promise<readonly Result[]> {
      if (manager.missing !== undefined) {
        console.log(`${manager.name} is not measured: ${manager.missing}`);
        return [];
      }
      const trial = await Trial.open(
        isLoaded ? koiWith(manager.name, {}, true) : manager,
        isLoaded,
      );
      try {
        const measured = await play(trial, rounds, note);
        const remark = 'over all rounds';
        const lost = { what: `${name}, confirmed rows that are lost`, unit: '', remark };
        return [...measured, { ...lost, value: await trial.lost(), bound: 0 }].map((result) => ({
          ...result,
          what: `${manager.name}: ${result.what}`,
          bound: isKoi ? result.bound : Number.POSITIVE_INFINITY,
        }));
      } finally {
        await trial.close();
      }
    },
  });
  return [
    ...PLAYS.filter(({ isLoaded }) => isKoi || !isLoaded).map(({ fault, isLoaded }) =>
      figure(fault.name, isLoaded, (trial, ...rest) => playRounds(trial, fault, ...rest)),
    ),
    figure('cut-off', false, cutRounds),
  ];
}

type PlayWords = [trial: Trial, rounds: number, note: (text: string) => void];
