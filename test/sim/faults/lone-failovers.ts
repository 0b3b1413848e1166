// Measures failovers without any other fault. While the cluster is healthy, the master's host dies. The time until
// another runner starts its promote script is measured in true time. The host returns, and the cluster has to be
// healthy for a while before the next failover.
import { failover } from '@koi/lib/config/timing-rules';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import { judge } from '../checkers/liveness.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Observer } from '../cluster/observer.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { Storm } from './storm.ts';

/** One measured failover. */
export interface LoneFailover {
  /** From the death of the host to the start of the next promotion, in milliseconds. */
  readonly took: number;
  /** Whether the leader was on that host too. That is still the failure of one host. */
  readonly ledToo: boolean;
}

/**
 * Additional time allowed for a clock that is slow by 1 %, and for disk writes, messages and the start of the script.
 */
const CLOCK_ERROR = 0.01;
const SLACK_HEARTBEATS = 1;

/** How long a host stays away, as a multiple of the longest time before a master is counted out (M2). */
const AWAY_LEAST = 2;
const AWAY_MOST = 3;

export class LoneFailovers implements Observer {
  readonly #sim: Simulation;
  #since: { readonly at: number; readonly dead: SimRunner; readonly ledToo: boolean } | undefined;
  #calm = '';
  readonly measured: LoneFailover[] = [];

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Whether the cluster is healthy and unchanged since the last check, and can continue without the master's host. */
  mayStrike(cluster: Cluster): boolean {
    // If services may decline a promotion, or fail to report their data, the length of a failover depends on them.
    const { declines = 0, fall = 1 } = cluster.plan.manners.talks ?? {};
    if (declines || (cluster.plan.commits && fall > 1)) return false;
    const verdict = judge(cluster);
    const before = this.#calm;
    this.#calm = JSON.stringify(verdict);
    const { master, electors, runners } = cluster;
    const settled = typeof verdict !== 'string' && this.#calm === before;
    if (!settled || master === undefined) return false;
    const left = electors.filter(({ alive, host }) => alive && host !== master.host);
    // Until a database has replicas, no other host can take over.
    if (cluster.servers?.standbys.length === 0) return false;
    if (cluster.plan.commits && cluster.leaders[0]?.view()?.blocked.length !== 0) return false;
    const heir = runners.find((one) => one !== master && one.core?.state === 'standby');
    return heir?.mode === 'active' && left.length > electors.length / 2;
  }

  /** Crashes the master's host and nothing else. */
  strike(storm: Storm): void {
    const { cluster, random } = storm;
    const { master, leaders, electors } = cluster;
    if (master === undefined) return;
    const { host } = master;
    const { times } = cluster.plan;
    const ledToo = leaders.some((leader) => leader.host === host);
    storm.aim();
    storm.say(`the master's ${host.name} dies${ledToo ? ', and the leader with it' : ''}`);
    this.#since = { at: this.#sim.now, dead: master, ledToo };
    host.crash();
    storm.felt();
    const { masterDies, leaderDiesToo = masterDies } = failover(times, electors.length);
    const bound = (ledToo ? leaderDiesToo : masterDies) * (1 + CLOCK_ERROR);
    this.#expect(bound + SLACK_HEARTBEATS * times.heartbeat);
    const away = random.between(AWAY_LEAST, AWAY_MOST) * (times.masterLease + times.demoteGrace);
    storm.until(away, () => {
      // A failover that the end of the storm cut short is not measured.
      this.#since = undefined;
      host.boot();
    });
  }

  #expect(bound: number): void {
    const since = this.#since;
    this.#sim.after(bound, () => {
      if (this.#since !== since || since === undefined) return;
      const text = `${since.dead.name} died ${Math.round(bound)} ms ago, and nobody is promoted`;
      this.#sim.violate('a lone failure is over in time', text);
    });
  }

  scriptBegins(runner: SimRunner, _service: string, action: Action): void {
    if (action !== 'promote' || this.#since === undefined || runner === this.#since.dead) return;
    const { at, ledToo } = this.#since;
    this.#since = undefined;
    this.measured.push({ took: this.#sim.now - at, ledToo });
  }
}
