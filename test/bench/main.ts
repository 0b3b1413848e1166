// Runs the measurements (`npm run bench`) on real processes, and prints each result with its bound.
//   npm run bench -- [--rounds N] [--minutes N] [NAME...]      NAME is the name of a measurement, or its start
// Exits with 1 if a result exceeds its bound, or if a measurement fails.
import { parseArgs } from 'node:util';
import { missingForGuests } from '../booted/guest-base.ts';
import { missingForUpgrades } from '../booted/upgrade-cluster.ts';
import { agedFigures } from './aged-database.ts';
import { attacksFigure } from './attacks.ts';
import { busyFigure } from './busy.ts';
import { busyCalmFigure } from './busy-calm.ts';
import { clientFigures } from './client-delays.ts';
import { comparedFilesFigure } from './compared-files.ts';
import { costsFigure } from './costs.ts';
import { crashedProgramFigure } from './crashed-program.ts';
import { electorRestartFigure } from './elector-restart.ts';
import { failoverFigure } from './failover.ts';
import { describeResult, type Figure, keeps, type Result } from './figure.ts';
import { filesFigure } from './files.ts';
import { getClusterFigure } from './get-cluster-time.ts';
import { groupCostFigure, groupFailoverFigure } from './groups.ts';
import { handoverSystemdFigure } from './handover-systemd.ts';
import { hostFigures } from './hosts.ts';
import { idleFigures } from './idle.ts';
import { lastReleaseFigure } from './last-release.ts';
import { leaderKilledFigure } from './leader-killed.ts';
import { leaseEndFigure } from './lease-end.ts';
import { manyServicesFigure } from './many-services.ts';
import { mirroredDiskFigure } from './mirrored-disk.ts';
import { mysqlAccidentFigures } from './mysql-accidents.ts';
import { mysqlFamilyFigures } from './mysql-family.ts';
import { overloadFigures } from './overload.ts';
import { pooledFigure } from './pooled-switchovers.ts';
import { againstReleaseFigures } from './postgresql/against-release.ts';
import { healthyCostFigure } from './postgresql/healthy-cost.ts';
import {
  koiPostgres,
  koiPostgresFast,
  koiPostgresPatient,
  koiPostgresVirtual,
} from './postgresql/koi-postgres.ts';
import { majorUpgradeFigure } from './postgresql/major-upgrade-pause.ts';
import { patroni, patroniFailsafe, patroniFast } from './postgresql/patroni.ts';
import { pgAutoFailover, pgAutoFailoverFast } from './postgresql/pg-auto-failover.ts';
import { postgresFigures } from './postgresql/postgresql.ts';
import { restartFigure } from './restart.ts';
import { scaleFigure } from './scale.ts';
import { switchoverFigure } from './switchover.ts';
import { upgradeFigure } from './upgrade.ts';
import { uploadsFigure } from './uploads.ts';
import { watchersFigure } from './watchers.ts';
import { wokenClientsFigure } from './woken-clients.ts';

const figures: readonly Figure[] = [
  failoverFigure({ preset: 'default', fault: 'host-killed', leads: false, bound: 2_950 }),
  failoverFigure({ preset: 'default', fault: 'host-killed', leads: true, bound: 2_950 }),
  failoverFigure({ preset: 'fast', fault: 'host-killed', leads: false, bound: 950 }),
  failoverFigure({ preset: 'fast', fault: 'host-killed', leads: true, bound: 950 }),
  failoverFigure({ preset: 'default', fault: 'runner-killed', leads: false, bound: 2_950 }),
  failoverFigure({ preset: 'default', fault: 'runner-stopped', leads: false, bound: 2_950 }),
  failoverFigure({ preset: 'fast', fault: 'runner-killed', leads: true, bound: 950 }),
  failoverFigure({ preset: 'fast', fault: 'runner-stopped', leads: true, bound: 950 }),
  switchoverFigure,
  watchersFigure,
  crashedProgramFigure,
  filesFigure,
  uploadsFigure,
  comparedFilesFigure,
  mirroredDiskFigure,
  leaderKilledFigure,
  scaleFigure,
  leaseEndFigure,
  busyFigure('default'),
  busyFigure('fast'),
  busyCalmFigure,
  ...overloadFigures,
  restartFigure,
  electorRestartFigure,
  manyServicesFigure,
  upgradeFigure,
  getClusterFigure,
  attacksFigure,
  costsFigure,
  ...idleFigures,
  lastReleaseFigure,
  groupFailoverFigure,
  groupCostFigure,
  ...hostFigures,
  ...[
    koiPostgres,
    koiPostgresFast,
    koiPostgresVirtual,
    koiPostgresPatient,
    patroni,
    patroniFast,
    patroniFailsafe,
    pgAutoFailover,
    pgAutoFailoverFast,
  ].flatMap(postgresFigures),
  ...againstReleaseFigures,
  healthyCostFigure,
  pooledFigure,
  ...clientFigures,
  wokenClientsFigure,
  ...mysqlFamilyFigures,
  ...mysqlAccidentFigures,
  ...agedFigures,
  ...(missingForGuests() === undefined ? [handoverSystemdFigure] : []),
  ...(missingForUpgrades() === undefined ? [majorUpgradeFigure] : []),
];

/** Enough to find a rare worst case. */
const defaultRounds = 20;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string' }, minutes: { type: 'string' }, help: { type: 'boolean' } },
});
const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text));
const [askedRounds, askedMinutes] = [values.rounds, values.minutes].map(numberOf);
const asked = figures.filter(({ name }) => {
  return positionals.length === 0 || positionals.some((wanted) => name.startsWith(wanted));
});
const isCount = (number = 1) => Number.isInteger(number) && number >= 1;
if (values.help || !isCount(askedRounds) || !isCount(askedMinutes) || asked.length === 0) {
  const names = figures.map(({ name }) => name).join(', ');
  const usage = 'npm run bench -- [--rounds N] [--minutes N] [NAME...]';
  console.error(`usage: ${usage}, where NAME is one of ${names}`);
  process.exit(values.help ? 0 : 2);
}

const results: Result[] = [];
const failed: string[] = [];
for (const [index, figure] of asked.entries()) {
  const start = performance.now();
  let round = 0;
  const rounds = (figure.minutes ? askedMinutes : askedRounds) ?? figure.rounds ?? defaultRounds;
  try {
    const measured = await figure.measure(rounds, (text) => {
      round += 1;
      console.log(`  ${figure.name} ${round}/${rounds * (figure.places ?? 1)}: ${text}`);
    });
    for (const result of measured) console.log(describeResult(result));
    results.push(...measured);
  } catch (error) {
    console.error(`FAILED   ${figure.name}:`, error);
    failed.push(figure.name);
  }
  if (failed.includes(figure.name) || asked[index + 1]?.shared !== figure.shared) {
    await figure.shared?.close().catch((error: unknown) => {
      console.error(`FAILED   closing the cluster of ${figure.name}:`, error);
      failed.push(figure.name);
    });
  }
  console.log(`  ${figure.name} took ${((performance.now() - start) / 1_000).toFixed(0)} s`);
}

console.log(`
all figures, measured on this machine as it is (other load counts too):`);
for (const result of results) console.log(describeResult(result));
for (const name of failed) console.log(`FAILED   ${name}`);
console.log(`
for comparison: the original needs 16.9 s for a failover (4.8 s where its leader survives), leaves two
masters for 10.2 s when one is cut off, and takes 3.0 s with a gap of 2.0 s for a switchover.
Pacemaker's defaults take 8.1 s, keepalived's 3.1 s without any protection against two masters.`);
process.exitCode = failed.length === 0 && results.every(keeps) ? 0 : 1;
