// Carries out each piece of work, whichever database it is.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { PRESETS } from '@koi/lib/config/timing-rules';
import type { PieceName } from '../plan/week-draw.ts';
import type { Session } from '../site/server-access.ts';
import { type AgedDatabase, CLERK, type Job, type Scene } from './aged-site.ts';
import { crashApplication, deploy, deployAndRollBack } from './application-work.ts';

/** Each standby gets 1 MB a second, and the smallest import has 6 MB. */
const SLOW_LINK = '16mbit';

/** The agent looks each second, so it sees a state that lasts this long. */
const HELD_FOR: Duration = 2_000;

/** A commit that waits until koi misses a standby takes longer. */
const COMMIT_MAX: Duration = 1_500;

/** More than any of the servers admits. */
const POOL_MAX = 200;

async function importOverSlowLink({ site, primary }: Scene): Promise<void> {
  const session = await site.connect(primary, CLERK);
  const lift = site.network.throttle(primary, SLOW_LINK);
  const load = async () => {
    for (const statement of site.aged.load) await session.ask(statement);
  };
  const loaded = load();
  await Promise.all([
    loaded.then(() => sleep(HELD_FOR)).finally(lift),
    loaded.then(() => session.ask(site.aged.commit)).finally(() => session.close()),
  ]);
}

const importAtOnce: Job = ({ site, primary }) =>
  site.work(primary, ...site.aged.load, site.aged.commit);

async function fillPool({ site, primary }: Scene): Promise<void> {
  const pool: Session[] = [];
  const fill = async () => {
    while (pool.length < POOL_MAX) pool.push(await site.connect(primary, CLERK));
    return `the server admits ${POOL_MAX} connections`;
  };
  try {
    const refusal = await fill().catch(messageOf);
    if (pool.length === 0 || !site.aged.tooMany.test(refusal)) throw new Error(refusal);
    await sleep(HELD_FOR);
    for (const session of pool) await session.ask(site.aged.ping);
  } finally {
    for (const session of pool) session.close();
    await site.koi.untilTrue('the server admits clients again', () =>
      site.work(primary, site.aged.ping).catch(() => false),
    );
  }
}

async function reboot(scene: Scene, meanwhile?: Job): Promise<void> {
  const { site, standby } = scene;
  await site.shutDown(standby);
  try {
    await meanwhile?.(scene);
  } finally {
    site.boot(standby);
  }
}

async function switchOver({ site, standby }: Scene): Promise<void> {
  await site.promote(standby);
  const { master, givenUp } = await site.untilSettled();
  if (master !== standby) throw new Error(`${master} is master instead of ${standby}: ${givenUp}`);
}

/** Restarts the daemons as the package does, in the manual's order. */
async function upgrade({ site, primary }: Scene): Promise<void> {
  for (const name of [...site.koi.others(primary), primary]) {
    const host = site.koi.host(name);
    await host.stop('elector');
    host.startDaemon('elector');
    await site.koi.untilTrue(`the elector of ${name} answers`, () =>
      site.koi.admin
        .of(name)
        .getCluster({}, { signal: AbortSignal.timeout(5_000) })
        .catch(() => false),
    );
    host.signal('runner', 'SIGUSR2');
    await site.koi.untilTrue(`the runner of ${name} detaches`, () => !host.runs('runner'));
    const { length } = host.lines('runner');
    host.startDaemon('runner');
    await site.koi.untilTrue(`the next runner of ${name} reports`, () =>
      host
        .lines('runner')
        .slice(length)
        .some((line) => line.includes('reports to')),
    );
    await site.untilReady();
  }
}

async function upgradeWithoutNames(scene: Scene): Promise<void> {
  scene.site.names?.setNames(false);
  await upgrade(scene).finally(() => scene.site.names?.setNames(true));
}

/** Longer than the lease, except for Redis, which is not suspended. */
async function stopSwitch({ site }: Scene): Promise<void> {
  const { masterLease, demoteGrace } = PRESETS.patient;
  const restore = site.network.stopSwitch();
  await sleep(site.database.agent === 'redis' ? HELD_FOR : masterLease + 2 * demoteGrace);
  restore();
}

/** The second one is the only standby when it stops. */
async function stopStandbys({ site, primary }: Scene): Promise<void> {
  const since = performance.now();
  const standbys = site.koi.others(primary);
  for (const host of standbys) await site.koi.host(host).stop('runner');
  await site.writer.untilWrites();
  const rows = site.writer.confirmed.filter(({ at }) => at > since);
  const longest = Math.max(...rows.map(({ at, sentAt }) => at - sentAt));
  for (const host of standbys) site.koi.host(host).startDaemon('runner');
  if (longest > COMMIT_MAX) throw new Error(`a commit has waited for ${Math.round(longest)} ms`);
}

export function workOf({ jobs, dump }: AgedDatabase): Readonly<Record<PieceName, Job>> {
  return {
    ...jobs,
    import: importOverSlowLink,
    dump: ({ site, standby }) => dump(site, standby),
    'full-pool': fillPool,
    async reload(scene) {
      await jobs.reload(scene);
      await scene.site.koi.admin.of(scene.primary).reconfigure({});
    },
    reboot,
    'import-during-reboot': (scene) => reboot(scene, importAtOnce),
    switchover: switchOver,
    'switchover-after-import': (scene) => importAtOnce(scene).then(() => switchOver(scene)),
    upgrade,
    'upgrade-without-names': upgradeWithoutNames,
    'switch-away': stopSwitch,
    'standbys-stop': stopStandbys,
    crash: crashApplication,
    deployment: deploy,
    'broken-deployment': deployAndRollBack,
  };
}
