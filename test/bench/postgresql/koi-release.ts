// Provides koi's last release as a manager of PostgreSQL, for comparisons in the same run.

import { PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import { LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { ReleasedHosts } from '../../daemons/cluster/released-hosts.ts';
import { openKoi } from './koi-postgres.ts';
import type { PostgresManager } from './managed-postgres.ts';

/** The commit to compare with. An earlier one shows what has slowed little by little. */
const RELEASE = process.env['KOI_BENCH_RELEASE'] || LAST_RELEASE.slice(0, 8);

const missing = missingRelease(RELEASE);

export const koiRelease = releaseWith(RELEASE, 'default');
export const koiReleaseVirtual = releaseWith(`${RELEASE}-virtual`, 'virtual');

/** Each cluster builds the release from the git history. */
function releaseWith(name: string, preset: PresetName): PostgresManager {
  return {
    name,
    missing: missing && `it needs ${missing}`,
    cycle: PRESETS[preset].heartbeat,
    describe: () => `koi at commit ${RELEASE}, timing ${preset}`,
    async open(network) {
      // Only in the package's layout does the release's agent find its Node.
      const released = new ReleasedHosts();
      try {
        await released.install(['all'], RELEASE);
        const servers = await openKoi(network, {
          programs: released.programsOf('all'),
          times: { preset },
        });
        return { ...servers, close: () => servers.close().finally(() => released.remove()) };
      } catch (error) {
        released.remove();
        throw error;
      }
    },
  };
}
