// Measures how much later than the server each client of docs/guides/applications.md writes again after a power cut.
import type { Duration } from '@koi/lib/base/time';
import type { Way } from '../databases/applications/application-fleet.ts';
import { ApplicationSite } from '../databases/applications/application-site.ts';
import { type PowerCut, playPowerCut } from '../databases/applications/power-cut.ts';
import {
  missingFor,
  SERVED_DATABASES,
  type ServedDatabase,
} from '../databases/applications/served-databases.ts';
import { type Figure, median, type Result, worst } from './figure.ts';

/** A client that nobody wakes may need its timeout of 5 s, of which the failover takes half. */
const BOUNDS: Readonly<Record<Way, Duration>> = {
  proxy: 500,
  address: 1_000,
  timeouts: 3_000,
  list: 10_000,
};

export const clientFigures = SERVED_DATABASES.map(
  (database): Figure => ({
    name: `clients-${database.agent}`,
    rounds: 3,
    measure: (rounds, note) => measure(database, rounds, note),
  }),
);

async function measure(
  database: ServedDatabase,
  rounds: number,
  note: (text: string) => void,
): Promise<readonly Result[]> {
  const missing = missingFor(database);
  if (missing !== undefined) {
    console.log(`the clients of ${database.agent} are not measured: ${missing}`);
    return [];
  }
  const site = await ApplicationSite.open(database);
  try {
    const cuts: PowerCut[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      const cut = await playPowerCut(site);
      cuts.push(cut);
      note(`the next master takes writes after ${cut.outage.toFixed(0)} ms`);
      if (round < rounds) site.boot(cut.dead);
    }
    return resultsOf(
      database,
      cuts.flatMap(({ delays }) => delays),
    );
  } finally {
    await site.close();
  }
}

function resultsOf({ agent }: ServedDatabase, all: PowerCut['delays']): readonly Result[] {
  return [...Map.groupBy(all, ({ way }) => way)].flatMap(([way, ofWay]) =>
    [...Map.groupBy(ofWay, ({ client }) => client)].map(([client, own]) => {
      const delays = own.map(({ delay }) => delay);
      return {
        what: `${agent}: ${client} by ${way}, later than the server, worst`,
        value: worst(delays),
        bound: BOUNDS[way],
        remark: `median ${median(delays).toFixed(0)} ms`,
      };
    }),
  );
}
