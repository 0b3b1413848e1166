// `npm run takeovers`: plays combinations of conditions and failures, and prints the results. See --help.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeDuration } from '@koi/lib/base/time';
import { ROOT } from '../../programs/agents/trial-service.ts';
import { missingToTry } from './databases/tried-databases.ts';
import { describeCombination } from './plan/combination.ts';
import { type Request, readRequest, USAGE } from './plan/takeover-command-line.ts';
import { countsByFailure, describeResult, tableOf } from './plan/takeover-summary.ts';
import { readOrRefuse, refuse } from './read-or-refuse.ts';
import { playAll } from './worker-pool.ts';

const RESULTS = join(ROOT, 'dist/takeovers');

async function play(request: Request): Promise<void> {
  const { combinations } = request;
  const [first] = combinations;
  if (first === undefined) return;
  const missing = missingToTry(first.database);
  if (missing !== undefined) refuse('takeovers', `this needs ${missing}`);
  const start = performance.now();
  let done = 0;
  const results = await playAll(request, (result) => {
    done += 1;
    console.log(`[${done}/${combinations.length}] ${describeResult(result)}`);
  });
  const failed = results.filter(({ faults }) => faults.length > 0);
  if (results.length > 1) for (const result of failed) console.log(`\n${describeResult(result)}`);
  const counts = Object.fromEntries(countsByFailure(results));
  const file = join(RESULTS, `${first.database}${first.drill ? '-drills' : ''}-${first.seed}.json`);
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(file, `${JSON.stringify({ counts, results }, undefined, 2)}\n`);
  console.log(`\n${tableOf(results)}\n`);
  console.log(`That took ${describeDuration(performance.now() - start)}. All results: ${file}`);
  const { database, seed } = first;
  console.log(
    JSON.stringify({ database, seed, judgesTimes: request.judgesTimes, ...counts['all'] }),
  );
  process.exitCode = failed.length > 0 ? 1 : 0;
}

const request = readOrRefuse('takeovers', readRequest);
if (request === 'help') console.log(USAGE);
else if (request.action === 'play') await play(request);
else
  for (const one of request.combinations) console.log(`${one.number} ${describeCombination(one)}`);
