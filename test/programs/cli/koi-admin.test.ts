// Tests the output, errors and exit codes of koi-admin with a fake elector.
import { koiError } from '@koi/lib/rpc/errors';
import anyTest from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin } from './koi-admin.ts';
import { NO_LEADER, SHOP } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

const LOST_FOR_GOOD =
  'koi-admin: hint: if a majority of the voting hosts is gone for good, ' +
  'run `koi-setup continue-without HOST...` to continue with the rest\n';

const TREE = `cluster shop, as a sees it
leader: b (term 3)
master: a (epoch 2)
automatic failover: BLOCKED: no standby would take over if the master failed
  cause: no other runner is electable
electors
├─ b  leader     127.0.0.1:42012  priority 3
├─ a  follower   127.0.0.1:42011  priority 2  no charter
└─ c  not heard  127.0.0.1:42013  priority 1
   its list has 2 electors
runners
├─ a  master
│  ├─ 01  database  promoted   needs a restart to apply max_connections
│  └─     web       promoting
├─ b  failed        passive  priority 7
│  failed 12.0 s ago
│  cannot become master: it is passive
│  └─ web  failed  not promotable  start exited with 1
└─ c  disconnected                       not heard by this elector
   stopped by an administrator
   cannot become master: it has not reported
`;

const BUILD = 'koi 0.4.0 (0123456789ab)';

const WIDE = `cluster shop, revision 41, as a sees it
leader: b (term 3)
master: a (epoch 2)
automatic failover: BLOCKED: no standby would take over if the master failed
  cause: no other runner is electable
electors
├─ b  leader     127.0.0.1:42012  priority 3  charter     koi 0.3.0
├─ a  follower   127.0.0.1:42011  priority 2  no charter  ${BUILD}
└─ c  not heard  127.0.0.1:42013  priority 1
   its list has 2 electors
runners
├─ a  master        active   priority 0  up 3.0 h   heard 100 ms ago           epoch 2  released 1  ${BUILD}
│  ├─ 01  database  promoted   promotable  status is running (process 4711)  needs a restart to apply max_connections
│  └─     web       promoting  promotable
├─ b  failed        passive  priority 7  up 95.0 s  heard 50 ms ago                                 koi 0.3.0
│  failed 12.0 s ago
│  cannot become master: it is passive
│  └─ web  failed  not promotable  start exited with 1
└─ c  disconnected           priority 0             not heard by this elector
   stopped by an administrator
   cannot become master: it has not reported
`;

test('get-cluster shows the cluster, and so do status and tree', async (t) => {
  const { address } = await startFake(t, { cluster: SHOP });
  for (const command of ['get-cluster', 'status', 'tree']) {
    const result = await koiAdmin(['--elector', address, command]);
    t.deepEqual(result, { exit: 0, out: TREE, err: '' });
  }
  const wide = await koiAdmin(['--elector', address, 'get-cluster', '-o', 'wide']);
  t.deepEqual(wide, { exit: 0, out: WIDE, err: '' });
});

test('get-cluster fits into 80 columns', (t) => {
  for (const line of TREE.split('\n')) t.true(line.length <= 80, line);
});

test('get-cluster shows what the leader waits for, and who stopped a runner', async (t) => {
  const cluster = {
    ...SHOP.cluster,
    master: '',
    target: 'b',
    maintenance: true,
    manual: true,
    waiting: 'a may still be promoted',
    waitingFor: { seconds: 2n },
    runners: [],
  };
  const { address } = await startFake(t, { cluster: { ...SHOP, cluster } });
  const { out } = await koiAdmin(['--elector', address, 'get-cluster']);
  t.deepEqual(out.split('\n').slice(1, 8), [
    'leader: b (term 3)',
    'master: nobody (epoch 2)',
    'maintenance: on, so koi does not run scripts or change the master',
    'manual: an administrator demoted the master; run `koi-admin elect` to resume elections',
    'target: b will become master',
    'waiting: a may still be promoted (2.0 s at most)',
    'automatic failover: BLOCKED: no standby would take over if the master failed',
  ]);
  t.true(out.endsWith('runners\n└─ none has reported yet\n'));
});

test('get-cluster shows delayed event loops, and the time left after a lost lease', async (t) => {
  const standstill = {
    longestAway: { seconds: 3n, nanos: 200_000_000 },
    sinceAway: { seconds: 12n },
  };
  const lease = (seconds: bigint, text: string) => ({
    failureTime: { seconds },
    runner: 'a',
    service: '',
    action: 'lease',
    text,
  });
  const { electors, runners } = SHOP.cluster;
  const text =
    'epoch 2: down 310 ms after the lease ended, 690 ms before anybody else could be promoted';
  const failures = [
    lease(1_700_000_000n, 'an earlier one'),
    lease(1_700_086_400n, text),
    { ...lease(1_700_086_500n, 'it exited with 1'), service: 'web', action: 'start' },
  ];
  const cluster = {
    ...SHOP.cluster,
    electors: electors.map((elector) => ({ ...elector, ...(elector.name === 'a' && standstill) })),
    runners: runners.map((runner) =>
      runner.name === 'a' ? { ...runner, ...standstill, failures } : runner,
    ),
  };
  const { address } = await startFake(t, { cluster: { ...SHOP, cluster } });
  const { out } = await koiAdmin(['--elector', address, 'get-cluster']);
  const lines = out.split('\n');
  t.true(
    lines.some((line) => line.endsWith('priority 2  no charter  stalled for 3.2 s, 12.0 s ago')),
    out,
  );
  t.true(lines.includes('│  stalled for 3.2 s, 12.0 s ago'), out);
  t.true(lines.includes(`│  lost its lease at 2023-11-15 22:13:20 UTC: ${text}`), out);
  t.is(lines.filter((line) => line.includes('lost its lease')).length, 1);
});

test('-o json prints the response as proto3 JSON, in any position', async (t) => {
  const { address } = await startFake(t, { cluster: SHOP });
  for (const args of [
    ['get-cluster', '-o', 'json', '--elector', address],
    ['--output=json', '--elector', address, 'get-cluster'],
  ]) {
    const { exit, out } = await koiAdmin(args);
    t.is(exit, 0);
    const { cluster, elector } = JSON.parse(out);
    t.is(elector, 'a');
    t.like(cluster, { revision: '41', leader: 'b', master: 'a', maintenance: false });
    t.is(cluster.runners[0].state, 'RUNNER_STATE_MASTER');
    t.is(cluster.runners[0].uptime, '10800s');
  }
});

test('get-cluster without a leader shows the known state and exits with 3', async (t) => {
  const cluster = { ...SHOP.cluster, ...NO_LEADER };
  const { address } = await startFake(t, { cluster: { ...SHOP, cluster } });
  const { exit, out, err } = await koiAdmin(['--elector', address, 'get-cluster']);
  t.is(exit, 3);
  t.is(
    out,
    TREE.replace('leader: b (term 3)', 'leader: nobody').replace(
      /BLOCKED: .*\n {2}cause: .*/,
      'UNKNOWN: nobody leads',
    ),
  );
  t.is(
    err,
    `koi-admin: error: nobody leads
koi-admin: hint: a is in contact with a majority of the electors, so an election may be in progress: \
wait a few seconds, and try again
koi-admin: hint: if there is still no leader, fix the problems shown above, \
and check the network and the load on the hosts
`,
  );
});

const CHANGES: readonly (readonly [args: string, command: string, out: string])[] = [
  ['promote b', 'promote b', 'promoting b (revision 12)'],
  [
    'demote',
    'demote',
    'demoting the master until you run `koi-admin elect` or `koi-admin promote` (revision 12)',
  ],
  ['elect', 'elect', 'electing a master (revision 12)'],
  ['maintenance on', 'maintenance true', 'turning maintenance on (revision 12)'],
  ['maintenance off', 'maintenance false', 'turning maintenance off (revision 12)'],
  ['start b', 'start b', 'starting b (revision 12)'],
  ['stop b', 'stop b', 'stopping b (revision 12)'],
  ['start b --ungrouped', 'start b ungrouped', 'starting b (revision 12)'],
  ['stop b --force', 'stop b force', 'stopping b (revision 12)'],
  ['stop b --ungrouped', 'stop b ungrouped', 'stopping b (revision 12)'],
  ['forget b', 'forget b', 'forgetting b (revision 12)'],
  ['forget-service db', 'forget-service db', 'forgetting the service db (revision 12)'],
  ['restart b c --no-wait', 'restart b c', 'restarting b, c (revision 12)'],
  ['restart --cancel', 'cancel-restart', 'cancelling the rolling restart (revision 12)'],
  ['recover b', 'recover b', 'clearing the failures of b (revision 12)'],
  ['recover', 'recover ', 'clearing the failures of all runners (revision 12)'],
  ['confirm-down b --yes', 'confirm-down b', 'confirming that b is down (revision 12)'],
];

for (const [args, command, out] of CHANGES) {
  test(`${args}: sends one command and prints the revision`, async (t) => {
    const { address, commands } = await startFake(t, {});
    const result = await koiAdmin(['--elector', address, ...args.split(' ')]);
    t.deepEqual(result, { exit: 0, out: `${out}\n`, err: '' });
    t.deepEqual(commands, [command]);
    const json = await koiAdmin(['--elector', address, '-o', 'json', ...args.split(' ')]);
    t.like(JSON.parse(json.out), { revision: '12' });
  });
}

const REFUSALS = [
  [
    koiError('RUNNER_NOT_ELECTABLE', 'Runner b cannot become master: it is passive.'),
    1,
    'koi-admin: error: runner b cannot become master: it is passive\n' +
      'koi-admin: hint: run `koi-admin why` to see the state of each runner\n',
  ],
  [
    koiError('RUNNER_UNKNOWN', 'No runner is called b: known are a and c.'),
    1,
    'koi-admin: error: no runner is called b: known are a and c\n' +
      'koi-admin: hint: run `koi-admin get-cluster` to list the runners\n',
  ],
  [
    koiError('MAINTENANCE', 'The cluster is in maintenance.'),
    1,
    'koi-admin: error: the cluster is in maintenance\n' +
      'koi-admin: hint: run `koi-admin maintenance off` first\n',
  ],
  [
    koiError('OUTCOME_UNKNOWN', 'The leader lost its office.'),
    1,
    'koi-admin: error: the leader lost its office\n' +
      'koi-admin: hint: before you repeat the command, check with `koi-admin get-cluster` whether it took effect\n',
  ],
  [
    koiError('NO_LEADER', 'Nobody leads: b hears 1 of 3 electors.'),
    3,
    'koi-admin: error: nobody leads: b hears 1 of 3 electors\n' +
      'koi-admin: hint: run `koi-admin get-cluster` to see the state of each elector\n',
  ],
  [
    koiError('NO_QUORUM', 'B hears 1 of 3 electors.'),
    3,
    'koi-admin: error: b hears 1 of 3 electors\n' +
      'koi-admin: hint: run `koi-admin get-cluster` to see the state of each elector\n' +
      LOST_FOR_GOOD,
  ],
] as const;

for (const [refusal, exit, err] of REFUSALS) {
  test(`refused with ${refusal.reason}: exits with ${exit}, the reason and a hint`, async (t) => {
    const { address } = await startFake(t, { refusal });
    const result = await koiAdmin(['promote', 'b', '--elector', address]);
    t.deepEqual(result, { exit, out: '', err });
  });
}

test('a hint names the group of the command', async (t) => {
  const refusal = koiError('RUNNER_NOT_ELECTABLE', 'Runner b cannot become master: it is passive.');
  const { address } = await startFake(t, { refusal });
  const result = await koiAdmin(['promote', 'b', '--group', 'web', '--elector', address]);
  t.regex(result.err, /hint: run `koi-admin why --group web` to see the state/);
});

test('confirm-down asks for confirmation on a terminal, and needs --yes elsewhere', async (t) => {
  const { address, commands } = await startFake(t, {});
  const args = ['--elector', address, 'confirm-down', 'b'];
  const alone = await koiAdmin(args);
  t.is(alone.exit, 2);
  t.is(
    alone.err,
    `koi-admin: error: there is no terminal to ask for confirmation, so confirm-down needs --yes
koi-admin: hint: first make sure that b is powered off or fenced, or you may end up with two masters
`,
  );
  const wrong = await koiAdmin(args, { typed: 'yes' });
  t.is(wrong.exit, 1);
  t.regex(wrong.err, /koi-admin: error: not confirmed, so nothing was changed\n$/);
  t.deepEqual(commands, []);
  t.is((await koiAdmin(args, { typed: 'b\n' })).exit, 0);
  t.deepEqual(commands, ['confirm-down b']);
});

test('promote --accept-loss shows what each host had, and asks before anything is lost', async (t) => {
  const { address, commands } = await startFake(t, {});
  const args = ['--elector', address, 'promote', 'b', '--accept-loss'];
  const alone = await koiAdmin(args);
  t.is(alone.exit, 2);
  t.regex(alone.err, /--accept-loss needs --yes/);
  const wrong = await koiAdmin(args, { typed: 'yes' });
  t.is(wrong.exit, 1);
  t.regex(wrong.err, /not confirmed/);
  t.deepEqual(commands, []);
  t.is((await koiAdmin(args, { typed: 'b\n' })).exit, 0);
  t.is((await koiAdmin([...args, '--yes'])).exit, 0);
  t.deepEqual(commands, ['promote b with a loss', 'promote b with a loss']);
});

test('promote --accept-loss without a runner asks first, and prints the choice of the leader', async (t) => {
  const { address, commands } = await startFake(t, {});
  const args = ['--elector', address, 'promote', '--accept-loss', '--group', 'shop'];
  t.is((await koiAdmin(args)).exit, 2);
  t.deepEqual(commands, []);
  t.like(await koiAdmin([...args, '--yes']), {
    exit: 0,
    out: 'group shop: promoting the host with the most data (revision 12)\nb has the most data\n',
  });
  await koiAdmin([...args, '--yes', '']);
  t.deepEqual(commands, ['accept-loss shop', 'promote  with a loss'], 'an empty name is a name');
});

test('promote --accept-loss exits with 75 if the leader cannot tell yet, and with 1 if it refuses', async (t) => {
  const fake = await startFake(t, { refusal: koiError('LOSS_UNDECIDED', 'b is starting') });
  const args = ['--elector', fake.address, 'promote', '--accept-loss', '--yes'];
  t.is((await koiAdmin(args)).exit, 75);
  fake.answer({ refusal: koiError('LOSS_REFUSED', 'b is stopped') });
  t.is((await koiAdmin(args)).exit, 1);
});
