// Sets up a cluster with a leader and a master, and runners that report regularly, for the tests of the leader's
// leadership.

import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import { charterOf, type Driver, goOn, LED_AT, lead, TIMES } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';

/** How much longer a master's lease may last than its leader's. */
export const DELTA = TIMES.masterLease - TIMES.leaderLease;
/** The factor by which a leader's waits are longer. */
export const DRIFT = 1 + TIMES.drift;

/** A cluster with a leader, whose charter has r as master in epoch 4, and knows s. */
export function led(part: Partial<Charter> = {}, residue = 0): Driver {
  const charter = charterOf(1, {
    master: 'r',
    masterSession: 'session-r',
    epoch: 4,
    runners: ['r', 's'],
    ...part,
  });
  return lead({ record: { grantedTerm: 1, grantedTo: 'b', charter }, charter, residue });
}

/** The master's report. */
export const HOLDING: Partial<Report> = { state: 'master', epoch: 4, released: 3, promoted: true };

/** Runners r (the master) and s report every 50 ms, and the electors keep granting. */
export function reporting(
  driver: Driver,
  from: number,
  to: number,
  runners: Readonly<Record<string, Partial<Report>>>,
): void {
  goOn(driver, from, to, (now) => {
    for (const [name, part] of Object.entries(runners)) {
      driver.report(name, reportOf(now, part), now);
      if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
    }
  });
}

/** Opens the streams of these runners. */
export function attachAll(driver: Driver, names: readonly string[] = ['r', 's']): void {
  for (const name of names) driver.attach(name, LED_AT + 1);
}

/** The master. */
export function master(driver: Driver, now: number): string | undefined {
  return driver.core.cluster(now).master;
}

/** The first moment when another runner than r is master. Undefined if there is none. */
export function passedOn(
  driver: Driver,
  from: number,
  to: number,
  runners: Readonly<Record<string, Partial<Report>>>,
): number | undefined {
  let moment: number | undefined;
  for (let now = from; now <= to; now += 50) {
    reporting(driver, now, now, runners);
    if (moment === undefined && master(driver, now) !== 'r') moment = now;
  }
  return moment;
}
