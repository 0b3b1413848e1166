// Causes each failure, and knows how to repair it.
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { koiReason } from '@koi/lib/rpc/errors';
import { signalProcess } from '../../../daemons/cluster/host-processes.ts';
import { HOSTS } from '../../common/database-cluster.ts';
import { hasItsRole } from '../../common/settled.ts';
import { type Combination, conditionsOf, type FailureName } from '../plan/combination.ts';
import type { TakeoverSite } from './takeover-site.ts';
import { waitFor } from './wait-for.ts';

/** Clients write while koi prepares a switchover, so that may take long. */
const PREPARATION_MAX: Duration = 90_000;

/** As koi-admin waits. The leader answers only when a majority has stored the order, which full disks prevent. */
const ORDER_MAX: Duration = 5_000;

export interface Roles {
  readonly primary: string;
  readonly standby: string;
}

export interface Struck {
  readonly failedAt: Instant;
  readonly isDeclined: boolean;
  repair(): void;
}

/** A write that begins after this moment has met the failure. */
function struck(repair = (): void => {}): Struck {
  return { failedAt: performance.now(), isDeclined: false, repair };
}

function cutPower(site: TakeoverSite, host: string): Struck {
  const failedAt = site.cutPower(host);
  return { ...struck(() => site.boot(host)), failedAt };
}

function cutAllPower(site: TakeoverSite): Struck {
  const failedAt = site.cutPower(...HOSTS);
  for (const host of HOSTS) site.boot(host);
  return { ...struck(), failedAt };
}

/** A condition may have ended the server already. */
function killServer(site: TakeoverSite, host: string): Struck {
  const server = site.serverOf(host);
  if (server !== undefined) signalProcess(server, 'SIGKILL');
  return struck();
}

/** The client still reaches the host, so it would notice a second writable server. */
function cutOff({ network, koi }: TakeoverSite, host: string): Struck {
  for (const other of koi.others(host)) network.dropBetween(host, other);
  return struck(() => network.passAll());
}

async function switchOver(
  site: TakeoverSite,
  { primary, standby }: Roles,
  combination: Combination,
): Promise<Struck> {
  const begun = struck();
  const signal = AbortSignal.timeout(ORDER_MAX);
  try {
    const admin = site.koi.admin.of(primary);
    const { revision } = await admin.promoteRunner({ runner: standby }, { signal });
    const end = await waitFor(PREPARATION_MAX, async () => {
      const view = await site.view();
      const hasMoved = view.master !== '' && view.master !== primary;
      // The old primary may be elected again, and decline.
      const isServed = view.runners.some(
        ({ name, state }) => name === view.master && state === RunnerState.MASTER,
      );
      const isOver = view.revision >= revision && view.target === '' && isServed;
      // A standby that was just promoted by hand may be elected, and decline.
      const isFinal = !combination.drill?.isSudden || hasItsRole(view, view.master);
      return isFinal && (hasMoved || isOver) ? view : undefined;
    });
    return { ...begun, isDeclined: end?.master === primary };
  } catch (error) {
    const isExcused = signal.aborted && conditionsOf(combination).some((one) => one.stopsOrders);
    const refusal = koiReason(error)?.text ?? (isExcused ? 'no answer' : undefined);
    if (refusal === undefined) throw error;
    site.note(`the switchover is refused: ${refusal}`);
    return { ...begun, isDeclined: true };
  }
}

type Strike = (
  site: TakeoverSite,
  roles: Roles,
  combination: Combination,
) => Struck | Promise<Struck>;

export const STRIKES: Readonly<Record<FailureName, Strike>> = {
  'primary-power-cut': (site, { primary }) => cutPower(site, primary),
  'primary-killed': (site, { primary }) => killServer(site, primary),
  'primary-cut-off': (site, { primary }) => cutOff(site, primary),
  switchover: switchOver,
  'all-power-cut': cutAllPower,
  'standby-power-cut': (site, { standby }) => cutPower(site, standby),
  'standby-killed': (site, { standby }) => killServer(site, standby),
  'standby-cut-off': (site, { standby }) => cutOff(site, standby),
};
