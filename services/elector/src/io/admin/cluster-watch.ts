// Serves WatchCluster. All watchers get the same encoded view. Sending it still costs time for each, so the more
// watchers there are, the longer details are collected. A change of the leader or of a master does not wait for that.
import { setTimeout as delay } from 'node:timers/promises';
import { WatchClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Duration, LONG_AGO } from '@koi/lib/base/time';
import { encodedOnce } from '@koi/lib/rpc/rpc-definition';
import { type Audience, SharedStreams } from '@koi/lib/server/shared-streams';
import type { Elector } from '../../core/elector.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { type Freshness, shareAnswer } from './shared-answers.ts';

/** The shortest time between two views for many watchers. */
const PAUSE: Duration = 50;

/** How long details are collected: for each watcher, and at most. */
const COLLECTED_PER_WATCHER: Duration = 10;
const COLLECTED_MAX: Duration = 500;

/**
 * Returns the handler of WatchCluster, which yields the present view at once, and a new one after changes. `seen`
 * builds the view.
 */
export function createClusterWatch(
  options: Freshness & { readonly core: Pick<Elector, 'cluster'> },
  seen: () => { readonly cluster: Cluster; readonly elector: string },
) {
  const { core, clock, changes } = options;
  const roles = () => rolesIn(core.cluster(clock.now()));
  const present = shareAnswer(options, () => ({
    change: changes.count(),
    response: encodedOnce(WatchClusterResponseSchema, seen()),
  }));
  const streams = new SharedStreams<ReturnType<typeof present>>();

  async function* views({ signal, pause }: Audience) {
    let sent = { at: LONG_AGO, roles: '', change: -1 };
    for await (const _change of changes.watch(signal)) {
      if (changes.count() === sent.change) continue;
      const due = sent.at + pause(COLLECTED_PER_WATCHER, COLLECTED_MAX);
      while (clock.now() < due && roles() === sent.roles) await delay(PAUSE);
      sent = { at: clock.now(), roles: roles(), change: changes.count() };
      yield present();
      // The view of a large cluster is expensive even for one watcher, so pause for as long as the work took, up to a
      // limit.
      const worked = Math.min(clock.now() - sent.at, 2 * PAUSE);
      const rest = Math.max(worked, pause(COLLECTED_PER_WATCHER, PAUSE));
      if (rest > 0) await delay(rest);
    }
  }

  return async function* watchCluster(signal: AbortSignal) {
    const first = present();
    yield first.response;
    for await (const { change, response } of streams.watch('', signal, views)) {
      if (change > first.change) yield response;
    }
  };
}

/** Who leads, who is master, and whether that host serves: the facts by which applications choose their server. */
function rolesIn(view: ClusterView): string {
  const masters = [view, ...(view.groups ?? [])].map(({ master, epoch, runners }) => {
    const { state, report } = runners.find(({ name }) => name === master) ?? {};
    return [master, epoch, state, report?.promoted];
  });
  return JSON.stringify([view.leader, masters]);
}
