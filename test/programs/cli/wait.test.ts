// Tests --wait: koi-admin shows the progress of a change until its end, --timeout or Ctrl-C.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { until } from '@koi/lib/base/until.fixture';
import { koiError } from '@koi/lib/rpc/errors';
import anyTest from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin, startKoiAdmin, writeElectors } from './koi-admin.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

type ClusterInit = MessageInitShape<typeof ClusterSchema>;

function runner(name: string, state: RunnerState, service: ServiceState, more: object = {}) {
  return { name, state, services: [{ name: 'web', state: service, promotable: true }], ...more };
}

const { STANDBY, MASTER, STOPPED, FAILED, LIVE } = RunnerState;
const { STARTED, PROMOTED, PROMOTING, DEMOTING } = ServiceState;

/** The cluster with a as master. */
const BEFORE = {
  name: 'shop',
  revision: 11n,
  term: 3n,
  leader: 'a',
  master: 'a',
  epoch: 2n,
  runners: [runner('a', MASTER, PROMOTED), runner('b', STANDBY, STARTED)],
} satisfies ClusterInit;

const DEMOTES = {
  ...BEFORE,
  revision: 12n,
  target: 'b',
  runners: [runner('a', MASTER, DEMOTING), runner('b', STANDBY, STARTED)],
} satisfies ClusterInit;

const PROMOTES = {
  ...DEMOTES,
  revision: 13n,
  master: 'b',
  epoch: 3n,
  runners: [runner('a', STANDBY, STARTED), runner('b', MASTER, PROMOTING)],
} satisfies ClusterInit;

const DONE = {
  ...PROMOTES,
  target: '',
  runners: [runner('a', STANDBY, STARTED), runner('b', MASTER, PROMOTED)],
} satisfies ClusterInit;

const FAILOVERS = [{ epoch: 3n, from: 'a', to: 'b', gap: { nanos: 310_000_000 } }];

function seen(cluster: ClusterInit) {
  return { cluster, elector: 'a' };
}

test('promote --wait shows each step, and how long there was no master', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE) });
  fake.views.write(seen(BEFORE));
  const run = startKoiAdmin(['promote', 'b', '--wait', '--elector', fake.address]);
  await fake.views.players(1);
  fake.views.write(seen(DEMOTES));
  await run.until('a is demoting web');
  fake.views.write(seen(PROMOTES));
  await run.until('b is promoting web');
  fake.views.write(seen(DONE));
  await fake.happenings.players(1);
  // The record comes only with the next commit.
  fake.happenings.write({ leader: 'a' });
  await run.until('waiting for the cluster to record');
  fake.answer({ failovers: FAILOVERS });
  fake.happenings.write({ leader: 'a', events: [{ number: 9n }] });
  t.deepEqual(await run.result, {
    exit: 0,
    out: 'promoting b (revision 12)\nb is master (epoch 3)\nthere was no master for at least 310 ms\n',
    err: 'a is demoting web\nb is promoting web\nwaiting for the cluster to record how long there was no master\n',
  });
});

test('an accepted change does not fail if its elector is away for a moment', async (t) => {
  const watchRefusal = koiError('STREAM_ENDED', 'the daemon is stopping');
  const fake = await startFake(t, { cluster: seen(BEFORE), failovers: FAILOVERS, watchRefusal });
  const run = startKoiAdmin(['promote', 'b', '--wait', '--elector', fake.address]);
  await run.until('the daemon is stopping');
  fake.answer({ watchRefusal: undefined });
  fake.views.write(seen(DEMOTES));
  await run.until('a is demoting web');
  fake.answer({ watchRefusal });
  fake.views.write(seen(DONE));
  await until(() => fake.looks.length > 0, { what: 'it asks for the record' });
  fake.answer({ watchRefusal: undefined });
  fake.happenings.write({ leader: 'a' });
  t.like(await run.result, {
    exit: 0,
    out: 'promoting b (revision 12)\nb is master (epoch 3)\nthere was no master for at least 310 ms\n',
  });
});

test('--wait ends at once if the electors refuse the certificate', async (t) => {
  const watchRefusal = koiError('PEER_UNAUTHENTICATED', 'the certificate has expired');
  const { address } = await startFake(t, { cluster: seen(BEFORE), watchRefusal });
  const { exit, err } = await koiAdmin(['elect', '--wait', '--timeout=5s', '--elector', address]);
  t.is(exit, 1);
  t.regex(err, /error: the certificate has expired.*continues in the background/s);
});

test("--wait outlasts a restart of this host's elector, while the others refuse root", async (t) => {
  const watchRefusal = koiError('PERMISSION_DENIED', 'not for a host');
  const fake = await startFake(t, { cluster: seen(DONE), watchRefusal });
  const run = startKoiAdmin(['elect', '--wait', '--config', writeElectors(t, fake.address)]);
  await run.until('trying again');
  fake.answer({ watchRefusal: undefined });
  fake.views.write(seen(DONE));
  t.like(await run.result, { exit: 0 });
});

test('on a terminal --wait is the default, and the line is updated in place', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE), failovers: FAILOVERS });
  fake.views.write(seen(DEMOTES));
  const run = startKoiAdmin(['promote', 'b', '--elector', fake.address], { watched: true });
  await run.until('a is demoting web');
  fake.happenings.write({ leader: 'a' });
  fake.views.write(seen(DONE));
  const { exit, err } = await run.result;
  t.is(exit, 0);
  t.is(err, '\r\u001b[Ka is demoting web\r\u001b[K');
});

test('--no-wait and JSON return after the commit', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE) });
  const watched = { watched: true };
  const short = await koiAdmin(['promote', 'b', '--no-wait', '--elector', fake.address], watched);
  t.deepEqual(short, { exit: 0, out: 'promoting b (revision 12)\n', err: '' });
  const json = await koiAdmin(['promote', 'b', '-o', 'json', '--elector', fake.address], watched);
  t.deepEqual(JSON.parse(json.out), { revision: '12', held: false });
});

test('a command that changes nothing reports this, and succeeds', async (t) => {
  const fake = await startFake(t, { cluster: seen(DONE), held: true });
  fake.views.write(seen(DONE));
  t.deepEqual(await koiAdmin(['promote', 'b', '--wait', '--elector', fake.address]), {
    exit: 0,
    out: 'promoting b: no change needed (revision 12)\n' + 'b is master (epoch 3)\n',
    err: '',
  });
});

test('Ctrl-C ends it at once with 130, and it reports that the change continues', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE) });
  fake.views.write(seen(DEMOTES));
  const run = startKoiAdmin(['promote', 'b', '--wait', '--elector', fake.address]);
  await run.until('a is demoting web');
  run.interrupt();
  t.deepEqual(await run.result, {
    exit: 130,
    out: 'promoting b (revision 12)\n',
    err:
      'a is demoting web\n\nkoi-admin: error: interrupted: promoting b (revision 12) ' +
      'continues in the background: run `koi-admin watch` to follow it\n',
  });
});

test('after Ctrl-C before the answer it reports that the command may have taken effect', async (t) => {
  const fake = await startFake(t, { delay: 60_000 });
  const run = startKoiAdmin(['elect', '--elector', fake.address]);
  await fake.received(1);
  run.interrupt();
  const { exit, out, err } = await run.result;
  t.is(exit, 130);
  t.is(out, '');
  t.is(
    err,
    '\nkoi-admin: error: interrupted: electing a master may still take effect: ' +
      'check with `koi-admin get-cluster`\n',
  );
});

test('after --timeout it exits with 1, and reports that the change continues', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE) });
  fake.views.write(seen(DEMOTES));
  const { exit, err } = await koiAdmin([
    'promote',
    'b',
    '--wait',
    '--timeout',
    '3s',
    '--elector',
    fake.address,
  ]);
  t.is(exit, 1);
  t.is(
    err,
    `a is demoting web
koi-admin: error: promoting b did not complete within 3 s
koi-admin: hint: it continues in the background: run \`koi-admin watch\` to follow it, or use --timeout to wait longer
`,
  );
});

test('a change that fails is reported with the reason', async (t) => {
  const fake = await startFake(t, { cluster: seen(BEFORE) });
  fake.views.write(
    seen({
      ...DEMOTES,
      target: '',
      runners: [runner('b', FAILED, ServiceState.FAILED, { rejected: 'status 93' })],
    }),
  );
  const { exit, err } = await koiAdmin(['promote', 'b', '--wait', '--elector', fake.address]);
  t.is(exit, 1);
  t.is(err, 'koi-admin: error: b did not become master: status 93\n');
});

test('when its elector dies, it continues with another one', async (t) => {
  const [first, second] = [await startFake(t, { cluster: seen(BEFORE) }), await startFake(t, {})];
  const config = writeElectors(t, first.address, second.address);
  first.views.write(
    seen({ ...DEMOTES, runners: [runner('a', MASTER, DEMOTING, { stopped: true })] }),
  );
  second.views.write(seen(BEFORE));
  const run = startKoiAdmin(['stop', 'a', '--wait', '--config', config]);
  await run.until('a is demoting web');
  await first.die();
  await second.views.players(1);
  second.views.write(
    seen({
      ...DONE,
      runners: [
        runner('a', STOPPED, ServiceState.STOPPED, { stopped: true }),
        runner('b', MASTER, PROMOTED),
      ],
    }),
  );
  second.answer({ failovers: FAILOVERS });
  await second.happenings.players(1);
  second.happenings.write({ leader: 'b' });
  const { exit, out, err } = await run.result;
  t.is(exit, 0);
  t.is(
    out,
    'stopping a (revision 12)\n' +
      'a is stopped, b is master\nthere was no master for at least 310 ms\n',
  );
  t.is(
    err,
    'a is demoting web\na: the connection broke; trying another elector\na is responding now\n',
  );
});

const ENDS: readonly (readonly [args: string, view: ClusterInit, out: string])[] = [
  [
    'demote',
    {
      ...BEFORE,
      revision: 12n,
      master: '',
      manual: true,
      runners: [runner('a', STANDBY, STARTED)],
    },
    'nobody is master',
  ],
  ['elect', { ...DONE, epoch: 2n }, 'b is master (epoch 2)'],
  [
    'maintenance on',
    {
      ...BEFORE,
      revision: 12n,
      maintenance: true,
      runners: [runner('a', MASTER, PROMOTED, { maintenance: true })],
    },
    'maintenance is on: 1 of 1 runners have confirmed it',
  ],
  ['start b', { ...BEFORE, revision: 12n }, 'b is running'],
  [
    'stop b',
    {
      ...BEFORE,
      revision: 12n,
      runners: [
        runner('a', MASTER, PROMOTED),
        runner('b', STOPPED, ServiceState.STOPPED, { stopped: true }),
      ],
    },
    'b is stopped, a is master',
  ],
  [
    'recover',
    { ...BEFORE, revision: 12n, runners: [runner('b', LIVE, STARTED)] },
    'services are running on b',
  ],
];

for (const [args, view, end] of ENDS) {
  test(`${args} --wait ends with: ${end}`, async (t) => {
    const fake = await startFake(t, { cluster: seen(BEFORE) });
    fake.views.write(seen(view));
    const { exit, out, err } = await koiAdmin([
      ...args.split(' '),
      '--wait',
      '--elector',
      fake.address,
    ]);
    t.deepEqual([exit, out.split('\n')[1], err], [0, end, '']);
  });
}
