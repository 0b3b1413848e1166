// Compares PostgreSQL under koi and under its last release. Both clusters run side by side, and take turns,
// so other load on the machine concerns both alike.
import type { Duration } from '@koi/lib/base/time';
import type { Fault } from '../database-faults.ts';
import { type Figure, median, type Result, worst } from '../figure.ts';
import { koiPostgres } from './koi-postgres.ts';
import { koiRelease } from './koi-release.ts';
import type { PostgresManager } from './managed-postgres.ts';
import { Trial } from './outage-trial.ts';
import { type Case, PLAYS, type Play, SHORT_TROUBLES } from './postgresql.ts';

const RELEASE = koiRelease.name;

/** koi's median in percent of the release's. The rest above 100 is for chance. */
const SHARE_MAX = 110;

/** From the end of a fault, such as the boot of a dead host, until both other hosts follow the primary. */
const REJOIN_MAX: Duration = 10_000;

type Pair = readonly [present: PostgresManager, released: PostgresManager];

/** Runs `measure`, unless this checkout lacks the release. */
async function withBoth(
  measure: (managers: Pair) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  if (koiRelease.missing === undefined) return await measure([koiPostgres, koiRelease]);
  console.log(`  ${RELEASE} is not measured: ${koiRelease.missing}`);
  return [];
}

function playFigure({ fault, isLoaded }: Play): Figure {
  return {
    name: `postgresql-release-${fault.name}`,
    rounds: 9,
    places: 2,
    measure: (rounds, note) =>
      withBoth(async (managers) => {
        const sides: { name: string; trial: Trial; gaps: Duration[]; rejoins: Duration[] }[] = [];
        try {
          for (const manager of managers) {
            const trial = await Trial.open(manager);
            sides.push({ name: manager.name, trial, gaps: [], rejoins: [] });
            if (isLoaded) await trial.fill();
          }
          for (let round = 0; round < rounds; round += 1) {
            for (const { name, trial, gaps, rejoins } of sides) {
              const outage = await trial.play(fault, 0, (text) => note(`${name}: ${text}`));
              // The application's timeouts would hide a small difference.
              gaps.push(outage.servers);
              rejoins.push(await trial.timeUntilAllFollow());
              // Its repair must not slow the other cluster down.
              await trial.untilCalm();
            }
          }
          const [present, released] = sides;
          if (!present || !released) throw new Error('a version is missing');
          return [
            compareGaps(fault, present.gaps, released.gaps),
            compareRejoins(fault, present.rejoins, released.rejoins),
            await lostIn(fault, present.trial),
          ];
        } finally {
          for (const { trial } of sides) await trial.close();
        }
      }),
  };
}

/** Only the release plays: koi's own results are those of `postgresql-koi`. */
function troubleFigure([name, play]: readonly [string, Case]): Figure {
  return {
    name: `postgresql-release-${name}`,
    rounds: 3,
    measure: (rounds, note) =>
      withBoth(async ([, released]) => {
        const trial = await Trial.open(released);
        const results = await play(trial, rounds, note).finally(() => trial.close());
        const bound = Number.POSITIVE_INFINITY;
        return results.map((one) => ({ ...one, what: `${RELEASE}: ${one.what}`, bound }));
      }),
  };
}

function describe(times: readonly Duration[]): string {
  return `median ${median(times).toFixed(0)} ms, worst ${worst(times).toFixed(0)} ms`;
}

function compareGaps(
  fault: Fault,
  present: readonly Duration[],
  released: readonly Duration[],
): Result {
  return {
    what: `${fault.what}, no row is confirmed, against ${RELEASE}`,
    value: (100 * median(present)) / median(released),
    unit: '%',
    bound: SHARE_MAX,
    remark: `${describe(present)}; the release: ${describe(released)}`,
  };
}

function compareRejoins(
  fault: Fault,
  present: readonly Duration[],
  released: readonly Duration[],
): Result {
  return {
    what: `${fault.what}, until the old primary is back, worst`,
    value: worst(present),
    bound: REJOIN_MAX,
    remark: `${describe(present)}; the release: ${describe(released)}`,
  };
}

async function lostIn(fault: Fault, trial: Trial): Promise<Result> {
  const what = `${fault.what}, confirmed rows that koi has lost`;
  const { lost } = await trial.countRows();
  return { what, value: lost, unit: '', bound: 0, remark: 'over all rounds' };
}

export const againstReleaseFigures: readonly Figure[] = [
  ...PLAYS.map(playFigure),
  ...Object.entries(SHORT_TROUBLES).map(troubleFigure),
];
