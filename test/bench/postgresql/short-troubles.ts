// Troubles that need no failover, under any manager: what they cost the sessions and the commits.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { patientPsql } from '../../databases/common/postgresql.ts';
import { Writer } from '../../databases/common/writer.ts';
import { median, type Result, worst } from '../figure.ts';
import { ROWS } from './application.ts';
import { SERVER_HOSTS } from './managed-postgres.ts';
import type { Trial } from './outage-trial.ts';

export const OUTAGES: readonly Duration[] = [2_000, 5_000, 12_000, 30_000];
const CONTINUES_WITHIN: Duration = 1_000;
const COMMIT_MAX: Duration = 300;
const PATIENCE: Duration = 180_000;
/** A manager may end the sessions some time after the outage. */
const WATCHED_FOR: Duration = 3_000;

type Note = (text: string) => void;

/** The switch forwards nothing, while a client without timeouts is connected to the primary. */
async function stopSwitch(trial: Trial, length: Duration, delay: Duration) {
  const { network, servers, writer, primary } = await trial.untilCalm();
  const starts = () =>
    SERVER_HOSTS.map((host) => servers.sql(host, 'select pg_postmaster_start_time()'));
  const before = starts();
  const client = patientPsql(network, network.addressOf(primary), ROWS);
  let ended = 0;
  const session = new Writer({ ...client, onEnd: () => (ended = 1) });
  try {
    await session.untilWrites();
    await sleep(delay);
    const restore = network.stopSwitch();
    await sleep(length);
    const returnedAt = performance.now();
    restore();
    // A client on another host also waits for its own next retransmission.
    const { at } = await writer.untilRow(() => true, returnedAt, PATIENCE);
    // A renewal that began in the outage may still fail, and Patroni then stops a primary that looked ready.
    await sleep(trial.cycle);
    await trial.untilCalm();
    const isDecided = () => ended === 1 || (session.confirmed.at(-1)?.at ?? 0) > at + WATCHED_FOR;
    await until(isDecided, { what: 'the session continues or ends', limit: PATIENCE });
    const restarted = starts().filter((start, index) => start !== before[index]).length;
    return { ended, restarted, wait: at - returnedAt };
  } finally {
    session.end();
  }
}

export function switchAwayCase(length: Duration) {
  const what = `the switch is away for ${length / 1_000} s`;
  return async (trial: Trial, rounds: number, note: Note): Promise<readonly Result[]> => {
    const all: Awaited<ReturnType<typeof stopSwitch>>[] = [];
    for (let round = 0; round < rounds; round += 1) {
      all.push(await stopSwitch(trial, length, trial.delayOf(round, rounds)));
      note(`${what}: ${JSON.stringify(all.at(-1))}`);
    }
    const count = (key: 'ended' | 'restarted', text: string): Result => {
      const value = all.reduce((sum, one) => sum + one[key], 0);
      return { what: `${what}, ${text}`, value, unit: '', bound: 0, remark: `${rounds} rounds` };
    };
    const waits = all.map(({ wait }) => wait);
    return [
      count('ended', 'ended sessions'),
      count('restarted', 'restarted servers'),
      {
        what: `${what}, from its return to the next commit, worst`,
        value: worst(waits),
        bound: CONTINUES_WITHIN,
        remark: `median ${median(waits).toFixed(0)} ms`,
      },
    ];
  };
}

/** Stops one standby in order, and then the only one that is left. */
export async function standbyStopCase(trial: Trial, rounds: number, note: Note) {
  const waits: Duration[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const { servers, writer, primary, standby } = await trial.untilCalm();
    const others = SERVER_HOSTS.filter((host) => host !== primary && host !== standby);
    for (const host of others) await servers.stopInOrder(host);
    await sleep(WATCHED_FOR);
    const since = performance.now();
    await servers.stopInOrder(standby);
    await writer.untilWrites(performance.now() + WATCHED_FOR, PATIENCE);
    const rows = writer.confirmed.filter(({ at }) => at > since);
    waits.push(worst(rows.map(({ at, sentAt }) => at - sentAt)));
    note(`${waits.at(-1)?.toFixed(0)} ms`);
    for (const host of [...others, standby]) {
      servers.killHost(host);
      servers.startHost(host);
    }
  }
  const what = 'planned stop of the only standby, the longest commit';
  return [
    {
      what,
      value: worst(waits),
      bound: COMMIT_MAX,
      remark: `median ${median(waits).toFixed(0)} ms`,
    },
  ];
}
