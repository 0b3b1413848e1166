// Refuses the answer of a daemon whose version of koi is too old, because it may lack fields that koi-admin needs.
import type { GetClusterResponse } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { describeOutdated, isOutdated } from '@koi/lib/base/version';
import { refused } from '@koi/lib/terminal/command-failure';

/** Throws a `Failure` if the version is outdated. `who`: as in "elector a". */
export function refuseOutdated(who: string, version: string): void {
  if (isOutdated(version)) throw refused(describeOutdated(who, version));
}

/** Throws a `Failure` if this view of the cluster comes from an outdated elector. */
export function refuseOutdatedView(view: Pick<GetClusterResponse, 'cluster' | 'elector'>): void {
  const author = view.cluster?.electors.find(({ name }) => name === view.elector);
  // Every later version includes its own build.
  if (author !== undefined)
    refuseOutdated(`elector ${author.name}`, author.build?.version ?? '0.1.0');
}
