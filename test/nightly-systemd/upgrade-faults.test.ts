// Interrupts a major upgrade at each of its steps, and types the command again. A run takes one fault for every third
// step, by the seed. KOI_UPGRADE_FAULTS=all kills the command and cuts each host's power at every step.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { SEED } from '../seed.ts';
import { guestNames } from '../systemd/guest-cluster.ts';
import { ADMIT, missingForUpgrades, UpgradeCluster } from '../systemd/upgrade-cluster.ts';
import { WritableWatch } from '../systemd/writable-watch.ts';

const here = skipIfMissing(test.serial, missingForUpgrades());
let cluster: UpgradeCluster;
let watch: WritableWatch;

/** Each step by the start of its title, and how many milliseconds later it is in the middle of its work. */
const STEPS = {
  prepares: 1_500,
  demotes: 700,
  'stops the servers': 500,
  converts: 3_500,
  links: 600,
  'notes on the hosts': 300,
  'starts PostgreSQL': 500,
  'waits for the new primary': 700,
  'Sees to the other hosts': 200,
};

/** With the configuration inside, as in Red Hat's family. */
const DATA = '/srv/pg/data';

const FAULTS = ['command', 'primary', 'standby', 'way back'] as const;

type Fault = (typeof FAULTS)[number];

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await UpgradeCluster.open({
    before: 'pg_dropcluster --stop 15 main && install -d -o postgres /srv/pg',
    settings: `data: ${DATA}\nconfiguration: ${DATA}\n`,
  });
  // The standbys must know the role that the watch uses.
  await cluster.untilInSync();
  watch = new WritableWatch(cluster.guests);
  await cluster.writer.untilWrites(0, 60_000);
});
test.after.always('remove', async () => {
  await watch?.end();
  await cluster?.close();
});

/** Types a command, and lets a fault strike during a step. Resolves when the command has ended and all hosts run. */
async function interrupt(
  host: string,
  command: string,
  step: string,
  delay: number,
  victim?: string,
) {
  const { guests } = cluster;
  const log = join(guests.shared, 'upgrade.log');
  rmSync(log, { force: true });
  const said = () => readFileSync(log, { encoding: 'utf8', flag: 'a+' });
  let hasEnded = false;
  const running = guests
    .guest(host)
    .attempt(`setsid --wait sh -c 'echo $$ >/run/upgrade.pid; exec ${command}' >>${log} 2>&1`)
    .finally(() => {
      hasEnded = true;
    });
  await guests.untilTrue(
    `the command ${step}`,
    async () => said().includes(step) || hasEnded || undefined,
  );
  if (!said().includes(step)) throw new Error(`the command has ended before "${step}":\n${said()}`);
  await sleep(delay);
  if (victim === undefined) {
    await guests.guest(host).attempt('kill -s KILL -- -$(cat /run/upgrade.pid)');
  } else {
    await guests.cutPower(victim);
    // The host is away for longer than the cluster waits for it.
    await Promise.race([running, sleep(15_000, undefined, { ref: false })]);
    await guests.switchOn(victim);
  }
  await running;
  await guests.until('all hosts are heard', ({ electors, runners }) => {
    return (
      electors.every(({ heard }) => heard) &&
      runners.every(({ reportAge }) => (reportAge?.seconds ?? 9n) < 3n)
    );
  });
  return said();
}

async function standingOn(host: string): Promise<string> {
  const { out } = await cluster.guests.guest(host).attempt('cat /etc/koi/postgresql-upgrade.json');
  const { number = 0, stage = 'gone-back' } = JSON.parse(out || '{}');
  return `${number} ${stage}`;
}

/** A host that was away may still have the end of the round before. */
async function hasGoneBack(): Promise<boolean> {
  const standings = await Promise.all(guestNames.map(standingOn));
  return standings.every((one) => one === standings[0] && one.endsWith('gone-back'));
}

/** The rows since `since` are on these hosts, and clients write again. */
async function lostNothing(
  t: ExecutionContext,
  since: number,
  hosts: readonly string[],
  log: string,
) {
  await cluster.writer.untilWrites(performance.now(), 120_000);
  const rows = cluster.writer.confirmed.filter(({ at }) => at > since);
  await watch.untilSees(await cluster.untilInSync(hosts));
  for (const host of hosts) t.deepEqual(await cluster.missingRows(host, rows), [], log);
  t.deepEqual(watch.faults, [], log);
  t.deepEqual(cluster.guests.faults(), []);
}

/** Going back after the new version has started is interrupted too, by the same fault. */
async function goBack(
  t: ExecutionContext,
  host: string,
  victim: string | undefined,
  round: number,
) {
  const step = round % 2 === 0 ? 'goes back to' : 'waits for a primary';
  const delay = round % 2 === 0 ? 1_000 * (1 + (round % 3)) : 300;
  const log = await interrupt(host, cluster.command('go-back'), step, delay, victim);
  await cluster.type('go-back', host);
  await cluster.writer.untilWrites(performance.now(), 120_000);
  await lostNothing(t, performance.now(), guestNames, log);
  await cluster.guests.typeEverywhere(() => `rm -rf ${DATA}-${cluster.version}`);
}

async function tryFault(
  t: ExecutionContext,
  step: string,
  delay: number,
  fault: Fault,
  round: number,
) {
  const primary = await cluster.untilInSync();
  const [standby = '', wayBack = ''] = guestNames.filter((name) => name !== primary);
  const victim = { command: undefined, primary, standby, 'way back': wayBack }[fault];
  const host = round % 2 === 0 ? primary : standby;
  const since = performance.now();
  await cluster.writer.untilWrites(since, 60_000);
  const command = `${cluster.command('upgrade')} --way-back ${wayBack}`;
  let log = await interrupt(host, command, step, delay, victim);
  if (!(await hasGoneBack())) {
    const { code, out, err } = await cluster.attempt('upgrade', wayBack);
    log += `--- typed again\n${out}${err}`;
    t.true(code === 0 || err.includes('the interrupted upgrade has gone back'), log);
  }
  const isBack = await hasGoneBack();
  t.log(isBack ? 'it has gone back' : 'it has continued');
  const hosts = guestNames.filter((name) => isBack || name !== wayBack);
  await lostNothing(t, since, hosts, log);
  for (const name of hosts) t.is(await cluster.versionOn(name), isBack ? 15 : cluster.version, log);
  if (!isBack) await goBack(t, host, victim, round);
}

for (const [index, [step, delay]] of Object.entries(STEPS).entries()) {
  const isAll = process.env['KOI_UPGRADE_FAULTS'] === 'all';
  for (const [place, fault] of FAULTS.entries()) {
    const isDrawn = (SEED + index) % 3 === 0 && place === (SEED + index + 1) % FAULTS.length;
    if (!isAll && !isDrawn) continue;
    const what = fault === 'command' ? 'the command is killed' : `the ${fault} loses power`;
    here(`${what} at "${step}"`, async (t) => {
      t.timeout(900_000);
      await tryFault(t, step, delay, fault, index + place);
    });
  }
}

here('a conversion that fails goes back by itself, also without a terminal', async (t) => {
  t.timeout(900_000);
  const primary = await cluster.untilInSync();
  const since = performance.now();
  const guest = cluster.guests.guest(primary);
  // pg_upgrade refuses this type, which arrives after the checks. The reader of the output ends at the same time.
  const running = guest.attempt(
    `${cluster.command('upgrade')} 2>errors | sed '/^prepares/q' >seen`,
  );
  await guest.type("timeout 300 sh -c 'until grep -qs prepares seen; do sleep 0.05; done'");
  await cluster.sql(primary, 'create table late (one regproc)');
  await running;
  t.regex(
    await guest.type('cat errors'),
    /pg_upgrade has failed.*public\.late\.one.*has not taken place/s,
  );
  await lostNothing(t, since, guestNames, '');
  await cluster.sql(await cluster.untilInSync(), 'drop table late');
});

here('data that were converted by hand are handed to koi', async (t) => {
  t.timeout(900_000);
  const primary = await cluster.untilInSync();
  const { bin, version } = cluster;
  const data = `${DATA}-${version}`;
  const guest = cluster.guests.guest(primary);
  const adopt = cluster.command('adopt').replace('--adopt a', `--adopt ${primary}`);
  const since = performance.now();
  await cluster.writer.untilWrites(since, 60_000);
  t.regex((await guest.attempt(adopt)).err, /is the primary, and may have taken writes/);
  await guest.type('koi-admin maintenance on --wait');
  t.regex((await guest.attempt(adopt)).err, /there are no data in/);
  const old = '/usr/lib/postgresql/15/bin';
  await guest.type(`cd /tmp && runuser -u postgres -- sh -ec '
    ${old}/pg_ctl stop -D ${DATA}
    ${bin}/initdb --no-sync -A peer ${data}
    ${bin}/pg_upgrade --link --no-sync -b ${old} -B ${bin} -d ${DATA} -D ${data}
    echo ${ADMIT} >>${data}/pg_hba.conf'`);
  await guest.type(adopt);
  await lostNothing(t, since, guestNames, '');
  for (const name of guestNames) t.is(await cluster.versionOn(name), version);
});
