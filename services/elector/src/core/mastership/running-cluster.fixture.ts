// A led cluster whose runners keep reporting, and reports of standbys that tell how long a takeover would take.
import type { Duration } from '@koi/lib/base/time';
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Takeover } from '@koi/lib/protocol/service-health';
import { charterOf, type Driver, LED_AT, lead, optionsFor } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import type { ElectorOptions } from '../facts/options.ts';
import type { ClusterView } from '../facts/view.ts';
import { attachAll, HOLDING, reporting } from './led-cluster.fixture.ts';

export type Runners = Readonly<Record<string, Partial<Report>>>;

type Need = Partial<Takeover & Pick<ServiceReport, 'priority' | 'data'>>;

/** The report of a standby with the services s1, s2 and so on. */
export function needing(...needs: readonly Need[]): Partial<Report> {
  const services = needs.map(({ priority, data }, index) =>
    serviceReportOf(`s${index + 1}`, { priority, data }),
  );
  const readings = needs.map(({ backlog = 0, promotion = 0, text = '' }, index) => {
    const health = { statusAge: 0, checks: [], lags: [], progress: undefined };
    return { service: `s${index + 1}`, ...health, takeover: { backlog, promotion, text } };
  });
  return { services, readings };
}

/** Elector a leads. The master is r, unless the charter names another one. */
export class RunningCluster {
  readonly driver: Driver;
  now = LED_AT;
  readonly #master: string;

  constructor(runners: Runners, part: Partial<Charter> = {}, own: Partial<ElectorOptions> = {}) {
    const { master = 'r' } = part;
    this.#master = master;
    const names = [...new Set([master, ...Object.keys(runners)])].sort();
    const role = { master, masterSession: 'session-r', epoch: 4, runners: names };
    const charter = charterOf(1, { ...role, ...part });
    const record = { grantedTerm: 1, grantedTo: 'b', charter };
    this.driver = lead({ record, charter, options: { ...optionsFor('a'), ...own } });
    attachAll(this.driver, names);
    this.run(1_500, runners);
  }

  get view(): ClusterView {
    return this.driver.core.cluster(this.now);
  }

  run(duration: Duration, runners: Runners): void {
    const holder = { ...HOLDING, ...runners[this.#master] };
    this.runWithoutMaster(duration, { ...runners, [this.#master]: holder });
  }

  runWithoutMaster(duration: Duration, runners: Runners): void {
    reporting(this.driver, this.now + 50, this.now + duration, runners);
    this.now += duration;
  }
}
