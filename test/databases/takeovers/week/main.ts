// `npm run week`: plays ordinary work on an aged database, and prints the harm. See --help.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KEPT_LOGS } from '@koi/lib/base/kept-logs.fixture';
import { describeDuration } from '@koi/lib/base/time';
import { inMemory } from '../../../bench/in-memory.ts';
import { ROOT } from '../../../programs/agents/trial-service.ts';
import { newLogDirectory } from '../../../suite/failure-logs.ts';
import { missingToTry } from '../databases/tried-databases.ts';
import { judgeGrowth } from '../plan/growth-judge.ts';
import { readWeekRequest, WEEK_USAGE, type WeekRequest } from '../plan/week-command-line.ts';
import type { Verdict } from '../plan/week-judge.ts';
import { describeVerdict, incidentTable } from '../plan/week-summary.ts';
import { readOrRefuse, refuse } from '../read-or-refuse.ts';
import { AGED_DATABASES } from './aged-databases.ts';
import { AgedSite } from './aged-site.ts';
import { OrdinaryWeek } from './ordinary-week.ts';

const RESULTS = join(ROOT, 'dist/takeovers');

async function play(request: WeekRequest): Promise<void> {
  const { database, seed } = request;
  const missing = missingToTry(database);
  if (missing !== undefined) refuse('week', `this needs ${missing}`);
  const name = `week-${database}-${seed}`;
  const logs = `${newLogDirectory()}-${name}`;
  process.env[KEPT_LOGS] = logs;
  const site = new AgedSite(AGED_DATABASES[database], 'week');
  const results: (Verdict & { readonly title: string })[] = [];
  const week = new OrdinaryWeek(site, request);
  let since = performance.now();
  try {
    await week.play((step, verdict) => {
      const pause = describeDuration(site.writer.gapSince(since));
      const title = `${step}: ${describeDuration(performance.now() - since)}, writes paused for ${pause}`;
      since = performance.now();
      results.push({ title, ...verdict });
      console.log(describeVerdict(title, verdict));
    });
    site.keepLogs();
  } finally {
    await site.close();
  }
  const file = join(RESULTS, `${name}.json`);
  mkdirSync(RESULTS, { recursive: true });
  if (week.readings.length > 0) {
    const { figures, harm } = judgeGrowth(site.members, week.readings);
    const result = { title: "the growth of koi's processes", harm, explained: [], native: [] };
    const sizes = join(RESULTS, `${name}-sizes.json`);
    results.push(result);
    writeFileSync(sizes, `${JSON.stringify(week.readings)}\n`);
    console.log(
      [describeVerdict(result.title, result), ...figures, `All readings: ${sizes}`].join('\n    '),
    );
  }
  writeFileSync(file, `${JSON.stringify(results, undefined, 2)}\n`);
  const failed = results.filter(({ harm }) => harm.length > 0).length;
  console.log(`\n${incidentTable(results)}\n`);
  console.log(`That took ${describeDuration(performance.now())}. All incidents: ${file}`);
  if (failed > 0) console.log(`The logs: ${logs}`);
  else rmSync(logs, { recursive: true, force: true });
  console.log(JSON.stringify({ database, seed, pieces: request.pieces.length, failed }));
  process.exitCode = failed > 0 ? 1 : 0;
}

const request = readOrRefuse('week', readWeekRequest);
if (request === 'help') console.log(WEEK_USAGE);
else if (request.action === 'play') await inMemory(() => play(request));
else for (const { number, name } of request.pieces) console.log(`${number} ${name}`);
