// Tests on two booted hosts and a witness that local units, their drop-ins and their programs are compared and copied,
// although the services have no key `same`.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';
import { Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let desk: Workstation;

const UNITS = '/etc/systemd/system';
const LIMITS = `${UNITS}/site.service.d/limits.conf`;
const GUARD = `${UNITS}/site.service.d/zz-koi-boot-trial.conf`;
const FLAT = `${UNITS}/report.service ${UNITS}/report.timer /usr/lib/systemd/system/site.service`;
const PROGRAMS = '/usr/local/bin/site /usr/local/bin/{prepare,tidy} /opt/reports/report.sh';

/** Both services start `prepare`. The site's argument is a file that differs on purpose. */
const INSTALL = String.raw`set -e; cd ${UNITS}
  printf '#!/bin/sh\nexec sleep 9999\n' | install -m 755 /dev/stdin /usr/local/bin/site
  printf '#!/bin/sh\n' | install -m 755 /dev/stdin /usr/local/bin/prepare
  cp /usr/local/bin/{prepare,tidy}
  echo : | install -D -m 644 /dev/stdin /opt/reports/report.sh
  hostname >/etc/site.conf
  printf '[Service]\nExecStartPre=prepare\nExecStart=/usr/local/bin/site /etc/site.conf\n' \
    >/usr/lib/systemd/system/site.service
  printf '[Service]\nType=oneshot\nExecStart=prepare\nExecStart=nice tidy\nExecStart=sh /opt/reports/report.sh\n' \
    >report.service
  printf '[Timer]\nOnCalendar=yearly\n[Install]\nWantedBy=timers.target\n' >report.timer`;

test.before('install', async (t) => {
  t.timeout(900_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], []);
  await desk.install();
  await desk.typeOnPair(INSTALL);
  await desk.type('koi-setup add-service systemd-unit unit=site unit=report.timer');
  await desk.typeOnPair("sed -i '/^same:/d' /etc/koi/services/*/koi-service.yaml");
  await desk.host('a').type('koi-admin promote a --wait');
});
test.after.always('remove', async () => await desk?.guests.close());

/** Has both hosts look at their files, until the cluster's state contains a pattern, or does not. */
async function untilShown(pattern: string, grep = 'grep'): Promise<void> {
  await desk.typeOnPair('koi-admin reconfigure');
  await desk
    .host('a')
    .untilSucceeds(`koi-admin get-cluster 2>&1 | tr '\\n' ' ' | ${grep} -E '${pattern}'`, 1_000);
}

const untilSame = async () => {
  await untilShown('same-files|comparison', 'grep -v');
  await desk.untilReady();
};

const sums = (host: string) => desk.host(host).type(`cksum ${FLAT} ${PROGRAMS} ${LIMITS}`);

here("one copy-config brings a drop-in and the programs, and none of koi's files", async (t) => {
  t.timeout(300_000);
  await desk.host('a').type(`mkdir ${UNITS}/site.service.d && echo '[Unit]' >${GUARD}`);
  await untilSame();
  await desk
    .host('a')
    .type(String.raw`printf '[Service]\nNice=3\n' >${LIMITS} && systemctl daemon-reload`);
  await desk.host('b').type(`rm /opt/reports/report.sh && echo : >>/usr/local/bin/prepare
    mkdir ${UNITS}/report.timer.d && echo '[Timer]' >${UNITS}/report.timer.d/old.conf`);
  await untilShown('BLOCKED.*it lacks /opt/reports/report.sh');
  t.log(await desk.type('koi-setup copy-config --yes'));
  t.is(await sums('b'), await sums('a'));
  t.is(await desk.host('b').property('site', 'Nice'), '3');
  t.is(await desk.host('b').type('cat /etc/site.conf'), await desk.host('b').type('hostname'));
  await desk.host('b').type(`[ ! -e ${GUARD} ] && [ ! -e ${UNITS}/report.timer.d/old.conf ]`);
  await untilSame();
});

here('SERVICE.unit-file in runner.differs keeps a difference', async (t) => {
  t.timeout(300_000);
  const b = desk.host('b');
  await b.type(`echo Nice=4 >>${LIMITS} && systemctl daemon-reload`);
  await untilShown('limits.conf');
  await b.type(`cp /etc/koi/koi.yaml /root
    grep -q '^runner:' /etc/koi/koi.yaml || echo runner: >>/etc/koi/koi.yaml
    sed -i 's/^runner:.*/&\\n  differs: [site.unit-file]/' /etc/koi/koi.yaml`);
  await untilSame();
  await desk.type('koi-setup copy-config --yes');
  t.is(await b.property('site', 'Nice'), '4');
  await b.type(
    `cat /root/koi.yaml >/etc/koi/koi.yaml && sed -i '$d' ${LIMITS} && systemctl daemon-reload`,
  );
});

here('a master that lacks a program says so, and empties no standby', async (t) => {
  t.timeout(300_000);
  await desk.host('a').type('mv /opt/reports/report.sh /root');
  await untilShown('it lacks /opt/reports/report.sh, which its unit needs');
  t.regex(
    (await desk.attempt('koi-setup copy-config --yes')).err,
    /missing or empty on the master/,
  );
  await desk.host('b').type('test -e /opt/reports/report.sh');
  await desk.host('a').type('mv /root/report.sh /opt/reports');
});

here('a program is not copied without the rest of its application', async (t) => {
  t.timeout(300_000);
  await desk.host('a').type('touch /opt/reports/library.sh');
  await desk.host('b').type('mv /opt/reports /root');
  const { err } = await desk.attempt('koi-setup copy-config --yes');
  t.regex(err, /\/opt\/reports also differs .*library.sh/s);
  await desk.host('b').type(`[ ! -e /opt/reports ] && cp -a /root/reports /opt &&
    echo : | tee -a /opt/reports/{report,library}.sh`);
  const older = await desk.attempt('koi-setup copy-config --yes');
  t.regex(older.err, /\/opt\/reports also differs .*library.sh/s);
  await desk.host('b').type('rm -r /opt/reports && mv /root/reports /opt');
  await desk.host('a').type('rm /opt/reports/library.sh');
});

here('a standby that lacks a program still says so when it has taken over', async (t) => {
  t.timeout(300_000);
  await desk.host('b').type('mv /usr/local/bin/tidy /root');
  await untilShown('BLOCKED.*it lacks /usr/local/bin/tidy');
  await desk.host('b').type('koi-admin promote b --force --wait');
  await untilShown('it lacks /usr/local/bin/tidy, which its unit needs');
  t.regex(await desk.host('b').type('koi-admin get-cluster 2>&1'), /master: b/);
  await desk.host('b').type('mv /root/tidy /usr/local/bin');
  await untilSame();
  await desk.host('a').type('koi-admin promote a --wait');
});

here('add-host gives a bare host the units and their programs', async (t) => {
  t.timeout(600_000);
  await untilSame();
  await desk.guests.cutPower('b');
  await desk.reinstall('b');
  t.log(await desk.type('koi-setup add-host b --package koi.deb --yes'));
  t.is(await sums('b'), await sums('a'));
  await untilSame();
  await desk.host('b').type('koi-admin promote b --wait');
  await desk
    .host('b')
    .untilSucceeds('systemctl is-active site && systemctl is-active report.timer');
  t.is(await desk.host('b').property('report.timer', 'UnitFileState'), 'disabled');
});
