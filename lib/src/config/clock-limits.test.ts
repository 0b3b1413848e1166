// Tests the limits that the packages give the time daemons, and the warning about a host that lacks them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { clockProblem } from './clock-limits.ts';

const PACKAGING = join(import.meta.dirname, '../../../packaging');
const packaged = (name: string) => readFileSync(join(PACKAGING, 'debian', name), 'utf8');

const DEBIAN = '/etc/chrony/chrony.conf';
const CHRONY = { '/run/chrony/chronyd.pid': '1\n' };
const DROP_IN = { '/etc/chrony/conf.d/koi.conf': packaged('chrony.conf') };
const CONFDIR = 'confdir /etc/chrony/conf.d\n';
const TIMESYNCD = { '/run/systemd/timesync/synchronized': '' };
const LIMITED = { '/usr/lib/systemd/timesyncd.conf.d/50-koi.conf': packaged('timesyncd.conf') };
const OWN = '/etc/systemd/timesyncd.conf.d/own.conf';

function hostWith(t: ExecutionContext, files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'koi-clock-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

for (const [title, files, daemon] of [
  ['no time daemon', { [DEBIAN]: '' }, undefined],
  ["chrony with koi's drop-in", { ...CHRONY, ...DROP_IN, [DEBIAN]: CONFDIR }, undefined],
  [
    'chrony with an include',
    { ...CHRONY, ...DROP_IN, [DEBIAN]: 'include /etc/chrony/conf.d/*.conf\n' },
    undefined,
  ],
  ['chrony without confdir', { ...CHRONY, ...DROP_IN, [DEBIAN]: `# ${CONFDIR}` }, 'chrony'],
  [
    'a later slew rate',
    { ...CHRONY, ...DROP_IN, [DEBIAN]: `${CONFDIR}MaxSlewRate 50000\n` },
    'chrony',
  ],
  ['no limit on the drift', { ...CHRONY, '/etc/chrony.conf': 'maxslewrate 1000\n' }, 'chrony'],
  ["timesyncd's defaults", TIMESYNCD, 'systemd-timesyncd'],
  ["timesyncd with koi's drop-in", { ...TIMESYNCD, ...LIMITED }, undefined],
  [
    'a later short interval',
    { ...TIMESYNCD, ...LIMITED, [OWN]: 'PollIntervalMinSec=2min\n' },
    'systemd-timesyncd',
  ],
  [
    'a later long interval',
    { ...TIMESYNCD, ...LIMITED, [OWN]: 'PollIntervalMinSec=4min 16s\n' },
    undefined,
  ],
] as const)
  test(`a host with ${title} gets ${daemon ? 'a' : 'no'} warning`, async (t) => {
    t.is((await clockProblem(hostWith(t, files)))?.split(' ')[0], daemon);
  });

const OF_0_4_0 =
  '\n# Added by koi, whose leases need all clocks to run at nearly the same rate.\nmaxslewrate 10000\n';

for (const [title, file, text, others] of [
  ['Debian without confdir', DEBIAN, 'rtcsync', DROP_IN],
  ['an archive on Debian', DEBIAN, CONFDIR, {}],
  ['Red Hat', '/etc/chrony.conf', 'rtcsync\n', {}],
  ['Red Hat after release 0.4.0', '/etc/chrony.conf', `rtcsync\n${OF_0_4_0}`, {}],
] as const)
  test(`the installation limits chrony, once: ${title}`, async (t) => {
    const root = hostWith(t, { ...CHRONY, ...others, [file]: text });
    t.truthy(await clockProblem(root));
    const [first, second] = [1, 2].map(() => {
      execFileSync(join(PACKAGING, 'koi-limit-clock'), [root]);
      return readFileSync(join(root, file), 'utf8');
    });
    t.is(await clockProblem(root), undefined);
    t.is(second, first);
  });

test("the installation leaves a chrony.conf alone that has the drop-in, or an administrator's values", (t) => {
  for (const text of [CONFDIR, 'maxslewrate 10000\nmaxdrift 500\n']) {
    const root = hostWith(t, { ...DROP_IN, [DEBIAN]: text });
    execFileSync(join(PACKAGING, 'koi-limit-clock'), [root]);
    t.is(readFileSync(join(root, DEBIAN), 'utf8'), text);
  }
});
