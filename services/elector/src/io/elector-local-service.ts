// Serves the local API (koi.local.v1) on the elector's own socket. It shows this daemon's state, even without a
// leader.

import { ElectorStandingSchema, type LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import type { Clock } from '@koi/lib/base/time';
import { createLocalApi, type LocalOptions } from '@koi/lib/daemon/local-api';
import type { Service } from '@koi/lib/server/caller';
import type { Elector } from '../core/elector.ts';
import { viewToWire } from './admin/wire-view.ts';

type Core = Pick<Elector, 'cluster' | 'standing'>;

/**
 * Creates the gRPC service for the elector's local socket, which shows this daemon's own state even without a leader.
 */
export function createElectorLocalService(
  options: LocalOptions & { readonly core: Core },
): Service<typeof LocalService> {
  const { core, clock } = options;
  return createLocalApi('koi-elector', options, () => {
    const standing = core.standing(clock.now());
    const { term: charterTerm, index: charterIndex } = standing.charter ?? {};
    return {
      state: describeElector(core, clock, `, revision ${core.cluster(clock.now()).revision}`),
      elector: viewToWire(ElectorStandingSchema, { ...standing, charterTerm, charterIndex }),
    };
  });
}

/** The state of an elector in one line, for `koi-admin local` and systemd. */
export function describeElector(core: Core, clock: Pick<Clock, 'now'>, detail = ''): string {
  const { role, term, problem } = core.standing(clock.now());
  const view = core.cluster(clock.now());
  const leader = view.leader === undefined ? 'nobody leads' : `${view.leader} leads`;
  const master =
    view.master === undefined ? 'no master' : `${view.master} is master (epoch ${view.epoch})`;
  const trouble = problem === '' ? '' : `; ${problem}`;
  return `${role}, term ${term}: ${leader}, ${master}${detail}${trouble}`;
}
