// Runs many seeds in several worker processes. If a worker dies, its seed is reported and another worker replaces it,
// so that no seed is lost.
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { hasAdministrator, hasMysql, hasPauses, isDatabaseStorm } from '../plan/database-plan.ts';
import { drawPlan } from '../plan/plan.ts';
import { isRedisStorm } from '../plan/redis-plan.ts';
import { stackKindOf } from '../plan/stack-plan.ts';
import type { Campaign } from './command-line.ts';
import type { Summary, Tally } from './tally.ts';

/** Number of seeds given to a worker at a time: the next one is ready while the worker reports the last. */
const SEEDS_AT_HAND = 2;

/** A seed that takes longer will never end, so its worker is killed. In milliseconds of real time. */
const SEED_PATIENCE = 300_000;

const SEED_WORKER = fileURLToPath(new URL('./seed-worker.ts', import.meta.url));

interface Worker {
  readonly child: ChildProcess;
  /** Seeds given to this worker whose results have not arrived, in order. */
  readonly seeds: number[];
  since: number;
}

export interface CampaignEvents {
  /** Prints lines that must not wait for the end of the campaign. */
  say(lines: readonly string[]): void;
  progress(): void;
}

export interface CampaignOptions {
  readonly campaign: Campaign;
  readonly tally: Tally;
  readonly events: CampaignEvents;
  /** Ends the campaign early. */
  readonly interrupted: AbortSignal;
  /** The program that runs seeds; absent for the usual one. */
  readonly worker?: string;
}

function isWanted(
  { database, administrator, mysql, pauses, redis, stack }: Campaign,
  seed: number,
): boolean {
  if (stack !== undefined) return stackKindOf(seed) === stack;
  if (redis) return isRedisStorm(seed);
  const plan = drawPlan(seed);
  if (database && !isDatabaseStorm(plan)) return false;
  if (pauses && !hasPauses(plan)) return false;
  return (!administrator || hasAdministrator(plan)) && (!mysql || hasMysql(plan));
}

/** Runs a campaign and adds its results to the tally. */
export function runCampaign(options: CampaignOptions): Promise<void> {
  const { campaign, tally, events, interrupted, worker = SEED_WORKER } = options;
  const began = performance.now();
  const workers = new Set<Worker>();
  /** Seeds that a dead worker had not started. */
  const returned: number[] = [];
  let next = campaign.from;
  let taken = 0;

  const over = () =>
    interrupted.aborted ||
    tally.hours >= campaign.hours ||
    tally.failures >= campaign.failures ||
    performance.now() - began >= campaign.seconds * 1_000;

  const take = (): number | undefined => {
    if (over()) return undefined;
    if (returned.length > 0) return returned.shift();
    while (!isWanted(campaign, next)) next += 1;
    if (taken >= campaign.seeds || next > Number.MAX_SAFE_INTEGER) return undefined;
    taken += 1;
    return next++;
  };

  const feed = ({ child, seeds }: Worker) => {
    while (seeds.length < SEEDS_AT_HAND) {
      const seed = take();
      if (seed === undefined) break;
      seeds.push(seed);
      child.send(seed);
    }
    if (seeds.length === 0 && child.connected) child.disconnect();
  };

  return new Promise((resolve) => {
    const start = () => {
      const one: Worker = { child: fork(worker), seeds: [], since: performance.now() };
      workers.add(one);
      one.child.on('message', (summary: Summary) => {
        one.seeds.splice(one.seeds.indexOf(summary.seed), 1);
        one.since = performance.now();
        events.say(tally.add(summary));
        events.progress();
        feed(one);
      });
      one.child.on('error', () => one.child.kill('SIGKILL'));
      one.child.on('exit', (code, signal) => {
        workers.delete(one);
        if (one.seeds.length > 0 && !interrupted.aborted) {
          const [begun = 0, ...others] = one.seeds;
          events.say(tally.addDeath(signal ?? `exit code ${code}`, begun));
          returned.push(...others);
          if (!over()) start();
        }
        if (workers.size === 0) finish();
      });
      feed(one);
    };
    const watch = setInterval(() => {
      for (const { child, since } of workers) {
        if (performance.now() - since > SEED_PATIENCE) child.kill('SIGKILL');
      }
    }, SEED_PATIENCE / 10);
    const abort = () => {
      for (const { child } of workers) child.kill('SIGKILL');
    };
    const finish = () => {
      clearInterval(watch);
      interrupted.removeEventListener('abort', abort);
      resolve();
    };
    interrupted.addEventListener('abort', abort);
    for (let index = 0; index < campaign.workers; index += 1) start();
  });
}
