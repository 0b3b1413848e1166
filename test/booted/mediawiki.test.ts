// Types the guide to an application and its database for Debian 13's MediaWiki, while a user edits and uploads.
// A guest's power cut loses no unsynced write: test/databases/power-cuts tests that.
import { setTimeout as sleep } from 'node:timers/promises';
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';
import { MAKE_WIKI, WikiEditor } from './wiki-editor.ts';
import { DESK, otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/application-and-database.md', PAIR);
const backups = new MarkedPage('guides/application-backups.md', PAIR);

const ADDRESS = '192.0.2.10';
const SETTINGS = '/etc/mediawiki/LocalSettings.php';
const PACKAGES =
  'php8.4-fpm php-mysql apache2 mediawiki cron mariadb-server mariadb-backup openssl rsync curl';
const INSTALL = 'apt-get install -y --no-install-recommends';
const RECEIVER = `http.createServer(async (message, answer) => {
  for await (const part of message) fs.appendFileSync("/root/messages", part);
  answer.end();
}).listen(8099)`;

let desk: Workstation;
let editor: WikiEditor;

const witness = () => desk.host('c');

/** Types a block of the guide, with the times for busy hosts. */
async function typeBlock(mark: string): Promise<void> {
  for (const { host, line } of page.lines(mark)) {
    const patient = line.replace(/^koi-setup init .*/, '$& --times patient');
    keepText('guide.log', `${line}\n${await desk.typeLines([{ host, line: patient }])}`);
  }
}

async function untilVerdict(t: ExecutionContext, pattern: string): Promise<void> {
  const line = `said=$(koi-admin get-cluster --check); echo "$said"; grep -Eq '${pattern}' <<<"$said"`;
  t.log(await witness().untilSucceeds(line, 1_000));
}

async function untilNotified(t: ExecutionContext, kind: string): Promise<void> {
  t.log(await desk.host(DESK).untilSucceeds(`grep -o '{[^{]*"kind":"${kind}"' messages`, 500));
}

/** Does some work while a standby cannot reach the master's files. */
async function withoutCopying(standby: string, work: () => Promise<void>): Promise<void> {
  const rule = 'ipproto tcp dport 42013 blackhole';
  await desk.host(standby).type(`ip rule add ${rule}`);
  await work().finally(() => desk.host(standby).type(`ip rule delete ${rule}`));
}

async function switchOver(t: ExecutionContext): Promise<void> {
  const next = otherThan(await desk.untilReady());
  await witness().type(`koi-admin promote ${next} --wait`);
  t.is(await desk.untilReady(), next);
}

/** Waits until the editor works again, and checks that the wiki has all that it has ever confirmed. */
async function assertNoLoss(t: ExecutionContext): Promise<void> {
  await editor.untilWorks();
  t.deepEqual(await editor.lostEdits(), []);
  t.deepEqual(await editor.lostUploads(), []);
  for (const host of PAIR)
    t.is(await desk.host(host).type("find /var/lib/koi-files -path '*/aside/*' ! -type d"), '');
}

test.before('boot, and give a its wiki', async (t) => {
  t.timeout(1_200_000);
  const packages = ['--no-install-recommends', ...PACKAGES.split(' ')];
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages, 'trixie');
  const lines = [...page.lines('standby').map(({ line }) => line), `${INSTALL} mariadb-server`];
  await Promise.all([
    desk.typeLines([...lines, MAKE_WIKI].map((line) => ({ host: 'a', line }))),
    typeBlock('standby'),
    desk.host(DESK).type(`${INSTALL} curl`),
  ]);
  editor = new WikiEditor(desk.host(DESK), 'a');
  await editor.logIn();
  editor.start();
  await editor.untilWorks();
});
test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await witness().attempt('koi-admin get-cluster; koi-admin events | tail -n 20')).out);
});
test.after.always('remove', async () => {
  await editor?.stop();
  await desk?.guests.close();
});

here('at most six commands put the running wiki under koi', async (t) => {
  t.timeout(1_200_000);
  const marks = ['innodb', 'data', 'units', 'cron'];
  const lines = marks.flatMap((mark) => page.lines(mark));
  t.true(lines.filter(({ line }) => line.startsWith('koi-')).length <= 6);
  for (const mark of marks) await typeBlock(mark);
  editor.server = ADDRESS;
  await untilVerdict(t, '^READY: a[^;]*; warning: nobody is notified [^;]*$');
  await assertNoLoss(t);
});

here('the electors reach a receiver of notifications', async (t) => {
  await desk.host(DESK).type(`systemd-run /usr/lib/koi/node -e '${RECEIVER}'`);
  const notify = `notify: { people: "http://${DESK}:8099/", after: 10s }`;
  for (const host of desk.guests.others(DESK))
    await host.type(`echo '${notify}' >>/etc/koi/koi.yaml && systemctl reload koi-elector`);
  t.regex(await desk.host('a').untilSucceeds('koi-admin test-notify', 1_000), /answered 200/);
});

here('the periodic job runs only on the master', async (t) => {
  const job = `runuser -u www-data -- sh -c "$(cut -d ' ' -f 7- /etc/cron.d/wiki)"`;
  t.like(await desk.host('a').attempt(job), { code: 0, err: '' });
  t.deepEqual(await desk.host('b').attempt(job), { code: 1, out: '', err: '' });
});

here('K5: the job runner ends after each 50 jobs, and that is no failure', async (t) => {
  t.timeout(300_000);
  const restarts = "journalctl --unit=koi-runner | grep -c 'jobrunner.service exited normally'";
  await desk.host('a').untilSucceeds(`[ $(${restarts}) -ge 2 ]`, 1_000);
  t.notRegex(await desk.host('a').journal('koi-runner', 0), /jobrunner has failed/);
  t.regex(await witness().type('koi-admin get-cluster --check'), /^READY/);
});

here('R3: ten switchovers lose nothing', async (t) => {
  t.timeout(900_000);
  for (let count = 0; count < 10; count += 1) {
    await switchOver(t);
    await assertNoLoss(t);
  }
});

here('R3: a reboot of each host loses nothing', async (t) => {
  t.timeout(900_000);
  const master = await desk.untilReady();
  for (const host of [master, otherThan(master), 'c']) {
    await desk.guests.shutDown(host);
    await editor.untilWorks();
    await desk.guests.switchOn(host);
    t.not(await desk.untilReady(), host);
    await assertNoLoss(t);
  }
});

here('R6: 15 s without the switch only suspend MariaDB, and the copying continues', async (t) => {
  t.timeout(300_000);
  const master = desk.host(await desk.untilReady());
  const server = await master.type('pidof mariadbd');
  const since = Date.now();
  const startSwitch = desk.guests.network.stopSwitch();
  await sleep(15_000);
  startSwitch();
  await assertNoLoss(t);
  t.is(await desk.untilReady(), master.name);
  t.regex(await master.journal('koi-runner', since), /its suspended primary continues/);
  t.is(await master.type('pidof mariadbd'), server);
  const { pathname } = new URL([...editor.uploads.keys()].at(-1) ?? '');
  await desk.host(otherThan(master.name)).untilSucceeds(`ls /var/lib${pathname}`, 500);
});

here('R4, R5: a power cut loses no edit, and one command restores its uploads', async (t) => {
  t.timeout(900_000);
  const master = await desk.untilReady();
  const standby = otherThan(master);
  await withoutCopying(standby, async () => {
    await editor.untilWorks();
    await untilVerdict(t, `^BLOCKED.*files on ${standby}.*may be missing the files`);
    // The lag is from the master's last status, which may be 10 s older than the standby's check.
    const showsLag = `koi-admin get-cluster | grep -E 'lag of ${standby}: [0-9]{2}[0-9.]* s'`;
    t.log(await witness().untilSucceeds(showsLag, 1_000));
    t.regex(await witness().type('koi-admin why'), /files.*may be missing the files/);
    const metrics = 'fetch("http://127.0.0.1:42080/metrics").then((it) => it.text())';
    t.regex(
      await desk.host(master).type(`/usr/lib/koi/node -e '${metrics}.then(console.log)'`),
      /^koi_standby_lag_seconds\{.*"files".*\} \d\d/m,
    );
    await desk.guests.cutPower(master);
  });
  await editor.untilWorks();
  t.deepEqual(await editor.lostEdits(), []);
  const missed = await editor.lostUploads();
  t.log(`the new master lacks ${missed.length} of ${editor.uploads.size} uploads`);
  t.not(missed.length, 0);
  await desk.guests.switchOn(master);
  await untilNotified(t, 'files-set-aside');
  await untilVerdict(t, '^READY.*set.aside');
  await typeBlock('restore');
  await assertNoLoss(t);
  await untilVerdict(t, '^READY[^;]*$');
});

here("K3: a standby without the wiki's settings blocks, until it has copied them", async (t) => {
  t.timeout(300_000);
  const standby = otherThan(await desk.untilReady());
  await withoutCopying(standby, async () => {
    await desk.host(standby).type(`rm ${SETTINGS}`);
    await untilVerdict(t, '^BLOCKED.*/etc/mediawiki.*status-standby');
    t.regex(await witness().type('koi-admin get-cluster'), /LocalSettings.php.*No such file/);
  });
  await desk.untilReady();
  t.regex(await desk.host(standby).type(`cat ${SETTINGS}`), /wgSecretKey/);
});

here("K3: a standby's broken Apache blocks, and gets no switchover", async (t) => {
  t.timeout(300_000);
  const standby = otherThan(await desk.untilReady());
  const file = '/etc/apache2/conf-enabled/typo.conf';
  await desk.host(standby).type(`echo 'Lisen 81' >${file}`);
  t.teardown(async () => void (await desk.host(standby).type(`rm ${file}`)));
  await untilVerdict(t, '^BLOCKED.*Invalid command .Lisen');
  t.regex((await witness().attempt(`koi-admin promote ${standby}`)).err, /Lisen/);
});

here('R2: a standby with an empty directory gets no switchover before its new copy', async (t) => {
  t.timeout(300_000);
  const standby = otherThan(await desk.untilReady());
  await withoutCopying(standby, async () => {
    await desk.host(standby).untilSucceeds('rm -rf /var/lib/mediawiki/images/*');
    await untilVerdict(t, '^BLOCKED.*/var/lib/mediawiki/images');
    const { code, err } = await witness().attempt(`koi-admin promote ${standby}`);
    t.log(err);
    t.is(code, 1);
  });
  await switchOver(t);
  await assertNoLoss(t);
});

here('K2: a bad deployment gives DOWN and an alert, and the database continues', async (t) => {
  t.timeout(600_000);
  // M19: a failure just after the last test's switchover would move the role back.
  await desk.guests.until('the switchover is final', ({ returnTo }) => returnTo === '');
  const master = desk.host(await desk.untilReady());
  const server = await master.type('pidof mariadbd');
  await desk.host(DESK).type(': >messages');
  await master.type(`echo 'no PHP' >>${SETTINGS}`);
  await untilVerdict(t, '^DOWN.*apache2.*500');
  await untilNotified(t, 'down');
  await master.type(`sed -i '$d' ${SETTINGS}`);
  t.is(await desk.untilReady(), master.name);
  t.is(await master.type('pidof mariadbd'), server);
  await assertNoLoss(t);
});

here('koi-admin try passes for the files', async (t) => {
  t.timeout(300_000);
  const master = desk.host(await desk.untilReady());
  t.regex(await master.type('koi-admin try files --dry-run'), /images has \d+ files/);
  await master.type('koi-admin maintenance on');
  const { code, out, err } = await master.attempt('koi-admin try files');
  await master.type('koi-admin maintenance off');
  t.is(code, 0, `${out}${err}`);
  await switchOver(t);
  await assertNoLoss(t);
});

here("the wiki returns to yesterday's backup, and koi advises nothing afterwards", async (t) => {
  t.timeout(600_000);
  if ((await desk.untilReady()) !== 'a') await switchOver(t);
  await editor.stop();
  const script = `cat >/usr/local/sbin/back-up-wiki <<'END'\n${backups.block('script')}\nEND`;
  for (const host of PAIR) await desk.host(host).type(script);
  await desk.typeLines(backups.lines('schedule'));
  const later = '/var/lib/mediawiki/images/later';
  await desk.host('a').type(`cd /var/backups/wiki && mv ./* 2030-01-30-020001 &&
    echo later >${later} && mariadb wiki -e 'create table later (id int primary key)'`);
  await desk.host('b').untilSucceeds(`ls ${later}`);
  for (const mark of ['check', 'choose', 'stop', 'database', 'files', 'start'])
    await desk.typeLines(backups.lines(mark));
  const isUndone = `[ ! -e ${later} ] && [ -z "$(mariadb wiki -e "show tables like 'later'")" ]`;
  for (const host of PAIR) await desk.host(host).untilSucceeds(isUndone);
  await untilVerdict(t, '^READY: a[^;]*$');
  editor.start();
  await switchOver(t);
  await assertNoLoss(t);
});

here('after a hand-back the wiki runs under systemd, also after a boot', async (t) => {
  t.timeout(900_000);
  const master = await desk.untilReady();
  keepText('guide.log', await desk.type('koi-setup hand-back --yes'));
  await assertNoLoss(t);
  await desk.guests.shutDown(master);
  await desk.guests.switchOn(master);
  await assertNoLoss(t);
  t.log(`${editor.edits.length} edits and ${editor.uploads.size} uploads`);
});
