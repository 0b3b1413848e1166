// Tests what koi-admin says about a service that is restarted in place, after a failure or on request.

import { VerdictImpact, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, Prevents, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { outageWarning } from '@koi/lib/protocol/outage-warning';
import anyTest, { type ExecutionContext } from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin, startKoiAdmin } from './koi-admin.ts';
import { judged } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

const SHOP = { name: 'shop', state: ServiceState.PROMOTED, contained: true };
const CHECK = {
  name: 'keeps-running',
  result: CheckResult.FAILED,
  prevents: Prevents.SERVING,
  text: 'it crashes',
};
const DOWN = { ...SHOP, state: ServiceState.STOPPED, restarts: 4n, checks: [CHECK] };
const OUTAGE = 'shop on a fails the check keeps-running: it crashes';
const VERDICT = {
  state: VerdictState.DOWN,
  reason: OUTAGE,
  outages: [OUTAGE],
  findings: [{ details: [OUTAGE] }],
};

function groupWith(shop: object, state: RunnerState = RunnerState.MASTER) {
  return { master: 'a', epoch: 2n, runners: [{ name: 'a', state, services: [shop] }] };
}

function seen(part: object) {
  return { cluster: { revision: 12n, leader: 'a', ...part }, elector: 'a' };
}

async function ask(t: ExecutionContext, part: object, ...words: readonly string[]) {
  const fake = await startFake(t, { cluster: seen(part) });
  fake.views.write(seen(part));
  return await koiAdmin([...words, '--elector', fake.address]);
}

test('F4: --check names the outage, and then what blocks a failover', async (t) => {
  const trouble = { blocked: ['b is away'], warnings: [outageWarning(OUTAGE)], ...judged(VERDICT) };
  t.like(await ask(t, { ...groupWith(DOWN), ...trouble }, 'get-cluster', '--check'), {
    exit: 1,
    out: `DOWN: ${OUTAGE}; a failover is blocked: b is away\n`,
  });
});

test('F4: get-cluster names the service, and shows its restarts', async (t) => {
  const { out } = await ask(t, { ...groupWith(DOWN), ...judged(VERDICT) }, 'get-cluster');
  t.regex(out, /^DOWN: shop on a fails .*: it crashes$/m);
  t.regex(out, /shop +stopped .* 4 restarts$/m);
});

test('F4, F6: why names the service, and a database that cannot be suspended', async (t) => {
  const services = [DOWN, { name: 'db', noSuspension: 'it may need mount' }];
  const explanation = {
    master: 'a',
    verdict: VERDICT,
    candidates: [{ runner: 'a', master: true, services }],
  };
  const { address } = await startFake(t, { explanation });
  const { out } = await koiAdmin(['why', '--elector', address]);
  t.regex(out, /^DOWN: shop on a fails .*: it crashes$/m);
  t.regex(out, /db: a network outage would disconnect its clients, because it may need mount/);
});

for (const [command, code] of [
  ['promote a', 1],
  ['elect', 1],
  ['start a', 1],
  ['recover a', 0],
  ['stop b', 0],
] as const) {
  test(`F4: ${command} --wait ends with ${code}, and names the service`, async (t) => {
    const { exit, out, err } = await ask(t, groupWith(DOWN), ...command.split(' '), '--wait');
    t.is(exit, code);
    if (code === 1) t.regex(err, /error: shop has failed on a .*restart-service/s);
    t.regex(out, /, but shop has failed on a \(it crashes\)$/m);
  });
}

test('F4: koi-setup learns that the change itself is complete', async (t) => {
  const fake = await startFake(t, { cluster: seen(groupWith(DOWN)) });
  fake.views.write(seen(groupWith(DOWN)));
  const env = { KOI_ERROR_FORMAT: 'json' };
  const { err } = await koiAdmin(['promote', 'a', '--wait', '--elector', fake.address], { env });
  t.like(JSON.parse(err), { effect: 'complete' });
});

test("F7: restart-service follows its own order, in the service's group", async (t) => {
  const inGroup = (shop: object) => seen({ groups: [{ name: 'web', ...groupWith(shop) }] });
  const fake = await startFake(t, { cluster: inGroup(DOWN), group: 'web' });
  fake.views.write(inGroup({ ...DOWN, restartOrder: 6n }));
  const run = startKoiAdmin(['restart-service', 'shop', '--host', 'a', '--elector', fake.address]);
  await run.until('waiting for the runners');
  fake.views.write(
    inGroup({ ...DOWN, state: ServiceState.STARTING, restartOrder: 7n, restarting: true }),
  );
  await run.until('a is starting shop');
  fake.views.write(inGroup({ ...SHOP, restartOrder: 7n }));
  t.like(await run.result, {
    exit: 0,
    out: 'restarting shop on a (revision 12)\nshop on a is running again\n',
  });
  t.deepEqual(fake.commands, ['restart-service shop a']);
});

for (const [what, part, expected] of [
  [
    'the service fails',
    groupWith({ ...DOWN, restartOrder: 7n }),
    /shop on a has failed: it crashes/,
  ],
  [
    'its host fails',
    groupWith({ name: 'shop', failure: 'exit 1' }, RunnerState.FAILED),
    /shop on a has failed: exit 1/,
  ],
  ['the runner never confirms it', groupWith(SHOP), /a has not confirmed .*run the command again/s],
] as const) {
  test(`F7: restart-service fails if ${what}`, async (t) => {
    const { exit, err } = await ask(t, part, 'restart-service', 'shop');
    t.is(exit, 1);
    t.regex(err, expected);
  });
}

test('F7: restart-service fails if the service is back after a failure that it has not seen', async (t) => {
  const fake = await startFake(t, { cluster: seen(groupWith(SHOP)) });
  fake.views.write(seen(groupWith({ ...SHOP, restartOrder: 7n, restarts: 1 })));
  const { exit, err } = await koiAdmin(['restart-service', 'shop', '--elector', fake.address]);
  t.is(exit, 1);
  t.regex(err, /shop on a is running, but a script failed during its restart/);
});

test('F7: an empty host does not mean the master', async (t) => {
  t.like(await ask(t, groupWith(SHOP), 'restart-service', 'shop', '--host', ''), { exit: 2 });
});

test('BLOCKED says what it means, then the cause and its remedy, and each further reason', async (t) => {
  const verdict = {
    state: VerdictState.BLOCKED,
    impact: VerdictImpact.NOT_SERVING,
    meaning: 'OUTAGE, nobody is serving',
    reasons: ['nobody is master: db waits for a', 'b is slow'],
    remedy: 'start a',
    findings: [{ code: 'no-master' }],
  };
  const cluster = { master: '', waiting: 'db waits for a', verdict, ungroupedVerdict: verdict };
  const parts = [
    'BLOCKED: OUTAGE, nobody is serving',
    'cause: nobody is master: db waits for a',
    'remedy: start a',
    'also: b is slow',
  ];
  t.like(await ask(t, cluster, 'get-cluster', '--check'), {
    exit: 1,
    out: `${parts.join('; ')}\n`,
  });
  const { out } = await ask(t, cluster, 'get-cluster');
  t.true(out.includes(`${parts.join('\n  ')}\n`), out);
  t.notRegex(out, /^waiting/m);
});
