// Installs another version of koi on one booted host after the other, and checks that no service notices.
import type { ExecutionContext } from 'ava';
import { type GuestCluster, guestNames } from './guest-cluster.ts';

/** The current package in each guest. */
export const PRESENT = '/root/koi.deb';

/** Installs a package as an administrator does. */
export async function install(cluster: GuestCluster, name: string, deb: string): Promise<void> {
  // needrestart has its own test. Here it would check all processes each time.
  const quiet = 'DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1';
  await cluster.guest(name).type(`${quiet} apt-get install -y --allow-downgrades '${deb}'`);
}

/**
 * The guests in the order that an administrator would choose: first a host that is neither leader nor master,
 * last the master.
 */
export async function masterLast(cluster: GuestCluster): Promise<readonly [string, ...string[]]> {
  const { leader, master } = await cluster.untilSettled();
  const rank = (name: string) => (name === master ? 2 : 0) + (name === leader ? 1 : 0);
  const [first = '', ...rest] = guestNames.toSorted((one, other) => rank(one) - rank(other));
  return [first, ...rest];
}

/** Upgrades one guest after another. No service may be affected: only `status` scripts may run. */
export async function rollOut(
  t: ExecutionContext,
  cluster: GuestCluster,
  version: string,
  upgrade: (name: string) => Promise<unknown>,
): Promise<void> {
  const { master, epoch } = await cluster.untilSettled();
  const web = await cluster.webProcess(master);
  t.not(web, '');
  const since = Date.now();
  for (const name of await masterLast(cluster)) {
    await upgrade(name);
    const releases = [`koi-elector ${version}`, `koi-runner ${version}`];
    await cluster.untilTrue(`${releases.join(' and ')} run on ${name}`, async () => {
      return (await cluster.releases(name)).join() === releases.join() || undefined;
    });
    const after = await cluster.untilSettled();
    t.is(after.epoch, epoch, `after ${name}`);
    t.deepEqual(cluster.scriptsSince(since), [], `after ${name}`);
  }
  t.is(await cluster.webProcess(master), web);
}
