// Runs mutants (`npm run sim:mutants`) and prints for each one whether it was caught. Exits with 0 only if all were.
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { Mutant } from './mutant.ts';
import { type MutantResult, runMutant } from './mutant-run.ts';
import { MUTANTS } from './mutant-table.ts';
import { MutantThread } from './mutant-thread.ts';

const USAGE = `usage: npm run sim:mutants -- [--only TEXT]... [--workers COUNT]
  --only TEXT     only mutants whose rule and name contain TEXT; can be repeated
  --workers COUNT how many mutants to run at a time; by default one for each core`;

const { values } = parseArgs({
  options: {
    only: { type: 'string', multiple: true, default: [''] },
    workers: { type: 'string', default: `${availableParallelism()}` },
    help: { type: 'boolean', default: false },
  },
});

function printResult({ rule, name, cover }: Mutant, { verdict, text }: MutantResult): void {
  const indent = ' '.repeat(17);
  console.log(`${verdict.padEnd(12)} ${rule.padEnd(3)} ${name}`);
  console.log(`${indent}${text}`);
  if (cover !== undefined) console.log(`${indent}Its cover was removed too. ${cover.argument}`);
}

/** Returns how many of the mutants were caught. */
async function runAll(mutants: readonly Mutant[], workers: number): Promise<number> {
  const waiting = [...mutants];
  let caught = 0;
  const work = async () => {
    const thread = new MutantThread();
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const result = await runMutant(mutant, thread);
      printResult(mutant, result);
      if (result.verdict === 'caught') caught += 1;
    }
    await thread.end();
  };
  await Promise.all(Array.from({ length: workers }, work));
  return caught;
}

async function main(): Promise<number> {
  const chosen = MUTANTS.filter(({ name, rule }) =>
    values.only.some((text) => `${rule} ${name}`.includes(text)),
  );
  if (values.help || chosen.length === 0 || !/^[1-9]\d*$/.test(values.workers)) {
    console.error(USAGE);
    return values.help ? 0 : 2;
  }
  const began = performance.now();
  const caught = await runAll(chosen, Number(values.workers));
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  console.log(`${caught} of ${chosen.length} mutants caught, ${seconds} s`);
  return caught === chosen.length ? 0 : 1;
}

process.exitCode = await main();
