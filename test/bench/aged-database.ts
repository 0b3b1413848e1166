// Compares a new database with an aged one. Both clusters run side by side and take turns, so other load on the
// machine concerns both alike.
import type { Duration } from '@koi/lib/base/time';
import { AGED_DATABASES } from '../databases/takeovers/week/aged-databases.ts';
import { type AgedDatabase, AgedSite } from '../databases/takeovers/week/aged-site.ts';
import { FAULTS, playFault } from './database-faults.ts';
import { underKoi } from './faulty-servers.ts';
import { type Figure, median, type Result } from './figure.ts';
import { inMemory } from './in-memory.ts';

const EXTRA_MAX: Duration = 1_000;

interface Act {
  readonly what: string;
  time(site: AgedSite, primary: string, standby: string): Promise<Duration>;
}

function outageBy(name: string): readonly Act[] {
  return FAULTS.filter((fault) => fault.name === name).map((fault) => ({
    what: `${fault.what}, no row is confirmed`,
    time(site, primary, standby) {
      const { network, writer } = site;
      return playFault(fault, { network, writer, servers: underKoi(site), primary, standby });
    },
  }));
}

const RESTART: Act = {
  what: 'a standby restarts, from its stop until it has caught up',
  async time({ koi, servers }, primary, standby) {
    const start = performance.now();
    await koi.host(standby).stop('runner');
    const end = servers.position(primary);
    koi.host(standby).start();
    await koi.untilTrue(`${standby} has caught up`, () => {
      try {
        return servers.haveReplayed(primary, koi.others(primary), end);
      } catch {
        // The server is still down.
        return false;
      }
    });
    return performance.now() - start;
  },
};

const ACTS = [...outageBy('switchover'), RESTART, ...outageBy('host-killed')];

async function timeOf(act: Act, site: AgedSite): Promise<Duration> {
  const { master } = await site.untilReady();
  const [standby = ''] = site.koi.others(master);
  await site.writer.untilRow(({ host }) => host === master);
  const time = await act.time(site, master, standby);
  // Its repair must not slow the other cluster down.
  await site.untilReady();
  return time;
}

async function compare(
  database: AgedDatabase,
  rounds: number,
  note: (text: string) => void,
): Promise<readonly Result[]> {
  const { agent, missing } = database.access.database;
  if (missing !== undefined) {
    console.log(`${agent} is not measured: ${missing}`);
    return [];
  }
  const [fresh, aged] = [new AgedSite(database, 'bench'), new AgedSite(database, 'bench')];
  try {
    for (const site of [fresh, aged]) {
      const { master } = await site.start();
      site.servers.prepare?.(master);
      site.writer.add(...site.hostClients());
    }
    await database.age(aged, (await aged.untilReady()).master);
    const results: Result[] = [];
    for (const act of ACTS) {
      const ofFresh: Duration[] = [];
      const ofAged: Duration[] = [];
      for (let round = 0; round < rounds; round += 1) {
        // A server that has restarted may have begun a new log.
        await database.fillLogs(aged, (await aged.untilReady()).master);
        ofAged.push(await timeOf(act, aged));
        ofFresh.push(await timeOf(act, fresh));
        note(`${act.what}: ${describe(ofFresh.slice(-1), ofAged.slice(-1))}`);
      }
      results.push({
        what: `${agent}, aged minus new: ${act.what}`,
        value: median(ofAged) - median(ofFresh),
        bound: EXTRA_MAX,
        remark: `medians of ${rounds}: ${describe(ofFresh, ofAged)}`,
      });
    }
    const value = (await fresh.lost()).length + (await aged.lost()).length;
    const what = `${agent}, new and aged: confirmed rows that are lost`;
    return [...results, { what, value, unit: '', bound: 0, remark: 'over all rounds' }];
  } finally {
    for (const site of [fresh, aged]) await site.close();
  }
}

function describe(fresh: readonly Duration[], aged: readonly Duration[]): string {
  return `new ${median(fresh).toFixed(0)} ms, aged ${median(aged).toFixed(0)} ms`;
}

export const agedFigures = (['postgresql', 'mariadb', 'mysql'] as const).map(
  (name): Figure => ({
    name: `aged-${name}`,
    rounds: 5,
    places: ACTS.length,
    measure: (rounds, note) => inMemory(() => compare(AGED_DATABASES[name], rounds, note)),
  }),
);
