// Configures ava. Long test files start first, so that none is left running alone at the end.
import { writeFileSync } from 'node:fs';
import { KEPT_LOGS } from './lib/src/base/kept-logs.fixture.ts';
import { leaveLogsOfFailures, newLogDirectory } from './test/suite/failure-logs.ts';
import { RESULTS_FILE, recordResults } from './test/suite/results.ts';

const FIRST = [
  'test/databases/postgresql/shared-accidents',
  'test/databases/postgresql/shared-readiness',
  'test/databases/mysql-family/mysql-data',
  'test/databases/mysql-family/mysql-by-hand',
  'test/databases/mysql-family/mariadb-data',
  'test/daemons/hosts/faults',
  'services/runner/src/io/lost-lease/lost-lease-stories',
  'test/booted/story/booted',
  'test/booted/changing-hosts',
  'test/booted/major-upgrade',
  'test/booted/backup-pages',
  'test/booted/takeover',
  'test/booted/upgrade-faults',
  'test/booted/upgrade',
  'test/sim/mutants/elector-mutants',
  'test/sim/mutants/other-mutants',
  'test/sim/storms',
  'test/sim/scenarios/scenarios',
  'test/suite/quick',
  'test/sim/rule-coverage',
  'test/sim/fuzz-seeds',
  'test/static/tidy/tidy-shell',
  'services/runner/src/main',
  'services/elector/src/main',
  'services/runner/src/io/original-scripts',
  'services/runner/src/io/script/script',
  'services/runner/src/io/lost-lease/deadman-claim',
  'services/runner/src/io/lost-lease/deadman-succession',
  'test/programs/cli/pki-interference',
  'test/programs/cli/completion',
  'test/programs/tls/tls-keeper',
];

function placeOf(path) {
  const place = FIRST.findIndex((name) => path.endsWith(`/${name}.test.ts`));
  return place === -1 ? FIRST.length : place;
}

/** The milliseconds in which ava prints its summary. */
const LAST_OUTPUT_MAX = 3_000;

const logs = newLogDirectory();

// ava calls this interface an experiment, so test/suite/suite.test.ts checks that it still works.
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
  require: [
    './test/suite/file-mask.ts',
    './test/suite/property-seed.ts',
    './test/suite/log-directory.ts',
  ],
  workerThreads: false,
  timeout: '5m',
  sortTestFiles: (one, other) => placeOf(one) - placeOf(other),
  environmentVariables: { [KEPT_LOGS]: logs },
  nonSemVerExperiments: { observeRunsFromConfig: true },
  observeRun,
};
