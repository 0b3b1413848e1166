// Tests the agent `ocf` with a small OCF agent that returns the requested exit codes: which of its actions each of
// koi's scripts runs, with which environment, and how its exit codes are translated. test/booted tests Debian's OCF
// agents.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { DRBD_CHECK, OUTLASTS_KILL_CHECK } from '@koi/lib/protocol/shared-storage';
import test, { type ExecutionContext } from 'ava';
import { readPopulated, removeCgroup } from '../../../services/runner/src/io/process/cgroup.ts';
import { missingCgroups } from '../../../services/runner/src/io/process/cgroup-need.fixture.ts';
import { openCgroupPlace } from '../../../services/runner/src/io/process/cgroup-place.ts';
import { STORAGE_AGENTS } from '../../../services/setup/src/adding/storage-remarks.ts';
import { ON_MASTER, type Settings, TrialService } from './trial-service.ts';

/** An OCF agent that prints the name of its action, and exits with the code that was set for it. */
const FAKE = `#!/bin/sh
[ "$1" != meta-data ] || exec echo '<actions><action name="start" timeout="240s" /></actions>'
echo "$1"
[ "$OCF_RESKEY_ip:$OCF_RESKEY_word" = '192.0.2.10:a b=c' ] || exit 99
[ "$OCF_RESOURCE_INSTANCE:$OCF_RESOURCE_PROVIDER:$OCF_RESOURCE_TYPE" = trial:test:Fake ] || exit 98
[ -d "$HA_RSCTMP" ] || exit 97
[ -z "$WORKER" ] || setsid -f sleep 60 >/dev/null 2>&1
[ "$1" != notify ] || env | sed -n 's/OCF_RESKEY_CRM_meta_notify_//p' | sort
eval "[ -z \\"\\$SCORE_$1\\" ] || crm_master -l reboot \\$SCORE_$1"
eval "exit \\\${CODE_$1:-0}"
`;

type Codes = Readonly<Record<string, number>>;

function open(t: ExecutionContext, promotable: 'yes' | 'no', changes: Settings = {}) {
  const service = new TrialService({
    agent: 'ocf',
    settings: {
      'resource-agent': 'test/Fake',
      promotable,
      notify: 'no',
      'parameters-file': '',
      parameters: ['ip=192.0.2.10', 'word=a b=c'],
      ...changes,
    },
  });
  t.teardown(() => service.remove());
  const file = join(service.folder, 'resource.d/test/Fake');
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, FAKE);
  chmodSync(file, 0o755);
  const surroundings = { OCF_ROOT: service.folder, HA_RSCTMP: join(service.folder, 'tmp') };
  /** The actions that one of koi's scripts runs and its exit code, such as "monitor 90". */
  const run = (action: string, codes: Codes = {}, more: Readonly<Record<string, string>> = {}) => {
    const wanted = Object.entries(codes).map(([name, code]) => [`CODE_${name}`, String(code)]);
    const variables = { ...surroundings, ...Object.fromEntries(wanted), ...more };
    const { code, said } = service.run(action, variables);
    return `${said.split('\n').join(' ')} ${code}`.trim();
  };
  return { service, run };
}

test('an agent that cannot be promoted runs only on the master', (t) => {
  const { run } = open(t, 'no');
  t.is(run('start'), 'stop 0');
  t.is(run('promote'), 'start 0');
  t.is(run('demote'), 'stop 0');
  t.is(run('stop'), 'stop 0');
  t.is(run('promote', { start: 5 }), 'start 5');
  t.is(run('demote', { stop: 1 }), 'stop 1');
});

test('after Filesystem has failed to unmount a disk, the further attempts are short', (t) => {
  const { service, run } = open(t, 'no', { 'resource-agent': 'test/Filesystem' });
  const script = '#!/bin/sh\necho "$1 $OCF_RESKEY_CRM_meta_timeout"\nexit $CODE_stop\n';
  writeFileSync(join(service.folder, 'resource.d/test/Filesystem'), script, { mode: 0o755 });
  t.is(run('demote', { stop: 1 }), 'stop 1');
  t.is(run('stop', { stop: 1 }), 'stop 4000 1');
  t.is(run('demote', { stop: 1 }), 'stop 1');
  t.is(run('stop'), 'stop 4000 0');
  t.is(run('stop'), 'stop 0');
});

test("an action gets the agent's own timeout if that is longer than koi's", (t) => {
  const { service, run } = open(t, 'no');
  const file = join(service.tell, 'until');
  for (const limit of [{ KOI_TIME: '300000' }, { KOI_TIME_SET: '1' }]) {
    t.is(run('promote', {}, limit), 'start 0');
    t.false(existsSync(file));
  }
  t.is(run('demote'), 'stop 0');
  t.false(existsSync(file), 'it wants none for its stop');
  t.is(run('promote', { start: 5 }), 'start 5');
  const left = Number(readFileSync(file, 'utf8')) - uptime() * 1_000;
  t.true(left > 200_000 && left <= 241_000, String(left));
});

test('an agent that can be promoted is promoted, and its demote is checked', (t) => {
  const { run } = open(t, 'yes');
  for (const action of ['start', 'promote']) {
    t.is(run(action), `${action} 0`);
    t.is(run(action, { [action]: 1 }), `${action} 1`);
  }
  t.is(run('demote'), 'demote monitor 0');
  t.is(run('demote', { demote: 1 }), 'demote 1');
  t.is(run('demote', { demote: 7, monitor: 7 }), 'demote monitor 0');
  const still = 'test/Fake did not become a standby after it was demoted';
  for (const monitor of [8, 1]) t.is(run('demote', { monitor }), `demote monitor ${still} 1`);
  t.is(run('stop'), 'demote monitor stop 0');
  t.is(run('stop', { monitor: 7, stop: 1 }), 'demote monitor stop 1');
});

test("a monitor's code becomes that of a status", (t) => {
  const plain = open(t, 'no');
  for (const [monitor, promoted, status] of [
    [0, true, '90'],
    [0, false, '90'],
    [7, false, '0'],
    [7, true, '1'],
    [1, true, 'the monitor action of test/Fake exited with code 1 1'],
    [1, false, 'the monitor action of test/Fake exited with code 1 1'],
  ] as const) {
    const answer = plain.run('status', { monitor }, promoted ? ON_MASTER : {});
    t.is(answer, `monitor ${status}`);
  }
  t.is(plain.run('status', { monitor: 7 }, { ...ON_MASTER, KOI_STATE: 'standby' }), 'monitor 91');
  const { run } = open(t, 'yes');
  for (const [monitor, status] of [
    [8, '90'],
    [191, '90'],
    [0, '91'],
    [190, '91'],
    [7, '92'],
    [9, 'the monitor action of test/Fake exited with code 9 1'],
  ] as const) {
    t.is(run('status', { monitor }), `monitor ${status}`);
  }
});

/** The agent keeps the score in /run. */
const asRoot = skipIfMissing(test, missingRoot());

asRoot('koi receives the promotion score as the amount of data', (t) => {
  const { service, run } = open(t, 'yes');
  const data = () => readFileSync(join(service.tell, 'data'), 'utf8');
  for (const [score, told, status] of [
    ['-v 5', '5', 91],
    ['-v INFINITY', '1000000', 91],
    ['-v 0 -N a', '0', 91],
    ['-v -1', '0', 93],
    ['-v 7', '7', 91],
    ['-v -INFINITY', '0', 93],
    ['-v 8 -Q', '8', 91],
    ['-D', '0', 93],
  ] as const) {
    t.is(run('status', {}, { SCORE_monitor: score }), `monitor ${status}`, score);
    t.is(data(), told, score);
  }
  t.is(run('status', {}, { SCORE_monitor: '-v 6' }), 'monitor 91');
  t.is(run('status', {}, { SCORE_monitor: '-G --quiet' }), 'monitor 6 91');
  const refusal = 'monitor koi does not accept a promotion score for another host: b 91';
  t.is(run('status', {}, { SCORE_monitor: '-v 9 -N b' }), refusal);
  t.is(data(), '6');
});

test('an agent with notifications is notified of its demotion and of a new master', (t) => {
  const { run } = open(t, 'yes', { notify: 'yes' });
  const told = 'demote_uname=a master_uname=a operation=demote type=pre';
  t.is(run('demote', {}, ON_MASTER), `notify ${told} demote monitor 0`);
  const news = 'master_uname=b operation=promote promote_uname=b type=post';
  t.is(run('master-changed', { notify: 3 }, { KOI_MASTER: 'b' }), `notify ${news} 0`);
  t.is(open(t, 'yes').run('master-changed', {}, { KOI_MASTER: 'b' }), '0');
});

test('parameters may be in a file, and an invalid line is refused without printing it', (t) => {
  const { service, run } = open(t, 'no', { parameters: ['ip=192.0.2.10'] });
  const file = join(service.folder, 'secrets');
  writeFileSync(file, '\ufeff# passwords\r\n\r\nword=a b=c\r\n');
  const settings = { KOI_SET_PARAMETERS_FILE: file };
  t.is(run('promote', {}, settings), 'start 0');
  t.is(run('promote'), 'start 99');
  for (const wrong of ['secret', '=secret', 'a-b=secret', 'a b=secret']) {
    writeFileSync(file, wrong);
    const refusal =
      'a parameter in koi-service.yaml is not of the form name=value, such as ip=192.0.2.10 1';
    t.is(run('promote', {}, settings), refusal);
  }
});

test('an agent that is not installed is refused', (t) => {
  const { service, run } = open(t, 'no', { 'resource-agent': 'heartbeat/IPadr' });
  const file = `${service.folder}/resource.d/heartbeat/IPadr`;
  t.is(
    run('start'),
    `${file} is not installed on this host: run apt-get install resource-agents 1`,
  );
});

const withCgroups = skipIfMissing(test, missingRoot() ?? missingCgroups());

for (const action of ['demote', 'stop']) {
  withCgroups(`${action} kills the workers that the agent's stop leaves`, (t) => {
    const { service, run } = open(t, 'no');
    const cgroup = openCgroupPlace(service.folder);
    t.teardown(() => removeCgroup(cgroup));
    t.is(run('promote', {}, { KOI_CGROUP: cgroup, WORKER: '1' }), 'start 0');
    t.true(readPopulated(cgroup));
    t.regex(run(action, {}, { KOI_CGROUP: cgroup }), /koi is killing them 0$/);
    t.false(readPopulated(cgroup));
  });
}

withCgroups('an agent that has lost its PID file is demoted while its processes run', (t) => {
  const { service, run } = open(t, 'no');
  const variables = { KOI_CGROUP: openCgroupPlace(service.folder) };
  t.teardown(() => removeCgroup(variables.KOI_CGROUP));
  t.is(run('promote', {}, { ...variables, WORKER: '1' }), 'start 0');
  t.is(run('status', { monitor: 7 }, variables), 'monitor 90');
  run('demote', {}, variables);
  t.is(run('status', { monitor: 7 }, variables), 'monitor 0');
});

withCgroups(
  'a promotable agent that has lost its PID file is neither started twice nor left running',
  (t) => {
    const { service, run } = open(t, 'yes');
    const variables = { KOI_CGROUP: openCgroupPlace(service.folder) };
    t.teardown(() => removeCgroup(variables.KOI_CGROUP));
    for (const [start, end] of [
      ['start', 'stop'],
      ['promote', 'demote'],
    ] as const) {
      run(start, {}, { ...variables, WORKER: '1' });
      t.is(run('demote', {}, variables), 'demote monitor 0');
      t.regex(run('status', { monitor: 7 }, variables), /its processes are still running.* 1$/);
      t.regex(run(end, { monitor: 7 }, variables), /koi is killing them.* 0$/);
      t.false(readPopulated(variables.KOI_CGROUP));
    }
  },
);

test('the status names storage that outlasts a kill, as add-service does, and warns of DRBD', (t) => {
  const { service, run } = open(t, 'no');
  const health = join(service.tell, 'health');
  const checksOf = (agent: string, device = '/dev/sdb') => {
    writeFileSync(health, '');
    run('status', {}, { KOI_SET_RESOURCE_AGENT: agent, KOI_SET_PARAMETERS: `device=${device}` });
    return readFileSync(health, 'utf8').match(/(?<=^check )\S+ \w+/gm) ?? [];
  };
  const [outlasts, drbd] = [`${OUTLASTS_KILL_CHECK} passed`, `${DRBD_CHECK} warning`];
  for (const type of STORAGE_AGENTS) t.is(checksOf(`test/${type}`)[0], outlasts, type);
  t.deepEqual(checksOf('test/IPaddr2', '/dev/drbd0'), []);
  t.deepEqual(checksOf('test/Filesystem'), [outlasts]);
  t.deepEqual(checksOf('test/drbd'), [outlasts, drbd]);
  t.deepEqual(checksOf('test/Filesystem', '/dev/drbd/by-res/shop/0'), [outlasts, drbd]);
  const link = join(service.folder, 'by-uuid');
  symlinkSync('/dev/drbd7', link);
  t.deepEqual(checksOf('test/Filesystem', link), [outlasts, drbd]);
});
