// Hands directories back. Their files stay on all hosts, and nothing copies them any more.
import { rmSync } from 'node:fs';
import { filesStateOf } from '@koi/lib/services/file-directories';
import { filesAt } from '../own-host/user-files.ts';
import type { LeavingService, Release } from './service-release.ts';

function stateOf({ cluster, host, service }: LeavingService): string {
  return filesStateOf(cluster, host, service);
}

export const FILES: Release = {
  runsOn: 'nowhere',
  describe: ({ primary }) => [
    `the files stay on all hosts, but are no longer copied. The ones on ${primary} are up to date`,
  ],
  describeStaying: (service) =>
    `risk: koi still manages ${service}. If its master changes, ` +
    'koi sets aside any files that are written on the old master',
  riskToOthers:
    'risk: an application that koi still manages will see outdated files after a failover or switchover',
  inspect: () => ({ units: [], places: {}, settings: {} }),
  release(leaver) {
    const state = stateOf(leaver);
    // With its mark, an outdated copy could count as complete if koi gets the service again.
    for (const name of ['mark', 'accept']) rmSync(`${state}/${name}`, { force: true });
    const left = ['aside', 'kept', 'superseded']
      .map((name) => `${state}/${name}`)
      .filter((path) => !filesAt(path).next().done);
    return Promise.resolve(
      left.map((path) => `${path} was kept, because it contains files that may exist nowhere else`),
    );
  },
};
