// Lists the tests that take less time than the start of a process. `npm test` runs them in a single process,
// quick.test.ts. They use no hooks, processes or timers, so they do not affect each other. ava needs a unique title
// for each test. Each file can also be run alone.
import { globSync } from 'node:fs';
import { ROOT } from '../../packaging/bundles.ts';

const PATTERNS = [
  'lib/src/base/*.test.ts',
  'lib/src/{protocol,services,settings}/*.test.ts',
  'lib/src/config/config-{digest,file,refusal,safety,text}.test.ts',
  'lib/src/config/{lost-lease-times,timing-rules}.test.ts',
  'lib/src/daemon/{directory-lock,own-address}.test.ts',
  'lib/src/loop/{loop,loop-lag}.test.ts',
  'lib/src/rpc/{outbox,reconnect-policy,rpc-definition}.test.ts',
  'lib/src/server/{call-queue,caller-rates,connection-limits,refusal-log,required-role}.test.ts',
  'lib/src/tls/certificate-expiry.test.ts',
  'services/*/src/**/core/**/*.test.ts',
  'services/agent/src/io/{copy-count,disk-probe,recorded-answers,tcp-table}.test.ts',
  'services/admin-cli/src/terminal/*.test.ts',
  'lib/src/terminal/*.test.ts',
  'services/setup/src/{own-host,pki,upgrade}/!(*-of-root).test.ts',
  'services/elector/src/io/{record-file,record-without-reach,wire/*}.test.ts',
  'services/runner/src/io/{state-disk,takeover-message,trial-gate}.test.ts',
  'test/bench/*.test.ts',
  'test/daemons/cluster/{kill-plan,overlap,restart-verdict}.test.ts',
  'test/{programs/cli/read-command,static/man/*}.test.ts',
  'test/sim/*/{elector-disk,figures,host-clock,network,plan-variety,shrink,tally}.test.ts',
  'test/databases/takeovers/plan/*.test.ts',
  'test/suite/touched-parts.test.ts',
];

export const QUICK = globSync(PATTERNS, { cwd: ROOT }).toSorted();
