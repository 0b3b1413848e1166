// Provides koi's last release as a manager of PostgreSQL, for comparisons in the same run.

import { LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { ReleasedHosts } from '../../daemons/cluster/released-hosts.ts';
import { koiPostgres, openKoi } from './koi-postgres.ts';
import type { PostgresManager } from './managed-postgres.ts';

/** The commit to compare with. An earlier one shows what has slowed little by little. */
const RELEASE = process.env['KOI_BENCH_RELEASE'] || LAST_RELEASE.slice(0, 8);

const missing = missingRelease(RELEASE);

/** With the default times. Each cluster builds the release from the git history. */
export const koiRelease: PostgresManager = {
  name: RELEASE,
  missing: missing && `it needs ${missing}`,
  cycle: koiPostgres.cycle,
  describe: () => `koi at commit ${RELEASE}`,
  async open(network) {
    // Only in the package's layout does the release's agent find its Node.
    const released = new ReleasedHosts();
    try {
      await released.install(['all'], RELEASE);
      const servers = await openKoi(network, { programs: released.programsOf('all') });
      return { ...servers, close: () => servers.close().finally(() => released.remove()) };
    } catch (error) {
      released.remove();
      throw error;
    }
  },
};
