// Tests upgrades and downgrades while a service runs: of system libraries, and of koi to the next version, from
// and to the first version, and to a later one with another protocol.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Instant } from '@koi/lib/base/time';
import { VERSION } from '@koi/lib/base/version';
import test, { type ExecutionContext } from 'ava';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames } from './guest-cluster.ts';
import { PackageMaker } from './other-version.ts';
import { makeArchive, ORIGIN } from './package-archive.ts';
import { FIRST_RELEASE, missingRelease } from './released-programs.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());

/** Other versions. The current one is between the first two. */
const BEFORE = '0.0.9';
const NEXT = `${VERSION}+next`;
const LATER = `${VERSION}+z.later`;

/** Long enough that koi-runner returns within its lease on a busy machine. On others the default is enough. */
const MASTER_LEASE = '8s';

const missingHistory = missingRelease(FIRST_RELEASE);
const hereWithHistory = skipIfMissing(test.serial, missingForGuests(), missingHistory);

/** The current package in each guest. */
const PRESENT = '/root/koi.deb';

let cluster: GuestCluster;
let maker: PackageMaker;
let released: string;

test.before('install', async (t) => {
  t.timeout(600_000);
  const present = trialPackage();
  cluster = await GuestCluster.openReady(present, `masterLease: ${MASTER_LEASE}`);
  maker = new PackageMaker(cluster.shared, present);
  if (missingHistory === undefined) released = await maker.first(BEFORE);
});
test.after.always('remove', async () => await cluster?.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** Installs a package as an administrator does. */
async function install(name: string, deb: string): Promise<void> {
  // needrestart has its own test. Here it would check all processes each time.
  const quiet = 'DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1';
  await cluster.guest(name).type(`${quiet} apt-get install -y --allow-downgrades '${deb}'`);
}

/** Waits until a daemon has logged a message since a moment. */
async function untilLogged(
  name: string,
  unit: string,
  since: Instant,
  what: RegExp,
): Promise<void> {
  await cluster.untilTrue(`${unit} of ${name} says ${what}`, async () => {
    return what.test(await cluster.guest(name).journal(unit, since)) || undefined;
  });
}

/**
 * The guests in the order that an administrator would choose: first a host that is neither leader nor master,
 * last the master.
 */
async function masterLast(): Promise<readonly [string, ...string[]]> {
  const { leader, master } = await cluster.untilSettled();
  const rank = (name: string) => (name === master ? 2 : 0) + (name === leader ? 1 : 0);
  const [first = '', ...rest] = guestNames.toSorted((one, other) => rank(one) - rank(other));
  return [first, ...rest];
}

/** Upgrades one guest after another. No service may be affected: only `status` scripts may run. */
async function rollOut(
  t: ExecutionContext,
  version: string,
  upgrade: (name: string) => Promise<unknown>,
): Promise<void> {
  const { master, epoch } = await cluster.untilSettled();
  const web = await cluster.webProcess(master);
  t.not(web, '');
  const since = Date.now();
  for (const name of await masterLast()) {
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

here('what replaces libraries leaves the master alone', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  const guest = cluster.guest(master);
  const web = await cluster.webProcess(master);
  const pids = () =>
    Promise.all(['koi-elector', 'koi-runner'].map((unit) => guest.property(unit, 'MainPID')));
  const [elector, runner] = await pids();
  const since = Date.now();
  // As an upgrade of libc6 does: it replaces the file.
  const library = '/lib/x86_64-linux-gnu/libc.so.6';
  await guest.type(`cp -p ${library} ${library}.new && mv ${library}.new ${library}`);
  t.regex(await guest.type('needrestart -b'), /^NEEDRESTART-SVC: koi-runner.service$/m);
  await guest.type('needrestart -r a');
  const after = await cluster.untilSettled();
  t.is(after.epoch, epoch);
  t.deepEqual(cluster.scriptsSince(since), []);
  t.is(await cluster.webProcess(master), web);
  const [electorAfter, runnerAfter] = await pids();
  t.not(electorAfter, elector, 'needrestart has restarted what it may');
  t.is(runnerAfter, runner);
});

here('unattended-upgrades bring the next release to all, and no service notices', async (t) => {
  const archive = makeArchive(maker.renumbered(NEXT));
  const source = `deb [trusted=yes] file:${archive} ./`;
  const allowed = `Unattended-Upgrade::Origins-Pattern { "origin=${ORIGIN}"; };`;
  await rollOut(t, NEXT, async (name) => {
    const guest = cluster.guest(name);
    await guest.type(`echo '${source}' >/etc/apt/sources.list`);
    await guest.type(`echo '${allowed}' >/etc/apt/apt.conf.d/60test`);
    await guest.type('apt-get update && unattended-upgrade');
  });
});

hereWithHistory('downgraded to the first release, no service notices', async (t) => {
  await rollOut(t, BEFORE, (name) => install(name, released));
});

hereWithHistory('upgraded from the first release, no service notices', async (t) => {
  await rollOut(t, VERSION, (name) => install(name, PRESENT));
});

here(
  'a later release with another protocol is refused, and what it leaves is understood',
  async (t) => {
    const { epoch } = await cluster.untilSettled();
    const [first, ...rest] = await masterLast();
    const later = await maker.after(LATER);
    const since = Date.now();
    await install(first, later);
    for (const unit of ['koi-elector', 'koi-runner']) {
      await untilLogged(
        first,
        unit,
        since,
        /protocol [12]\b.*\b[12]: install the same version of koi on both hosts/,
      );
    }
    // The other hosts continue.
    t.is((await cluster.until('somebody leads', () => true)).epoch, epoch);
    const others = cluster.scriptsSince(since).filter((script) => !script.startsWith(first));
    t.deepEqual(others, []);
    for (const name of rest) await install(name, later);
    const upgraded = await cluster.untilSettled();
    // The epoch is the same if all hosts returned within the lease.
    t.true(upgraded.epoch >= epoch);
    await cluster.guest(upgraded.leader).type('grep -q motto /var/lib/koi/elector-record');
    for (const name of await masterLast()) await install(name, PRESENT);
    const downgraded = await cluster.untilSettled();
    t.true(downgraded.epoch >= upgraded.epoch, 'it knows the epochs of the later one');
  },
);
