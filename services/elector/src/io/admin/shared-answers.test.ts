// Tests that readers share views, replies and forecasts, and still see each change.
import { setTimeout as delay } from 'node:timers/promises';
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import { FakeClock } from '@koi/lib/loop/fake-clock.fixture';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import test, { type ExecutionContext } from 'ava';
import { charterOf, optionsFor } from '../../core/elector-core.fixture.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { emptyView } from './admin-stage.fixture.ts';
import { createClusterWatch } from './cluster-watch.ts';
import { shareForecasts, shareReplies } from './shared-answers.ts';
import { clusterToWire } from './wire-view.ts';

const begin = () => ({ clock: new FakeClock(), changes: createChangeSignal() });

async function openWatches(t: ExecutionContext, length: number) {
  const { clock, changes } = begin();
  let view = emptyView;
  const seen = () => ({ cluster: clusterToWire('shop', view), elector: 'a' });
  const watch = createClusterWatch({ clock, changes, core: { cluster: () => view } }, seen);
  const open = () => {
    const leave = new AbortController();
    t.teardown(() => leave.abort());
    return watch(leave.signal);
  };
  const watches = Array.from({ length }, open);
  const next = () => Promise.all(watches.map(async (one) => (await one.next()).value ?? {}));
  await next();
  function change(part: Partial<ClusterView>): void {
    view = { ...view, ...part };
    changes.raise();
  }
  return { clock, open, next, change };
}

test('all watchers get the same bytes, and a new master although no time passes', async (t) => {
  const { next, change } = await openWatches(t, 200);
  const coming = next();
  await delay(0);
  change({ master: 'b' });
  const responses = await coming;
  const { responseSerialize } = grpcDefinition(AdminService).watchCluster;
  t.is(new Set(responses.map(responseSerialize)).size, 1);
  t.like(responses[0], { cluster: { master: 'b' } });
});

test('details are collected for half a second, but a new watcher sees them at once', async (t) => {
  const { clock, open, next, change } = await openWatches(t, 200);
  const coming = next();
  for (const revision of [2, 3, 4]) {
    await delay(100);
    change({ revision });
  }
  t.like((await open().next()).value, { cluster: { revision: 4n } });
  clock.pass(500);
  t.like((await coming)[0], { cluster: { revision: 4n } });
});

test('a watcher that does not read delays no other, and then gets only the latest view', async (t) => {
  const { open, next, change } = await openWatches(t, 1);
  const slow = open();
  await slow.next();
  change({ epoch: 1 });
  await Promise.all([slow.next(), next()]);
  for (const epoch of [2, 3]) {
    change({ epoch });
    await next();
  }
  t.like((await slow.next()).value, { cluster: { epoch: 3n } });
});

test('metrics are shared until a change or for 0.1 s, and health checks never', async (t) => {
  const { clock, changes } = begin();
  const built: string[] = [];
  const answer = shareReplies({ clock, changes }, ({ path }) => {
    return { status: 200, text: String(built.push(path)) };
  });
  const ask = async (path: string) => (await answer({ path, parameters: [] })).text;
  t.deepEqual([await ask('/metrics'), await ask('/metrics')], ['1', '1']);
  changes.raise();
  t.is(await ask('/metrics'), '2');
  clock.pass(100);
  t.is(await ask('/metrics'), '3');
  t.not(await ask('/primary'), await ask('/primary'));
});

test('forecasts are shared while they run, then until a change or for four times as long', async (t) => {
  const { clock, changes } = begin();
  const shared = shareForecasts({ clock, changes }, async () => []);
  const snapshot = {
    options: optionsFor('a'),
    term: 1,
    charter: charterOf(1),
    electors: [],
    runners: [],
  };
  const ask = () => shared(undefined, snapshot);
  const first = ask();
  changes.raise();
  clock.pass(1_000);
  t.is(ask(), first);
  await first;
  const second = ask();
  t.not(second, first);
  clock.pass(1_000);
  await second;
  clock.pass(3_999);
  t.is(ask(), second);
  t.not(shared('web', snapshot), second);
  clock.pass(1);
  t.not(ask(), second);
});
