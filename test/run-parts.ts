// Runs parts of the test suite, and at the end runs the failed files again, alone. Most tests here depend on time,
// and a machine that hangs for a second takes the lease from any master. A failure with two masters gets no second
// try. Usage: node test/run-parts.ts PART... (defined in parts.ts)
import { resolve } from 'node:path';
import { type Ended, runBeside } from './beside.ts';
import { filesIn, mayTryAgain } from './failed-files.ts';
import { commandsOf } from './parts.ts';
import { TOGETHER } from './quick-tests.ts';

/** If more files than this fail in one run, the machine is not the reason. */
const FILES_MAX = 10;

// Node keeps compiled code, so that the next test file and the daemons that it starts need not compile it again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/koi-tests');

process.env[TOGETHER] = '1';

const first: Ended[] = [];
for (const command of commandsOf(process.argv.slice(2)))
  first.push(...(await runBeside([command])));
process.exitCode = first.find(({ code }) => code !== 0)?.code ?? 0;
// Each failed run must name its failed files. Otherwise a run that failed for another reason would pass if the files
// of the others did.
const failed = first.filter(({ code }) => code !== 0).map(({ said }) => filesIn(said));
const files = [...new Set(failed.flat())];
if (
  failed.length > 0 &&
  failed.every((own) => own.length > 0 && own.length <= FILES_MAX) &&
  first.every(({ said }) => mayTryAgain(said))
) {
  console.log(`\nrunning the failed files again, one after the other: ${files.join(' ')}\n`);
  const [second] = await runBeside([['ava', '--concurrency=1', '--timeout=10m', ...files]]);
  process.exitCode = second?.code ?? 1;
  if (second?.code === 0) console.log('\nall of them passed the second time');
}
