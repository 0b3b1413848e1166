// Tests `koi-admin check-config`: the failover times of a valid configuration, and the errors of an invalid one.
import { chmodSync } from 'node:fs';
import test from 'ava';
import { koiAdmin, writeConfig } from './koi-admin.ts';

test('check-config shows the times that follow from a valid file', async (t) => {
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors:
  - { name: a, address: "10.0.0.1:42012", priority: 3 }
  - { name: b, address: "10.0.0.2:42012", priority: 2 }
  - { name: c, address: "10.0.0.3:42012", priority: 1 }
tls: insecure
`,
  );
  t.deepEqual(await koiAdmin(['check-config', config]), {
    exit: 0,
    out: `${config} is valid
cluster: shop
this host: a, its elector listens on 10.0.0.1:42012
electors: a, b, c (highest rank first)
majority: 2 of 3, so 1 may fail
timeouts: heartbeat 200 ms, leaderLease 800 ms, masterLease 1.6 s, demoteGrace 1 s, drift 3 %
worst-case failover: 2.678 s without a master if its host dies
worst-case failover: 3.238 s if the leading elector dies too, including 560 ms for an election
failover: these times do not include scripts, disk writes and network delays
safety margin: the old master is down 78 ms before a new one starts, or 0 ms before if their clocks differ by 3 %
safety margin: any remaining processes on the old master get SIGKILL 378 ms before the new one starts
when a master loses its lease, each step happens within the time shown, by that host's clock:
  +   0 ms  the lease expires; koi-runner starts the demote scripts, highest priority first
  +  40 ms  if koi-runner has not started them, koi-deadman does
  +  50 ms  the first demote scripts are running, even on a busy host
  + 700 ms  services that are still promoted are killed, then their stop scripts run
  + 880 ms  if koi-runner hangs in the meantime, koi-deadman kills it and continues
  +    1 s  if a service is still promoted, the fence hook runs (none: runner.fence is not set)
  +1.078 s  the earliest time at which another host is promoted (1 s if clocks differ by 3 %)
`,
    err:
      'koi-admin: warning: with tls: insecure, any host that can reach the electors ' +
      "(10.0.0.1:42012, 10.0.0.2:42012, 10.0.0.3:42012) can read the cluster's state, " +
      'send commands and impersonate other hosts: keep them on a separate network\n',
  });
  const { out } = await koiAdmin(['check-config', config, '-o', 'json']);
  t.like(JSON.parse(out), {
    problems: [],
    masterDiesMs: 2_678,
    leaderDiesTooMs: 3_238,
    lostLease: {
      deadmanMs: 40,
      demoteMs: 50,
      killMs: 700,
      takeoverMs: 880,
      fenceMs: 1_000,
      fence: null,
      watchdog: null,
      promotionMs: 1_078,
      promotionAtDriftMs: 1_000,
    },
  });
});

test('check-config shows the steps after a lost lease, the fence hook and the watchdog', async (t) => {
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:1" }]
timing: { demoteGrace: 5s, drift: 5% }
runner: { fence: /nowhere/fence, watchdog: softdog }
`,
  );
  const { out, err } = await koiAdmin(['check-config', config]);
  t.regex(out, /\n {2}\+ *3\.5 s {2}services that are still promoted are killed/);
  t.regex(
    out,
    /\n {2}\+ *5 s {2}if a service is still promoted, the fence hook runs \(\/nowhere\/fence\)/,
  );
  t.regex(
    out,
    /\n {2}\+ *5\.33 s {2}the earliest time at which another host is promoted \(5 s if clocks differ by 5 %\)/,
  );
  t.regex(out, /\+ *5 s {2}if a service is still promoted, the watchdog resets the host \(softdog/);
  t.regex(err, /warning: runner\.fence: \/nowhere\/fence does not exist/);
  const json = await koiAdmin(['check-config', config, '-o', 'json']);
  t.regex(JSON.parse(json.out).warnings[0], /^runner\.fence: /);
});

test('check-config reports every error with its place, and exits with 1', async (t) => {
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:1" }]
timing: { masterLeese: 1s, heartbeat: 60 }
tls: { ca: /ca, certificate: /c, key: /k }
`,
  );
  t.deepEqual(await koiAdmin(['check-config', config]), {
    exit: 1,
    out: '',
    err: `${config}:4:11: timing.masterLeese: is not a known key: did you mean "masterLease"?
${config}:4:39: timing.heartbeat: must be a duration from 10 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not 60
koi-admin: error: ${config} has 2 errors
`,
  });
  const files = writeConfig(
    t,
    'cluster: shop\nelectors: [{ name: a, address: "127.0.0.1:1" }]\ntls: { ca: /ca, certificate: /c, key: /k }\n',
  );
  const { exit, err } = await koiAdmin(['check-config', files]);
  t.is(exit, 1);
  t.regex(
    err,
    /: tls: \/ca cannot be read: there is no such file: create it with `koi-setup pki`\n/,
  );
});

test('check-config refuses a file that other users could change, as the daemons do', async (t) => {
  const text = 'cluster: shop\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n';
  const config = writeConfig(t, text);
  t.is((await koiAdmin(['check-config', config])).exit, 0);
  chmodSync(config, 0o664);
  const { exit, out, err } = await koiAdmin(['check-config', config]);
  t.deepEqual([exit, out], [1, '']);
  t.regex(err, /koi\.yaml is writable by its group \(mode 0664\): chmod g-w \/\S+koi\.yaml\n/);
  // Commands that only read the state accept the file.
  t.is((await koiAdmin(['get-cluster', '--config', config])).exit, 3);
});

test('check-config explains how to get missing credentials of a unit', async (t) => {
  const text =
    'cluster: credential:cluster\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n';
  const { exit, err } = await koiAdmin(['check-config', writeConfig(t, text)]);
  t.is(exit, 1);
  t.regex(err, /:1:10: cluster: needs the credential "cluster", .*: add LoadCredential=cluster:/);
});

test("check-config warns of a long master's lease with a short leader's lease", async (t) => {
  const warningsWith = async (timing: string) => {
    const electors = 'electors: [{ name: a, address: "127.0.0.1:42012" }]';
    const config = writeConfig(t, `cluster: shop\nname: a\n${electors}\ntiming: ${timing}\n`);
    const { exit, err } = await koiAdmin(['check-config', config]);
    t.is(exit, 0);
    return err;
  };
  t.regex(
    await warningsWith('{ masterLease: 10s }'),
    /masterLease is 10 s, but timing.leaderLease only 800 ms: .*`timing: virtual`/,
  );
  for (const timing of [
    'virtual',
    'patient',
    '{ heartbeat: 500ms, leaderLease: 3s, masterLease: 10s }',
  ])
    t.notRegex(await warningsWith(timing), /timing/);
});
