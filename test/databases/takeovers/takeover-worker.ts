// Plays the combinations that worker-pool.ts orders. It keeps its cluster as long as that is healthy and has the right
// layout. All its files are in memory.
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { KEPT_LOGS } from '@koi/lib/base/kept-logs.fixture';
import { newLogDirectory } from '../../suite/failure-logs.ts';
import { TRIED_DATABASES } from './databases/tried-databases.ts';
import { type Fault, isFalseAlarm, judge, outageOf } from './plan/takeover-judge.ts';
import type { Result } from './plan/takeover-summary.ts';
import { playCombination } from './play-combination.ts';
import { playDrill } from './play-drill.ts';
import { keepTemporaryFilesInMemory } from './site/memory-disks.ts';
import { TakeoverSite } from './site/takeover-site.ts';
import { awaitWayBack } from './site/way-back.ts';
import type { Order } from './worker-pool.ts';

type Outcome = Omit<Result, 'combination' | 'took' | 'logs'>;

let site: TakeoverSite | undefined;

// Only failed combinations keep logs, so the variable is set only for them.
const failures = process.env[KEPT_LOGS] ?? newLogDirectory();
delete process.env[KEPT_LOGS];

function keepLogsIn(directory: string): string {
  process.env[KEPT_LOGS] = directory;
  site?.keepLogs();
  delete process.env[KEPT_LOGS];
  return directory;
}

async function closeSite(): Promise<void> {
  const old = site;
  site = undefined;
  await old?.close();
}

async function outcomeOf({ combination, judgesTimes }: Order): Promise<Outcome> {
  const tried = TRIED_DATABASES[combination.database];
  const { drill } = combination;
  // What a drill finds depends on the cluster's earlier timelines.
  if (drill || site?.access !== tried || site.layout !== combination.layout) {
    await closeSite();
    site = new TakeoverSite(tried, combination.layout);
    await site.prepare();
    const { unsettled } = await awaitWayBack(site);
    if (unsettled !== undefined) throw new Error(`a new cluster is not healthy: ${unsettled}`);
  }
  const { seen, commands } = drill
    ? await playDrill(site, combination, drill)
    : await playCombination(site, combination);
  const faults = judge(combination, seen).filter(({ kind }) => judgesTimes || kind !== 'late');
  const outage = outageOf(combination.failure, seen);
  return {
    claim: seen.claim,
    outage,
    isDeclined: seen.isDeclined,
    isFalseAlarm: isFalseAlarm(combination, seen),
    commands,
    faults,
  };
}

function notPlayed(error: unknown): Outcome {
  const faults: Fault[] = [{ kind: 'not-played', text: messageOf(error) }];
  return { claim: undefined, outage: undefined, isDeclined: false, commands: [], faults };
}

async function serve(order: Order): Promise<void> {
  const { combination } = order;
  const start = performance.now();
  const outcome = await outcomeOf(order).catch(notPlayed);
  const name = `${combination.database}-${combination.seed}-${combination.number}`;
  const logs = outcome.faults.length > 0 ? keepLogsIn(join(failures, name)) : undefined;
  const spoils = ['not-played', 'not-following', 'two-writable', 'lost-rows'];
  if (outcome.faults.some(({ kind }) => spoils.includes(kind))) await closeSite();
  const took = performance.now() - start;
  if (!process.connected) return;
  process.send?.({ combination, ...outcome, took, logs } satisfies Result);
}

keepTemporaryFilesInMemory();
process.on('message', (order: Order) => void serve(order));
process.once('disconnect', () => void closeSite().then(() => process.exit()));
