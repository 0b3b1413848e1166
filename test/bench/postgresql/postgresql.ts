// Measures PostgreSQL under koi, and under other managers if they are installed: how long an application cannot
// write, whether two servers accept writes at once, and whether a confirmed row is lost.
import type { Duration } from '@koi/lib/base/time';
import { FAULTS, type Fault, resultsOf } from '../database-faults.ts';
import { type Figure, type Result, worst } from '../figure.ts';
import { koiPostgres } from './koi-postgres.ts';
import { type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import type { Outage, Trial } from './outage-trial.ts';
import { ReusedTrial } from './reused-trial.ts';
import { OUTAGES, standbyStopCase, switchAwayCase } from './short-troubles.ts';

/** koi's bound for an application with a list of hosts. */
const APPLICATION_MAX: Duration = 10_000;

/** The longest pause that Azure documents for its maintenance. */
const PAUSE: Duration = 30_000;

/** A fault, and whether the database has 1 GB and is busy meanwhile. */
export interface Play {
  readonly fault: Fault;
  readonly isLoaded: boolean;
}

const LOADED_FAULTS = FAULTS.filter(({ name }) => name !== 'server-killed').map((fault) => ({
  ...fault,
  name: `loaded-${fault.name}`,
  what: `${fault.what}, under pgbench`,
}));

const PEERS_LOST: Fault = {
  name: 'peers-lost',
  what: 'the primary is cut off from its peers, but not from its clients',
  bounds: [3_500, 5_000],
  async begin({ network, primary }) {
    for (const host of SERVER_HOSTS) if (host !== primary) network.dropBetween(primary, host);
    return () => network.passAll();
  },
};

export const PLAYS: readonly Play[] = [
  ...[...FAULTS, PEERS_LOST].map((fault) => ({ fault, isLoaded: false })),
  ...LOADED_FAULTS.map((fault) => ({ fault, isLoaded: true })),
];

export type Case = (
  trial: Trial,
  rounds: number,
  note: (text: string) => void,
) => Promise<readonly Result[]>;

export const SHORT_TROUBLES: Readonly<Record<string, Case>> = {
  ...Object.fromEntries(
    OUTAGES.map((length) => [`switch-away-${length / 1_000}s`, switchAwayCase(length)]),
  ),
  'standby-stops': standbyStopCase,
};

function faultCase({ fault, isLoaded }: Play): Case {
  // A command for a switchover does not wait for the manager's cycle.
  const isCommand = fault.name.endsWith('switchover');
  return async (trial, rounds, note) => {
    if (isLoaded) await trial.fill();
    const outages: Outage[] = [];
    for (let round = 0; round < rounds; round += 1) {
      outages.push(await trial.play(fault, isCommand ? 0 : trial.delayOf(round, rounds), note));
    }
    const at = (place: keyof Outage, bounds: Fault['bounds']) =>
      resultsOf(
        { ...fault, what: `${fault.what}, at the ${place}`, bounds },
        outages.map((outage) => outage[place]),
      );
    return [
      ...at('application', [APPLICATION_MAX, APPLICATION_MAX]),
      ...at('servers', fault.bounds),
    ];
  };
}

async function cutOffCase(trial: Trial, rounds: number, note: (text: string) => void) {
  const both: Duration[] = [];
  for (let round = 0; round < rounds; round += 1) {
    both.push(await trial.cut(round % 2 === 0));
    note(`the primary is cut off: two took writes for ${both.at(-1)?.toFixed(0)} ms`);
  }
  const remark = `worst of ${rounds}, the manager stopped in the odd rounds`;
  const what = 'the primary is cut off, two servers confirm rows';
  return [{ what, value: worst(both), bound: 0, remark }];
}

async function pausedCase(trial: Trial, rounds: number) {
  const outages: Outage[] = [];
  for (let round = 0; round < rounds; round += 1) outages.push(await trial.pause(PAUSE));
  const at = (place: keyof Outage) =>
    resultsOf(
      {
        what: `the primary's host pauses for ${PAUSE / 1_000} s, at the ${place}`,
        bounds: [APPLICATION_MAX, APPLICATION_MAX],
      },
      outages.map((outage) => outage[place]),
    );
  return [...at('application'), ...at('servers')];
}

/** One measurement for each fault. koi may never lose a row. The other bounds are for its default times. */
export function postgresFigures(manager: PostgresManager): readonly Figure[] {
  const shared = new ReusedTrial(manager);
  const figure = (name: string, play: Case): Figure => ({
    name: `postgresql-${manager.name}-${name}`,
    shared,
    async measure(rounds, note) {
      if (manager.missing !== undefined) {
        console.log(`${manager.name} is not measured: ${manager.missing}`);
        return [];
      }
      const trial = await shared.open();
      const measured = await play(trial, rounds, note);
      const { confirmed, lost } = await trial.countRows();
      const what = `${name}, confirmed rows that are lost`;
      const loss = { what, value: lost, unit: '', bound: 0, remark: `of ${confirmed}` };
      const isBound = (result: Result) =>
        result === loss ? manager.name.startsWith('koi') : manager === koiPostgres;
      return [...measured, loss].map((result) => ({
        ...result,
        what: `${manager.name}: ${result.what}`,
        bound: isBound(result) ? result.bound : Number.POSITIVE_INFINITY,
      }));
    },
  });
  const faults = (isLoaded: boolean) =>
    PLAYS.filter((play) => play.isLoaded === isLoaded).map((play) =>
      figure(play.fault.name, faultCase(play)),
    );
  // The shared database stays filled, so the idle cases come first.
  const paused = manager === koiPostgres ? [figure('paused', pausedCase)] : [];
  const troubles = Object.entries(SHORT_TROUBLES).map(([name, play]) => ({
    ...figure(name, play),
    rounds: 3,
  }));
  return [...faults(false), figure('cut-off', cutOffCase), ...troubles, ...paused, ...faults(true)];
}
