// Configures ava. Long test files start first, so that none is left running alone at the end.
import { writeFileSync } from 'node:fs';
import { KEPT_LOGS } from './lib/src/base/kept-logs.fixture.ts';
import { leaveLogsOfFailures, newLogDirectory } from './test/failure-logs.ts';
import { RESULTS_FILE, recordResults } from './test/results.ts';

const FIRST = [
  'test/postgresql/shared-accidents',
  'test/postgresql/shared-readiness',
  'test/mysql-family/mysql-data',
  'test/mysql-family/mysql-by-hand',
  'test/mysql-family/mariadb-data',
  'test/hosts/faults',
  'services/runner/src/io/lost-lease/lost-lease-stories',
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
  'test/sim/rule-coverage',
  'test/sim/fuzz-seeds',
  'test/tidy-shell',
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

function placeOf(path) {
  const place = FIRST.findIndex((name) => path.endsWith(`/${name}.test.ts`));
  return place === -1 ? FIRST.length : place;
}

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
  files: ['**/*.test.ts', '!gen/**', '!dist/**'],
  extensions: ['ts'],
  require: ['./test/file-mask.ts', './test/property-seed.ts', './test/log-directory.ts'],
  workerThreads: false,
  timeout: '5m',
  sortTestFiles: (one, other) => placeOf(one) - placeOf(other),
  environmentVariables: { [KEPT_LOGS]: logs },
  nonSemVerExperiments: { observeRunsFromConfig: true },
  observeRun,
};
