// `npm run explore`: does what could fail although koi has not changed, and is therefore outside the gate.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { batchesOf } from './batches.ts';
import { PARTS } from './parts.ts';
import { runSuite } from './suite.ts';
import { summarize } from './summary.ts';
import { writeTimes } from './times.ts';

const USAGE = `usage: npm run explore -- [--minutes 60]
Asks the registry for known vulnerabilities. Then runs the tests that draw their cases, each round with a new seed,
until one fails or the time is over. A round is always completed. Those with real faults need root.
The exit code is 1 after a finding, and 3 if there was none, but the registry has not answered.`;

const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '60' }, help: { type: 'boolean' } },
});
if (values.help || !/^\d+$/.test(values.minutes)) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}
const end = performance.now() + Number(values.minutes) * 60_000;

const drawsCases = (file: string) =>
  /from '(fast-check|[./]+(suite\/)?(seed|fault-stories)\.ts)';$/m.test(readFileSync(file, 'utf8'));
const batches = batchesOf(PARTS)
  .map((batch) => ({ ...batch, part: 'explore', files: batch.files.filter(drawsCases) }))
  .filter(({ files }) => files.length > 0);

async function passesWith(seed: number): Promise<boolean> {
  console.log(`KOI_SEED=${seed}`);
  process.env['KOI_SEED'] = String(seed);
  const runs = await runSuite(batches, { stdio: 'inherit' });
  writeTimes(runs);
  const isStrict = process.env['KOI_TEST_STRICT'] === '1';
  const { text, hasFailed } = summarize({ runs, leftOut: [], seed, isStrict });
  console.log(text);
  if (hasFailed)
    console.log(`KOI_SEED=${seed} npx ava FILE repeats a failure. Keep it as a story.`);
  return !hasFailed;
}

const audit = spawnSync(process.execPath, ['packaging/audit.ts'], { encoding: 'utf8' });

let hasPassed: boolean;
do hasPassed = await passesWith(randomInt(2, 10_000_000));
while (hasPassed && performance.now() < end);

process.stdout.write(`${audit.stdout}${audit.stderr}`);
process.exitCode = hasPassed ? (audit.status ?? 1) : 1;
