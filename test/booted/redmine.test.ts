// Puts Debian 13's Redmine under koi and types the guide to its upgrade, while a user reports issues with attachments.
// Then it lets the hosts drift apart in the ways that administrators do.
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage, typedLinesIn } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { RedmineReporter } from './redmine-reporter.ts';
import {
  INSTALL_REDMINE,
  MAKE_API_KEY,
  MAKE_VIRTUAL_HOST,
  PREPARE_STANDBY,
  PROTECT,
  REDMINE_PACKAGES,
} from './redmine-site.ts';
import { addLaterRedmine, LATER_COLUMN } from './redmine-upgrade.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const upgrades = new MarkedPage('guides/application-upgrades.md', PAIR);
const comparison = new MarkedPage('operation/same-application.md', PAIR);

const ADDRESS = '192.0.2.10';
const SITE = '/etc/apache2/sites-enabled/redmine.conf';
const WITHOUT_WARNING = '^READY: [ab][^;]*$';

let desk: Workstation;
let reporter: RedmineReporter;
let versions: Awaited<ReturnType<typeof addLaterRedmine>>;

const witness = () => desk.host('c');

/** Types the commands after the prompts, with the times for busy hosts. Returns their output. */
async function typeCommands(commands: string): Promise<string> {
  let said = '';
  for (const { host, line } of typedLinesIn(commands, PAIR)) {
    const patient = line.replace(/^koi-setup init .*/, '$& --times patient');
    said += `${line}\n${await desk.typeLines([{ host, line: patient }])}`;
  }
  keepText('guide.log', said);
  return said;
}

function typeBlock(page: MarkedPage, mark: string): Promise<string> {
  return typeCommands(page.block(mark));
}

async function untilVerdict(t: ExecutionContext, pattern: string): Promise<void> {
  const line = `said=$(koi-admin get-cluster --check); echo "$said"; grep -Eq '${pattern}' <<<"$said"`;
  t.log(await witness().untilSucceeds(line, 1_000));
}

async function switchOverTo(t: ExecutionContext, host: string): Promise<void> {
  await witness().type(`koi-admin promote ${host} --wait`);
  t.is(await desk.untilReady(), host);
}

async function assertNoLoss(t: ExecutionContext): Promise<void> {
  await reporter.untilWorks();
  t.deepEqual(await reporter.lostIssues(), []);
  t.deepEqual(await reporter.lostAttachments(), []);
}

/** Returns the hosts on which certbot's timer is active. */
async function hostsWithTimer(): Promise<readonly string[]> {
  const states = await Promise.all(
    PAIR.map((host) => desk.host(host).attempt('systemctl is-active certbot.timer')),
  );
  return PAIR.filter((_, index) => states[index]?.code === 0);
}

/** Replaces b with a bare Debian, while a is master. */
async function loseB(): Promise<void> {
  await desk.guests.cutPower('b');
  await desk.reinstall('b');
}

test.before('boot, and give a its Redmine', async (t) => {
  t.timeout(1_200_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], REDMINE_PACKAGES, 'trixie');
  await Promise.all([
    desk.typeLines(
      [INSTALL_REDMINE, MAKE_VIRTUAL_HOST, MAKE_API_KEY].map((line) => ({ host: 'a', line })),
    ),
    typeCommands(PREPARE_STANDBY),
    desk.host(DESK).type('apt-get install -y --no-install-recommends curl'),
  ]);
  reporter = new RedmineReporter(desk.host(DESK), 'a');
  reporter.start();
  await reporter.untilWorks();
});
test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log(
    (await witness().attempt('koi-admin get-cluster -o wide; koi-admin events | tail -n 20')).out,
  );
});
test.after.always('remove', async () => {
  await reporter?.stop();
  await desk?.guests.close();
});

here('K6: six commands put the running Redmine under koi', async (t) => {
  t.timeout(1_200_000);
  t.is(Object.values(PROTECT).flatMap((commands) => typedLinesIn(commands)).length, 6);
  t.regex(
    await typeCommands(PROTECT.data),
    /same: .*packages: \[ certbot, redmine \].*\/etc\/redmine/,
  );
  t.regex(await typeCommands(PROTECT.units), /Not READY: apache2 on b: it lacks \S+redmine\.conf/);
  t.regex(await typeCommands(PROTECT.copy), /~ \/etc\/redmine\/default\/database\.yml/);
  reporter.server = ADDRESS;
  await desk.type('koi-setup notify none');
  await untilVerdict(t, WITHOUT_WARNING);
  await assertNoLoss(t);
  t.deepEqual(await hostsWithTimer(), ['a']);
});

here('K7: a switchover shows that b works, and koi says when a has last served', async (t) => {
  t.timeout(600_000);
  await switchOverTo(t, 'b');
  await assertNoLoss(t);
  t.deepEqual(await hostsWithTimer(), ['b']);
  t.regex(
    await witness().type('koi-admin get-cluster -o wide'),
    /last served with all checks passing at \d/,
  );
  await switchOverTo(t, 'a');
});

here(
  'K6: a package that is upgraded on the standby first blocks, and the guide repairs it',
  async (t) => {
    t.timeout(900_000);
    versions = await addLaterRedmine(desk.guests);
    const upgrade = await desk
      .host('b')
      .attempt('DEBIAN_FRONTEND=noninteractive apt-get install -y redmine', 300_000);
    t.regex(upgrade.out + upgrade.err, /read-only transaction/);
    await untilVerdict(t, '^BLOCKED.*redmine is half-configured');
    await typeBlock(upgrades, 'master');
    await typeBlock(upgrades, 'repair');
    await untilVerdict(t, WITHOUT_WARNING);
    const columns = `runuser -u postgres -- psql redmine_default -c 'select ${LATER_COLUMN}1 from issues limit 1'`;
    await desk.host('b').type(columns);
    await assertNoLoss(t);
  },
);

here('K6: an upgrade in the order of the guide raises no alarm', async (t) => {
  t.timeout(900_000);
  versions = await addLaterRedmine(desk.guests);
  await typeBlock(upgrades, 'master');
  await untilVerdict(t, '^READY.*redmine [^ ]+later1 instead of [^ ]+later2');
  const since = Date.now();
  await typeBlock(upgrades, 'standby');
  await untilVerdict(t, WITHOUT_WARNING);
  // A survey may fall into the installation, and then finds the package half-configured.
  t.notRegex(await desk.host('b').journal('koi-runner', since), /(?<!same-packages) has failed/);
  await switchOverTo(t, 'b');
  await assertNoLoss(t);
  await switchOverTo(t, 'a');
});

here('K6: one command replaces a dead host with a bare Debian', async (t) => {
  t.timeout(1_200_000);
  await loseB();
  t.regex(
    await typeCommands('$ koi-setup add-host b --package koi.deb'),
    /installing the packages created the database redmine_default/,
  );
  await untilVerdict(t, WITHOUT_WARNING);
  t.is(await desk.host('b').type(`dpkg-query -W -f '\${Version}' redmine`), versions.later);
  t.deepEqual(await hostsWithTimer(), ['a']);
  t.regex(await witness().type('koi-admin why'), /has never served with all checks passing/);
  await switchOverTo(t, 'b');
  await assertNoLoss(t);
  t.deepEqual(await hostsWithTimer(), ['b']);
  t.log(`${reporter.issues.size} issues`);
  await switchOverTo(t, 'a');
});

here(
  'K6: a host with an older Redmine and its own database is refused before it joins',
  async (t) => {
    t.timeout(1_200_000);
    await loseB();
    const b = desk.host('b');
    await b.type(INSTALL_REDMINE.replace(' redmine ', ` redmine=${versions.present} `), 600_000);
    // Without --keep-config, the command would copy the virtual host.
    const command = 'koi-setup add-host b --package koi.deb --keep-config --yes';
    const { err } = await desk.attempt(command);
    t.log(err);
    t.regex(err, /b has the database redmine_default.*b was not added/s);
    t.not((await b.attempt('systemctl is-active koi-runner koi-elector')).code, 0);
    const [, remedy = ''] = /stop its server, and run this on that host: (.*)/.exec(err) ?? [];
    await b.type(`systemctl stop postgresql && ${remedy}`);
    t.regex((await desk.attempt(command)).err, /b has joined the cluster, but koi is not READY/);
    await untilVerdict(t, '^BLOCKED.*it lacks [^ ]+redmine.conf');
    t.regex(await witness().type('koi-admin get-cluster'), /redmine \S+ instead of \S+later2/);
    t.deepEqual(await hostsWithTimer(), ['a']);
  },
);

here(
  'K2: a host on which visitors got 404 stays BLOCKED, also after a boot, until it changes',
  async (t) => {
    t.timeout(900_000);
    t.regex((await witness().attempt('koi-admin promote b')).err, /it lacks \S+redmine\.conf/);
    await witness().type('koi-admin promote b --force');
    await desk.host('b').untilSucceeds('koi-admin local | grep -q 404 && sleep 3', 1_000);
    await untilVerdict(t, 'b already differed from a when it took over');
    t.regex(
      (await desk.attempt('koi-setup copy-config --yes')).err,
      /is not working on the master b.*404/,
    );
    await witness().type('koi-admin promote a --wait');
    await untilVerdict(t, '^BLOCKED.*apache2 on b.*status-master');
    await desk.guests.shutDown('b');
    await desk.guests.switchOn('b');
    await witness().untilSucceeds(
      "koi-admin why | grep -q 'it failed while this host was master.*404'",
      1_000,
    );
    t.regex(await witness().type('koi-admin why'), /has never served/);
    t.regex(await typeBlock(comparison, 'copy'), /\+ \S+redmine\.conf/);
    await desk.type('koi-setup copy-config --yes');
    await untilVerdict(t, '^READY');
    await desk.host('b').type(`ls ${SITE} /var/lib/koi-former/*/etc/redmine/default/database.yml`);
    await typeBlock(upgrades, 'standby');
    await untilVerdict(t, WITHOUT_WARNING);
    await assertNoLoss(t);
  },
);

here('K6: koi still fails over to a standby that lacks a file', async (t) => {
  t.timeout(600_000);
  await desk.host('a').type('echo "# for later" >/etc/apache2/conf-available/later.conf');
  await untilVerdict(t, '^BLOCKED.*it lacks /etc/apache2/conf-available/later.conf');
  await reporter.stop();
  await witness().untilSucceeds("sleep 5; ! koi-admin get-cluster | grep 'lag of b: [1-9]'", 1_000);
  await desk.guests.cutPower('a');
  reporter.start();
  await assertNoLoss(t);
  await desk.guests.switchOn('a');
  await untilVerdict(t, '^READY: b.*it has /etc/apache2/conf-available/later.conf');
});

here("after a hand-back and a purge of koi, certbot's timer runs its job", async (t) => {
  t.timeout(900_000);
  keepText('guide.log', await desk.type('koi-setup hand-back --yes'));
  const b = desk.host('b');
  await b.type('apt-get purge -y koi');
  await desk.guests.shutDown('b');
  await desk.guests.switchOn('b');
  await assertNoLoss(t);
  t.deepEqual(await hostsWithTimer(), ['b']);
  t.notRegex(await b.type('systemctl cat certbot.timer certbot.service'), /koi/);
});
