// Configures ava. Long test files start first, so that none is left running alone at the end. Files that need the
// machine for themselves start last, since they must wait for the other clusters.
import { writeFileSync } from 'node:fs';
import { KEPT_LOGS } from './lib/src/base/kept-logs.fixture.ts';
import { leaveLogsOfFailures, newLogDirectory } from './test/failure-logs.ts';
import { QUICK, TOGETHER } from './test/quick-tests.ts';
import { RESULTS_FILE, recordResults } from './test/results.ts';

const FIRST = [
  'test/postgresql/one-cluster',
  'test/mysql-family/mysql-data',
  'test/mysql-family/mysql-by-hand',
  'test/mysql-family/mariadb-data',
  'test/hosts/faults',
  'test/e2e/restarts',
  'services/runner/src/io/lost-lease/lost-lease-stories',
  'test/hosts/forecast-faults',
  'test/booted/booted',
  'test/systemd/changing-hosts',
  'test/systemd/major-upgrade',
  'test/systemd/backup-pages',
  'test/systemd/takeover',
  'test/systemd/upgrade-faults',
  'test/systemd/upgrade',
  'test/mutants/elector-mutants',
  'test/mutants/other-mutants',
  'test/sim/storms',
  'test/sim/scenarios/scenarios',
  'test/quick',
  'test/sim/fuzz-seeds',
  'services/runner/src/main',
  'services/elector/src/main',
  'services/runner/src/io/original-scripts',
  'services/runner/src/io/script/script',
  'services/runner/src/io/lost-lease/deadman-claim',
  'services/runner/src/io/lost-lease/deadman-succession',
  'test/cli/pki-interference',
  'test/cli/completion',
  'test/tls/tls-keeper',
];
/** These need a machine without another cluster. */
const LAST = [
  'test/e2e/planned-restart',
  'test/hosts/cut-off',
  'test/hosts/attacks',
  'test/alone/busy-host',
];

function placeOf(path) {
  const is = (name) => path.endsWith(`/${name}.test.ts`);
  if (LAST.some(is)) return FIRST.length + 1;
  const place = FIRST.findIndex(is);
  return place === -1 ? FIRST.length : place;
}

const elsewhere = process.env[TOGETHER] === '1' ? QUICK : [];

/** The milliseconds in which ava prints its summary. */
const LAST_OUTPUT_MAX = 3_000;

const logs = newLogDirectory();

// ava calls this interface an experiment, so test/suite.test.ts checks that it still works.
async function observeRun(run) {
  const recording = await recordResults(run);
  if (leaveLogsOfFailures(recording, logs)) process.stdout.write(`  The logs are in ${logs}\n`);
  const resultsFile = process.env[RESULTS_FILE];
  if (resultsFile === undefined) return;
  writeFileSync(resultsFile, JSON.stringify(recording));
  // ava would wait for ever for a process that a test has left behind with its output.
  setTimeout(() => process.exit(), LAST_OUTPUT_MAX).unref();
}

export default {
  files: ['**/*.test.ts', '!gen/**', ...elsewhere.map((files) => `!${files}`)],
  extensions: ['ts'],
  require: ['./test/file-mask.ts', './test/property-seed.ts', './test/log-directory.ts'],
  workerThreads: false,
  timeout: '5m',
  sortTestFiles: (one, other) => placeOf(one) - placeOf(other),
  environmentVariables: { [KEPT_LOGS]: logs },
  nonSemVerExperiments: { observeRunsFromConfig: true },
  observeRun,
};
