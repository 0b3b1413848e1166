// Tests on two booted hosts and a witness that timers follow the master: from add-service, through switchovers, a lost
// lease and a power cut, to the hand-back.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';
import { otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let desk: Workstation;

/** The hosts' clock is real, so the calendar timer is due 12 hours from now, and was due 12 hours ago. */
const FAR_HOUR = (new Date().getUTCHours() + 12) % 24;

const TIMERS = {
  certbot: `OnCalendar=${FAR_HOUR}:00 UTC\nPersistent=true`,
  sweep: 'OnBootSec=1s\nOnUnitActiveSec=1h',
};

const CONDITION = '/etc/systemd/system/certbot.service.d/master-only.conf';

/** Each job logs its start, and then runs for as long as /run/busy exists. It ignores SIGTERM. */
const install = ([name, schedule]: readonly [string, string]) => `
  printf '[Timer]\\n${schedule}\\nAccuracySec=1ms\\n[Install]\\nWantedBy=timers.target\\n' >${name}.timer
  printf '[Service]\\nType=oneshot\\nExecStart=/usr/local/bin/job ${name}\\n' >${name}.service`;

const JOB = `#!/bin/sh
trap "" TERM
echo "$1" >>/var/log/runs
for _ in $(seq 3000); do [ -e /run/busy ] || exit 0; sleep 0.1; done`;

test.before('install', async (t) => {
  t.timeout(600_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], []);
  await desk.install();
  await desk.typeOnPair(`set -e; cd /etc/systemd/system; touch /var/log/runs
    echo '${JOB}' | install -m 755 /dev/stdin /usr/local/bin/job
    ${Object.entries(TIMERS).map(install).join('\n')}
    printf '[Service]\\nExecStart=sleep 9999\\n' >site.service
    printf '[Service]\\nExecCondition=koi-admin is-master\\n' | install -D -m 644 /dev/stdin ${CONDITION}
    printf '[Install]\\nWantedBy=multi-user.target\\n' >>sweep.service
    systemctl enable sweep.service
    systemctl enable --now certbot.timer sweep.timer`);
  for (const host of PAIR) await desk.host(host).untilSucceeds('grep sweep /var/log/runs');
  await desk.typeOnPair(': >/var/log/runs');
});
test.after.always('remove', async () => await desk?.guests.close());

/** Gives a wrong run the time to happen, and returns and forgets the runs on the hosts that are on. */
async function takeRuns(): Promise<readonly string[]> {
  await sleep(3_000);
  const runs: string[] = [];
  for (const host of PAIR.filter((one) => desk.host(one).runs)) {
    const said = await desk.host(host).type('cat /var/log/runs && : >/var/log/runs');
    runs.push(...said.split('\n').flatMap((job) => (job === '' ? [] : `${job} on ${host}`)));
  }
  return runs;
}

async function hostsWhere(line: string): Promise<readonly string[]> {
  const codes = await Promise.all(PAIR.map((host) => desk.host(host).attempt(line)));
  return PAIR.filter((_, index) => codes[index]?.code === 0);
}

async function switchOver(): Promise<string> {
  const next = otherThan(await desk.untilReady());
  await desk.host(next).type(`koi-admin promote ${next} --wait`);
  await desk.host(next).untilSucceeds('systemctl is-active certbot.timer');
  return await desk.untilReady();
}

async function startLongJob(host: string): Promise<void> {
  await desk.host(host).type('touch /run/busy && systemctl start --no-block certbot.service');
  await desk.host(host).untilSucceeds('pgrep -x job');
}

here('add-service takes a unit and timers, with no switchover and no run', async (t) => {
  t.timeout(300_000);
  const { master } = await desk.guests.until('there is a master', (one) => one.master !== '');
  const said = await desk.type('koi-setup add-service systemd-unit unit=certbot.timer unit=site');
  t.log(said);
  t.regex(said, /READY: site, certbot-timer run on/);
  const listed = await desk.type('koi-setup add-service systemd-timer unit=sweep');
  t.regex(listed, /disables its job sweep.service/);
  t.is(await desk.untilReady(), master);
  t.deepEqual(await hostsWhere('systemctl is-active certbot.timer sweep.timer'), [master]);
  t.deepEqual(await hostsWhere('systemctl is-enabled certbot.timer sweep.{timer,service}'), []);
  t.deepEqual(await hostsWhere(`test -e ${CONDITION}`), []);
  t.deepEqual(await takeRuns(), []);
});

here('switchovers repeat no run, although the new master has an old stamp', async (t) => {
  t.timeout(300_000);
  for (const _ of [1, 2]) {
    const standby = desk.host(otherThan(await desk.untilReady()));
    await standby.type("find /var/lib/systemd/timers -type f -exec touch -d '3 days ago' {} +");
    const master = await switchOver();
    t.deepEqual(await hostsWhere('systemctl is-active certbot.timer'), [master]);
    t.deepEqual(await takeRuns(), []);
  }
});

here('a switchover waits for a short job, and is refused during a long one', async (t) => {
  t.timeout(300_000);
  const master = await desk.untilReady();
  const next = otherThan(master);
  await startLongJob(master);
  const said = await desk.host(master).type(`! koi-admin promote ${next} --wait 2>&1`);
  t.log(said);
  t.regex(said, /certbot.service is still running/);
  t.deepEqual(await hostsWhere('pgrep -x job && systemctl is-active certbot.timer'), [master]);
  await desk.untilReady();
  await desk
    .host(master)
    .type('systemd-run --on-active=3s --timer-property=AccuracySec=1ms rm /run/busy');
  t.is(await switchOver(), next);
  await desk.host(master).type("! journalctl --unit=certbot.service | grep -E 'Stopped|killed'");
  t.deepEqual(await takeRuns(), [`certbot on ${master}`]);
});

here('a lost lease kills the job, and fails no host', async (t) => {
  t.timeout(300_000);
  const master = await desk.untilReady();
  await startLongJob(master);
  const others = [otherThan(master), 'c'].map((host) => desk.host(host));
  const signal = (name: string) =>
    Promise.all(others.map((host) => host.type(`systemctl kill --signal=${name} koi-elector`)));
  await signal('STOP');
  await desk.host(master).untilSucceeds('! pgrep -x job && ! systemctl is-active certbot.timer');
  await signal('CONT');
  await desk.host(master).type('rm /run/busy');
  await desk.untilReady();
  const failures = await desk.host(master).type('koi-admin failures');
  t.log(failures);
  t.regex(failures, /^.* ms before anybody else could be promoted\n$/);
  t.deepEqual(await takeRuns(), [`certbot on ${master}`]);
});

here('a power cut repeats no run', async (t) => {
  t.timeout(300_000);
  const master = await desk.untilReady();
  const next = otherThan(master);
  await desk.host(next).type('rm /var/lib/systemd/timers/stamp-sweep.timer');
  await desk.host(next).type("touch -d '3 days ago' /var/lib/systemd/timers/stamp-certbot.timer");
  await desk.guests.cutPower(master);
  await desk.host(next).untilSucceeds('systemctl is-active certbot.timer');
  await desk.guests.switchOn(master);
  t.is(await desk.untilReady(), next);
  t.deepEqual(await takeRuns(), []);
});

here('a run in maintenance is stored in the cluster', async (t) => {
  t.timeout(300_000);
  const master = desk.host(await desk.untilReady());
  const standby = desk.host(otherThan(await desk.untilReady()));
  await master.type('koi-admin maintenance on --wait && systemctl start sweep.service');
  const started =
    'systemctl show -P InactiveExitTimestamp --timestamp=unix sweep.service | tr -d @';
  const time = (await master.type(started)).trim();
  await standby.untilSucceeds(`grep -rq ${time} /var/lib/koi`);
  await master.type('koi-admin maintenance off --wait');
  t.deepEqual(await takeRuns(), [`sweep on ${await desk.untilReady()}`]);
});

here('a timer can be removed and added again', async (t) => {
  t.timeout(300_000);
  const master = await desk.untilReady();
  await startLongJob(master);
  await desk.typeOnPair('rm -r /etc/koi/services/99-certbot-timer && koi-admin reconfigure');
  await desk.host(master).type('sleep 3 && pgrep -x job && rm /run/busy');
  await desk.host(master).untilSucceeds('! koi-admin get-cluster | grep certbot-timer');
  t.deepEqual(await hostsWhere('systemctl is-active certbot.timer'), []);
  await desk.typeLines(new MarkedPage('operation/routine.md').lines('add-timer'));
  t.deepEqual(await hostsWhere('systemctl is-active certbot.timer'), [master]);
  t.deepEqual(await takeRuns(), [`certbot on ${master}`]);
});

here('a hand-back enables the timers on one host, and names what still needs koi', async (t) => {
  t.timeout(300_000);
  const master = await desk.untilReady();
  await desk.typeOnPair(`mkdir -p /etc/cron.d && echo '@daily root koi-admin is-master && true' >/etc/cron.d/shop
    printf '[Service]\\nExecCondition=koi-admin is-master\\n' | install -D -m 644 /dev/stdin ${CONDITION}`);
  await startLongJob(master);
  const said = await desk.type('koi-setup hand-back --yes');
  t.log(said);
  t.regex(said, /still call.*\n +on a: \/etc\/cron.d\/shop\n +on b: \/etc\/cron.d\/shop\n/);
  t.deepEqual(await hostsWhere('pgrep -x job && rm /run/busy'), [master]);
  for (const timer of Object.keys(TIMERS))
    t.deepEqual(await hostsWhere(`systemctl is-enabled ${timer}.timer`), [master]);
  t.deepEqual(await hostsWhere('systemctl is-active certbot.timer'), [master]);
  t.deepEqual(await hostsWhere('systemctl is-enabled sweep.service'), [master]);
  t.deepEqual(await hostsWhere('systemctl is-active resume-sweep.timer'), [master]);
  t.deepEqual(await hostsWhere(`test -e ${CONDITION}`), []);
  t.deepEqual(await takeRuns(), [`certbot on ${master}`]);
  t.regex(await desk.host(master).type('apt-get purge -y koi 2>&1'), /^ +\/etc\/cron.d\/shop/m);
  await desk.host(master).type('systemctl start resume-sweep.service');
  t.deepEqual(await takeRuns(), [`sweep on ${master}`]);
  t.deepEqual(await hostsWhere('systemctl is-active sweep.timer'), [master]);
});
