// `npm run parts`: runs parts of the test suite, and prints a summary.
// With KOI_TEST_STRICT=1 a skipped test fails. KOI_TEST_SUMMARY names a file that gets the summary instead.
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { messageOf } from '@koi/lib/base/caught-error';
import { batchesOf, partsNamed } from './batches.ts';
import { PARTS, type Part } from './parts.ts';
import { QUICK } from './quick-tests.ts';
import { SEED } from './seed.ts';
import { runSuite } from './suite.ts';
import { describePart, summarize } from './summary.ts';
import { writeTimes } from './times.ts';

const USAGE = `usage: npm run parts -- PART... [--except PART]
Runs tests, and installs nothing. \`gate\`, \`release\` (the rest) and \`all\` stand for several parts.
${PARTS.map((part) => `  ${describePart(part)}\n`).join('')}`;

function chosenParts(): readonly Part[] {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        except: { type: 'string', multiple: true, default: [] },
        help: { type: 'boolean' },
      },
    });
    if (values.help || positionals.length === 0) {
      process.stdout.write(USAGE);
      process.exit(values.help ? 0 : 2);
    }
    const unwanted = partsNamed(values.except);
    return partsNamed(positionals).filter((part) => !unwanted.includes(part));
  } catch (error) {
    console.error(messageOf(error));
    process.exit(2);
  }
}

const { KOI_TEST_STRICT: strict, KOI_TEST_SUMMARY: summaryFile } = process.env;

const parts = chosenParts();
const batches = batchesOf(parts).map((batch) => ({
  ...batch,
  files: batch.files.filter((file) => !QUICK.includes(file)),
}));
const runs = await runSuite(batches, { stdio: 'inherit' });
writeTimes(runs);
const leftOut = summaryFile === undefined ? PARTS.filter((part) => !parts.includes(part)) : [];
const { text, hasFailed } = summarize({ runs, leftOut, seed: SEED, isStrict: strict === '1' });
if (summaryFile === undefined) process.stdout.write(`\n${text}`);
else writeFileSync(summaryFile, text);
process.exitCode = hasFailed ? 1 : 0;
