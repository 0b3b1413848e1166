// Tests upgrades on hosts with a service: of system libraries, and of koi to the next version, from the first version,
// and to a later one with another protocol.
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Instant } from '@koi/lib/base/time';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames } from './guest-cluster.ts';
import { PackageMaker, packRelease } from './other-version.ts';
import { install, masterLast, PRESENT, rollOut } from './package-rollout.ts';
import { FIRST_RELEASE, missingRelease } from './released-programs.ts';
import { trialPackage } from './trial-package.ts';
import { ALLOW_UNATTENDED, TrialRepository } from './trial-repository.ts';

const here = skipIfMissing(test.serial, missingForGuests());

/** The version of the first release, and two after the current one. */
const FIRST = '0.1.0';
const NEXT = `${VERSION}+next`;
const LATER = `${VERSION}+z.later`;

/** Long enough that koi-runner returns within its lease on a busy machine. On others the default is enough. */
const MASTER_LEASE = '8s';

const missingHistory = missingRelease(FIRST_RELEASE);
const hereWithHistory = skipIfMissing(test.serial, missingForGuests(), missingHistory);

let cluster: GuestCluster;
let maker: PackageMaker;
let released: string;

test.before('install', async (t) => {
  t.timeout(600_000);
  const present = trialPackage();
  cluster = await GuestCluster.openReady(present, `masterLease: ${MASTER_LEASE}`);
  maker = new PackageMaker(cluster.shared, present);
  if (missingHistory === undefined)
    released = await packRelease(FIRST_RELEASE, join(cluster.shared, 'first'));
});
test.after.always('remove', async () => await cluster?.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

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
  const repository = new TrialRepository(join(cluster.shared, 'repository'));
  t.teardown(() => repository.close());
  repository.add(maker.renumbered(NEXT));
  await rollOut(t, cluster, NEXT, async (name) => {
    const guest = cluster.guest(name);
    await repository.subscribe(guest);
    await guest.type(`echo '${ALLOW_UNATTENDED}' >/etc/apt/apt.conf.d/60test`);
    await guest.type('apt-get update && unattended-upgrade');
  });
});

hereWithHistory('the first release is upgraded only while it is stopped', async (t) => {
  const daemons = (verb: string) =>
    cluster.typeEverywhere(() => `systemctl ${verb} koi-runner koi-elector`);
  await daemons('stop');
  await cluster.typeEverywhere(() => 'rm -r /var/lib/koi/*');
  for (const name of guestNames) await install(cluster, name, released);
  await daemons('start');
  const { master, epoch } = await cluster.untilSettled();
  const web = await cluster.webProcess(master);
  await t.throwsAsync(install(cluster, master, PRESENT), { message: /to 0\.3\.0 first/ });
  t.is(await cluster.guest(master).type('koi-admin --version'), `${FIRST}\n`);
  t.is(await cluster.webProcess(master), web);

  await daemons('stop');
  for (const name of guestNames) await install(cluster, name, PRESENT);
  await daemons('start');
  t.true((await cluster.untilSettled()).epoch > epoch, 'it continues the stored epochs');
});

here(
  'a later release with another protocol is refused, and what it leaves is understood',
  async (t) => {
    const { epoch } = await cluster.untilSettled();
    const [first, ...rest] = await masterLast(cluster);
    const later = await maker.after(LATER);
    const since = Date.now();
    await install(cluster, first, later);
    for (const unit of ['koi-elector', 'koi-runner']) {
      await untilLogged(
        first,
        unit,
        since,
        /protocol [13]\b.*\b[13]: install the same version of koi on both hosts/,
      );
    }
    // The other hosts continue.
    t.is((await cluster.until('somebody leads', () => true)).epoch, epoch);
    const others = cluster.scriptsSince(since).filter((script) => !script.startsWith(first));
    t.deepEqual(others, []);
    for (const name of rest) await install(cluster, name, later);
    const upgraded = await cluster.untilSettled();
    // The epoch is the same if all hosts returned within the lease.
    t.true(upgraded.epoch >= epoch);
    await cluster.guest(upgraded.leader).type('grep -q motto /var/lib/koi/elector-record');
    for (const name of await masterLast(cluster)) await install(cluster, name, PRESENT);
    const downgraded = await cluster.untilSettled();
    t.true(downgraded.epoch >= upgraded.epoch, 'it knows the epochs of the later one');
  },
);
