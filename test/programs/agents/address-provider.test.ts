// Tests the agent `virtual-ip` with a provider, whose program is a fake that keeps the address's owner in a file.

import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { ON_MASTER, type Settings, TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());

const ADDRESS = '192.0.2.40';
const HOUR = '3600000';
const LEASE_END = 9e12;
/** Several rounds of a keeper with the usual settings of these tests. */
const QUIET: Duration = 600;

/** The files `before` and `before-ACTION` are further lines of the program. */
const PROGRAM = `#!/bin/sh
cd "\${0%/*}" || exit
read -r now _ </proc/uptime
echo "$1 $2 $now $$" >>calls
for lines in before "before-$1"; do [ ! -e "$lines" ] || . "./$lines"; done
case $1 in
  owner) cat "owner-$2" 2>/dev/null || : ;;
  take) echo here >"new-$2" && mv "new-$2" "owner-$2" ;;
esac
`;
/** `timeout` takes its child out of the program's process group. */
const HANG = `timeout 600 sh -c 'echo $$ >"child-$0"; exec sleep 600' "$1"`;

let network: TestNetwork;

anyTest.before('plug in', async () => {
  network = await TestNetwork.open(['a', 'neighbour']);
});
anyTest.after.always('unplug', () => network?.close());

function isAlive(id: string): boolean {
  const file = `/proc/${Number(id)}/stat`;
  return existsSync(file) && !/\) [ZX] /.test(textOf(file));
}

/** Empty if the file is missing, or its process has just ended. */
function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/** A host with the service, its lease, and the fake program. */
class Host {
  service: TrialService;
  isRenewed = true;
  #renewals = 0;

  constructor(t: ExecutionContext, settings: Settings = {}) {
    this.service = new TrialService({ agent: 'virtual-ip', enter: network.enter('a') });
    this.change({
      interface: 'eth0',
      addresses: `${ADDRESS}/32`,
      provider: this.path('program'),
      'provider-interval': '100',
      'provider-timeout': HOUR,
      ...settings,
    });
    writeFileSync(this.path('program'), PROGRAM, { mode: 0o755 });
    this.write('lease', `1 ${LEASE_END} 0`);
    const timer = setInterval(() => {
      this.#renewals += 1;
      if (this.isRenewed) this.write('lease', `1 ${LEASE_END + this.#renewals} 0`);
    }, 50);
    t.teardown(() => {
      clearInterval(timer);
      this.service.run('stop');
      this.service.remove();
    });
  }

  change(settings: Settings): void {
    this.service = this.service.with(settings);
  }

  path(name: string): string {
    return join(this.service.folder, name);
  }

  read(name: string): string {
    return textOf(this.path(name)).trim();
  }

  write(name: string, line: string): void {
    writeFileSync(this.path('written'), `${line}\n`, { mode: 0o600 });
    renameSync(this.path('written'), this.path(name));
  }

  setLease(line: string): void {
    this.isRenewed = false;
    this.write('lease', line);
  }

  get owner(): string {
    return this.read(`owner-${ADDRESS}`);
  }

  set owner(name: string) {
    this.write(`owner-${ADDRESS}`, name);
  }

  /** The program's runs with these actions. `at` is in milliseconds since boot. */
  calls(...actions: readonly string[]) {
    return this.read('calls')
      .split('\n')
      .map((line) => line.split(' '))
      .filter(([action = '']) => actions.includes(action))
      .map(([, , at, id = '']) => ({ at: Math.round(Number(at) * 1_000), id }));
  }

  get asMaster() {
    return { ...ON_MASTER, KOI_LEASE: this.service.folder };
  }

  promote() {
    return this.service.run('promote', this.asMaster);
  }

  status(changes: Readonly<Record<string, string>>) {
    const file = join(this.service.tell, 'health');
    writeFileSync(file, '');
    return { code: this.service.run('status', changes).code, health: textOf(file) };
  }

  /** Runs statuses until one reports this. Returns its exit code and its reports. */
  async untilReport(pattern: RegExp, changes: Readonly<Record<string, string>> = this.asMaster) {
    let last = { code: -1, health: '' };
    await until(
      () => {
        last = this.status(changes);
        return pattern.test(last.health);
      },
      { what: `the health matches ${pattern}`, every: 50 },
    ).catch((cause) => Promise.reject(new Error(`${last.health}${this.service.log}`, { cause })));
    return last;
  }

  /** Waits until a call hangs. Returns the program's process and its child. */
  async untilHung(action: string): Promise<readonly string[]> {
    await until(() => this.read(`child-${action}`) !== '', { what: `${action} hangs` });
    return [this.calls(action).at(-1)?.id ?? '', this.read(`child-${action}`)];
  }
}

test('the master takes the address, although a neighbour answers ARP for it', async (t) => {
  // Linux's own proxy_arp ignores questions without a sender address. With this route it answers them as a proxy.
  const proxied = ['local', '192.0.2.40/31', 'dev', 'lo'];
  network.run('neighbour', 'ip', 'route', 'add', ...proxied);
  t.teardown(() => void network.run('neighbour', 'ip', 'route', 'del', ...proxied));
  const host = new Host(t);
  const plain = host.service.with({ provider: '' }).runPromoted('promote');
  t.like(plain, { code: 94 }, 'without a provider the answer counts');
  t.is(host.promote().code, 0);
  t.is((await host.untilReport(/^check provider-routes passed /m)).code, 90);
  t.is(host.owner, 'here');
  host.change({ addresses: [`${ADDRESS}/32`, '192.0.2.41/32'] });
  t.is(host.status(host.asMaster).code, 90);
  await until(() => host.read('owner-192.0.2.41') === 'here');
});

test('no script waits for an API that hangs, and no call outlives its role', async (t) => {
  const host = new Host(t);
  host.write('before', HANG);
  t.is(host.promote().code, 0);
  const taking = await host.untilHung('take');
  const { code, health } = host.status(host.asMaster);
  t.is(code, 90);
  t.regex(health, /^check provider-routes failed 0 the provider has not confirmed yet/m);
  t.regex(health, /^check provider failed - has not been tried yet/m);
  const checking = await host.untilHung('check');
  t.is(host.status(host.asMaster).code, 90);
  t.is(host.calls('take', 'check').length, 2);
  t.is(host.service.run('demote', host.asMaster).code, 0);
  await until(() => !taking.some(isAlive));
  t.is(host.service.run('stop').code, 0);
  await until(() => !checking.some(isAlive));
});

const ENDS: Readonly<Record<string, (host: Host) => void>> = {
  'the lease runs out': (host) => host.setLease('1 1 0'),
  'the lease is of another epoch': (host) => host.setLease(`2 ${LEASE_END} 0`),
  'koi-deadman takes its lock': (host) => host.write('lock.1', ''),
};

for (const [title, end] of Object.entries(ENDS)) {
  test(`a call is killed if ${title}, even if no script runs`, async (t) => {
    const host = new Host(t);
    host.write('before-take', HANG);
    host.promote();
    const taking = await host.untilHung('take');
    end(host);
    await until(() => !taking.some(isAlive));
    host.status(host.asMaster);
    await sleep(QUIET / 2);
    t.is(host.calls('take', 'owner').length, 1);
  });
}

test('a call ends with a keeper that is killed, and the next status starts another', async (t) => {
  const host = new Host(t);
  host.write('before-take', `echo $PPID >keeper; ${HANG}`);
  host.promote();
  const taking = await host.untilHung('take');
  rmSync(host.path('before-take'));
  process.kill(Number.parseInt(host.read('keeper'), 10), 'SIGKILL');
  await until(() => !taking.some(isAlive));
  await host.untilReport(/^check provider-routes passed /m);
  t.is(host.owner, 'here');
});

test('soon after a takeover the master undoes a late call, whatever the interval', async (t) => {
  const host = new Host(t, { 'provider-interval': HOUR });
  host.write('before-owner', 'rm before-owner; echo "the old master" >"owner-$2"');
  host.promote();
  await until(() => host.calls('take').length === 2 && host.owner === 'here');
  const [first = 0, second = 0] = host.calls('take').map(({ at }) => at);
  t.true(second - first >= 1_000, 'it leaves the provider time for the first move');
});

test('a woken master whose lease is not renewed leaves the address to its successor', async (t) => {
  const host = new Host(t);
  host.promote();
  await host.untilReport(/^check provider-routes passed /m);
  host.setLease(`1 ${LEASE_END} 0`);
  host.owner = 'the successor';
  await sleep(QUIET);
  // A renewal that has waited in the socket.
  host.setLease(`1 ${LEASE_END + 1} 0`);
  await sleep(QUIET);
  t.is(host.owner, 'the successor');
  host.isRenewed = true;
  await until(() => host.owner === 'here');
});

test('in maintenance a move is finished, and nothing else is taken', async (t) => {
  const host = new Host(t);
  host.write('before-take', 'until [ -e answer ]; do sleep 0.05; done');
  host.promote();
  await until(() => host.calls('take').length === 1);
  host.setLease('1 0 1');
  await sleep(QUIET / 2);
  host.write('answer', '');
  await until(() => host.owner === 'here');
  host.owner = 'the choice of an administrator';
  // As `koi-admin try` does, and somebody who runs the script by hand.
  t.is(host.promote().code, 0);
  await sleep(QUIET / 2);
  t.is(host.service.runPromoted('promote').code, 0);
  await sleep(QUIET / 2);
  t.is(host.calls('take').length, 1);
});

test('an API that fails is a failed check, and is asked ever less often', async (t) => {
  const host = new Host(t, { 'provider-interval': HOUR });
  host.write('before', 'echo "$1" >>refused; echo "503 try later" >&2; exit 7');
  t.is(host.promote().code, 0);
  const { code } = await host.untilReport(
    /^check provider-routes failed .* failed with exit code 7: 503 try later$/m,
  );
  t.is(code, 90);
  await until(
    () => {
      host.status(host.asMaster);
      return [/check.*check/s, /owner/].every((calls) => calls.test(host.read('refused')));
    },
    { what: 'the calls are repeated', every: 50 },
  );
  rmSync(host.path('before'));
  await host.untilReport(/^check provider passed /m);
  await until(() => host.owner === 'here');
  for (const calls of [host.calls('check'), host.calls('take', 'owner')]) {
    const [first = 0, second = 0, third = 0] = calls.map(({ at }) => at);
    t.true(second - first >= 1_000 && third - second >= 2_000, host.read('calls'));
  }
});

test('the alarms are true: if the API refuses a host, its takeover does not move the address', async (t) => {
  const host = new Host(t);
  host.owner = 'the old master';
  host.write('before', 'echo "401 expired" >&2; exit 1');
  await host.untilReport(/^check serves-same-clients failed .*401 expired/m, {});
  t.is(host.promote().code, 0);
  await host.untilReport(/^check provider failed .*401 expired/m);
  await host.untilReport(/^check provider-routes failed .*401 expired/m);
  await host.untilReport(/^prevents provider-routes move$/m);
  t.not(host.calls('take').length, 0);
  t.is(host.owner, 'the old master');
});

test('a check is not repeated if the last one has ended while its status ran', (t) => {
  const host = new Host(t);
  const agent = join(import.meta.dirname, '../../../agents/virtual-ip');
  const env = {
    ...process.env,
    KOI_AGENT: agent,
    KOI_SET_PROVIDER: host.path('program'),
    KOI_SET_PROVIDER_INTERVAL: HOUR,
    KOI_SET_PROVIDER_TIMEOUT: HOUR,
  };
  host.write('settings', 'wanted');
  const check = () =>
    spawnSync('perl', [join(agent, 'provider-checker'), ADDRESS], { cwd: host.path(''), env });
  check();
  check();
  t.is(host.calls('check').length, 1);
});

test('a rival, or a program that moves nothing, fails the check', async (t) => {
  const host = new Host(t);
  host.write('before-take', 'exit 0');
  host.owner = 'server 7';
  host.promote();
  const { code } = await host.untilReport(
    /^check provider-routes failed \d+ the provider was routing 192\.0\.2\.40 to server 7, just after/m,
  );
  t.is(code, 90);
});

test('with a full /run a check still stores its result, and so is not repeated at once', (t) => {
  const host = new Host(t);
  const lines = [
    'mount -t tmpfs -o nr_blocks=2 none "$PWD" && cd "$PWD"',
    'echo any >settings && echo failed 0 0 0 >result',
    'perl "$KOI_AGENT/provider-checker" "$0" && cat result',
  ];
  const words = ['unshare', '--mount', 'sh', '-c', lines.join(' && '), ADDRESS];
  t.regex(host.service.runCommand(words, host.service.environment('status')).said, /^passed /);
});

test('a call that exceeds its time is killed, and repeated', async (t) => {
  const host = new Host(t, { 'provider-timeout': '500' });
  host.write('before-check', HANG);
  const { code } = await host.untilReport(
    /^check serves-same-clients failed .*provider-timeout \(0.5 s\)/m,
    {},
  );
  t.is(code, 0);
  const [first] = host.calls('check');
  await until(
    () => {
      host.status({});
      return host.calls('check').length > 1;
    },
    { what: 'the call is repeated', every: 50 },
  );
  t.false(isAlive(first?.id ?? ''));
});

test('a passed check stops counting if the next one is a minute late', async (t) => {
  const host = new Host(t, { 'provider-interval': HOUR, 'provider-timeout': '20000' });
  await host.untilReport(/^check serves-same-clients passed /m, {});
  host.write('before-check', HANG);
  const reportIfDue = (ago: Duration) => {
    const due = Math.round(uptime() * 1_000) - ago;
    writeFileSync(`${host.service.memory}.provider/checker/result`, `passed ${due} ${due} 0\n`);
    return host.status({}).health;
  };
  t.regex(reportIfDue(65_000), /^check serves-same-clients passed /m);
  t.regex(
    reportIfDue(81_000),
    /^check serves-same-clients failed - has not been tried lately: make sure that status runs/m,
  );
});

test("T5: a standby only checks, and reports the provider's time for a takeover", async (t) => {
  const host = new Host(t, { 'provider-interval': HOUR });
  const timeIn = (health: string) => Number(/^takeover 0 (\d+) /m.exec(health)?.[1]);
  host.write('before', 'sleep 0.3');
  t.true(timeIn((await host.untilReport(/^check serves-same-clients passed /m, {})).health) >= 300);
  t.is(timeIn(host.status({ KOI_VALUE: 'b 45000' }).health), 45_050);
  t.is(timeIn(host.status({ KOI_VALUE: 'b 46000 45000' }).health), 45_050);
  t.true(timeIn(host.status({ KOI_VALUE: 'b 9 45000' }).health) < 45_000, 'one slow move');
  t.true(timeIn(host.status({ KOI_VALUE: 'b 1+45000' }).health) < 45_000);
  t.is(host.calls('check', 'take', 'owner').length, 1);
  const kept = join(host.service.tell, 'value');
  host.promote();
  await host.untilReport(/^check provider-routes passed /m, { ...host.asMaster, KOI_VALUE: 'a 9' });
  t.false(existsSync(kept), 'the address was here before');
  host.status({ ...host.asMaster, KOI_VALUE: 'b 45000' });
  t.true(Number(textOf(kept).replace(/^a 45000 /, '')) >= 300, textOf(kept));
});

test("the program's output is data, and shows no secret", async (t) => {
  const host = new Host(t);
  host.write('secrets', '# ours\r\nexport API_TOKEN="s3cret $(x)"\r\nZONE=north');
  host.change({ 'environment-file': host.path('secrets') });
  const lines = String.raw`$(touch run) %s in %s\ncheck forged passed 0\033`;
  host.write('before', `seq 99999 >&2; printf '${lines}' "$API_TOKEN" "$ZONE" >&2; exit 1`);
  const { health } = await host.untilReport(
    /^check serves-same-clients failed .*failed with exit code/m,
    {},
  );
  t.regex(health, /99999 \$\(touch run\) \[API_TOKEN\] in north check forged passed 0\?$/m);
  t.true(health.length < 1_000);
  host.write('secrets', 'ZONE=north\ns3cret');
  const wrong = await host.untilReport(/line 2 of .* is not of the form NAME=value/, {});
  t.notRegex(`${wrong.health}${host.service.log}`, /s3cret/);
});

const UNUSABLE: readonly (readonly [string, (host: Host) => void, RegExp])[] = [
  ['is missing', (host) => rmSync(host.path('program')), /program does not exist on this host/],
  ['is not executable', (host) => chmodSync(host.path('program'), 0o644), /chmod \+x/],
  ['others can change', (host) => chmodSync(host.path('program'), 0o775), /a user other than root/],
  [
    'has an environment that others can change',
    (host) => {
      host.write('variables', 'PATH=/tmp');
      chmodSync(host.path('variables'), 0o666);
      symlinkSync('variables', host.path('link'));
      host.change({ 'environment-file': host.path('link') });
    },
    /a user other than root can change .*link/,
  ],
];

for (const [title, spoil, sentence] of UNUSABLE) {
  test(`A1: a program that ${title} is not run, and fails the check`, async (t) => {
    const host = new Host(t);
    spoil(host);
    t.is((await host.untilReport(sentence, {})).code, 0);
    t.is(host.read('calls'), '');
  });
}

test('the calls end when the provider leaves the settings', async (t) => {
  const host = new Host(t);
  host.write('before-take', HANG);
  host.promote();
  const taking = await host.untilHung('take');
  host.change({ provider: '' });
  t.notRegex(host.status(host.asMaster).health, /provider/);
  await until(() => !taking.some(isAlive));
});
