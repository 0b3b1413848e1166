// Runs parts of the test suite, and prints a summary. Usage: node test/run-parts.ts PART... (defined in parts.ts)
// With KOI_TEST_STRICT=1 a skipped test fails, and so does an omitted part of a gate that has run.
// KOI_TEST_SUMMARY names a file that gets the summary instead.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { lanesOf, partsNamed } from './parts.ts';
import { TOGETHER } from './quick-tests.ts';
import { runSuite } from './suite.ts';
import { summarize, TIMES_FILE } from './summary.ts';
import { tableOfTimes } from './times.ts';

const { KOI_TEST_STRICT: strict, KOI_TEST_SUMMARY: summaryFile } = process.env;

// Node keeps compiled code, so that the next test file and the daemons that it starts need not compile it again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/koi-tests');

process.env[TOGETHER] = '1';

const parts = partsNamed(process.argv.slice(2));
const runs = await runSuite(lanesOf(parts), { stdio: 'inherit' });
mkdirSync(dirname(TIMES_FILE), { recursive: true });
writeFileSync(TIMES_FILE, tableOfTimes(runs));
const { text, hasFailed } = summarize({ runs, parts, isStrict: strict === '1' });
if (summaryFile === undefined) process.stdout.write(`\n${text}`);
else writeFileSync(summaryFile, text);
process.exitCode = hasFailed ? 1 : 0;
