// How ava runs tests. What takes long begins first, so that none of it is left over when all else has ended; what wants
// no other cluster beside it begins last, since it has to wait for them.
import { QUICK, TOGETHER } from './test/quick-tests.ts';

const FIRST = [
  'test/hosts/faults',
  'test/e2e/restarts',
  'test/postgresql/one-cluster',
  'services/runner/src/io/lost-lease/lost-lease-stories',
  'test/hosts/forecast-faults',
  'test/systemd/reproducible-package',
  'test/systemd/takeover',
  'test/systemd/upgrade',
  'test/systemd/host-faults',
  'test/sim/sim',
  'test/sim/scenarios/scenarios',
  'test/quick',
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
/** They want a machine without another cluster. */
const LAST = ['test/hosts/cut-off', 'test/hosts/attacks', 'test/alone/busy-host'];

function placeOf(path) {
  const is = (name) => path.endsWith(`/${name}.test.ts`);
  if (LAST.some(is)) return FIRST.length + 1;
  const place = FIRST.findIndex(is);
  return place === -1 ? FIRST.length : place;
}

const elsewhere = process.env[TOGETHER] === '1' ? QUICK : [];

export default {
  files: ['**/*.test.ts', '!gen/**', ...elsewhere.map((files) => `!${files}`)],
  extensions: ['ts'],
  require: ['./test/file-mask.ts'],
  workerThreads: false,
  timeout: '5m',
  sortTestFiles: (one, other) => placeOf(one) - placeOf(other),
};
