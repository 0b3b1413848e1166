// Measures how long a major upgrade holds the clients of a pooler, with a small and with a large database. Three booted
// hosts go from Debian's PostgreSQL to the newest, and back before the next round.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { UpgradeCluster } from '../../booted/upgrade-cluster.ts';
import { type Figure, median, type Result, worst } from '../figure.ts';

/** By pgbench's scale. */
const SIZES = { '50 MB': 3, '5 GB': 340 };

const LONGEST_PAUSE = `select round(1000 * extract(epoch from max(pause)))
  from (select at - lag(at) over (order by at) as pause from pooled) as pauses`;

async function upgradeOnce(cluster: UpgradeCluster) {
  const primary = await cluster.untilInSync();
  await cluster.sql(primary, 'truncate pooled');
  await cluster.clearColumnOptions(primary);
  const clients = cluster.pooledClients(primary);
  await sleep(2_000);
  await cluster.type('upgrade', primary).catch((error) => {
    clients.kill();
    throw error;
  });
  const { errors } = await clients.finish();
  const pause: Duration = Number(await cluster.sql(primary, LONGEST_PAUSE));
  await cluster.type('go-back');
  await cluster.untilInSync();
  await cluster.guests.typeEverywhere(
    () => `rm -rf /{var/lib,etc}/postgresql/${cluster.version}; sync`,
  );
  return { pause, errors };
}

export const majorUpgradeFigure: Figure = {
  name: 'major-upgrade',
  rounds: 3,
  places: 2,
  async measure(rounds, note) {
    // Three hosts share one disk here, and load 5 GB each.
    const cluster = await UpgradeCluster.open({ times: 'leaderLease: 3s, masterLease: 9s' });
    cluster.guests.untilMax = 1_800_000;
    const results: Result[] = [];
    try {
      for (const [size, scale] of Object.entries(SIZES)) {
        const load = `cd / && runuser -u postgres -- ${cluster.bin}/pgbench -h /run/postgresql -iq -I dtGp -s ${scale}`;
        await cluster.guests.guest(await cluster.untilInSync()).type(load, 1_800_000);
        const [pauses, errors]: [Duration[], string[]] = [[], []];
        for (let round = 0; round < rounds; round += 1) {
          const seen = await upgradeOnce(cluster);
          pauses.push(seen.pause);
          errors.push(...seen.errors);
          note(`${size}: writes were held for ${seen.pause} ms`);
        }
        const what = `major upgrade of ${size}`;
        results.push(
          {
            what: `${what}: writes are held, median of ${rounds}`,
            value: median(pauses),
            bound: 20_000,
            remark: `at worst ${worst(pauses)} ms`,
          },
          {
            what: `${what}: errors of clients`,
            value: errors.length,
            unit: 'errors',
            bound: 0,
            remark: errors[0] ?? '',
          },
        );
      }
      return results;
    } finally {
      await cluster.close();
    }
  },
};
