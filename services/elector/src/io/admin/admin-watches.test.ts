// Tests that a watch of events survives changes of the leader: it receives every committed event once, in
// order, and no event that was never committed.

import { until } from '@koi/lib/base/until.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import test, { type ExecutionContext } from 'ava';
import { Metadata } from 'nice-grpc';
import { eventOf, type StagedElector, serveAdmin } from './admin-stage.fixture.ts';
import { RELAYED_KEY } from './call-author.ts';

/** Opens a watch and collects the numbers of its events, and the leader's name at each change. */
function watch(t: ExecutionContext, { client }: StagedElector, afterNumber = 0n) {
  const leave = new AbortController();
  const told: (number | string)[] = [];
  let leader: string | undefined;
  let error: unknown;
  const ended = (async () => {
    try {
      for await (const response of client.watchEvents({ afterNumber }, { signal: leave.signal })) {
        if (response.leader !== leader) told.push(response.leader);
        leader = response.leader;
        told.push(...response.events.map(({ number }) => Number(number)));
      }
    } catch (caught) {
      error = caught;
    }
  })();
  t.teardown(() => leave.abort());
  return {
    told,
    ended,
    leave: () => leave.abort(),
    get error() {
      return error;
    },
    async shows(...expected: readonly (number | string)[]) {
      const same = () => JSON.stringify(told) === JSON.stringify(expected);
      await until(same).catch(() => {});
      t.deepEqual(told, expected);
    },
  };
}

function events(...numbers: readonly number[]) {
  return numbers.map((number) => eventOf(number));
}

function lead(elector: StagedElector, leader: string | undefined, own?: readonly number[]): void {
  elector.state.leader = leader;
  elector.state.events = own === undefined ? undefined : events(...own);
  elector.changes.raise();
}

async function pair(t: ExecutionContext) {
  const addresses = new Map<string, string>();
  const a = await serveAdmin(t, 'a', addresses);
  const b = await serveAdmin(t, 'b', addresses);
  return { a, b, addresses };
}

test('the leader sends the events after a number, then each newly committed one', async (t) => {
  const { a } = await pair(t);
  lead(a, 'a', [1, 2, 3]);
  const seen = watch(t, a, 1n);
  await seen.shows('a', 2, 3);
  lead(a, 'a', [1, 2, 3, 4]);
  await seen.shows('a', 2, 3, 4);
  seen.leave();
  await seen.ended;
});

test('a leader that has committed nothing yet sends no events', async (t) => {
  const { a } = await pair(t);
  lead(a, 'a');
  a.state.view = { ...a.state.view, decisions: events(1, 2) };
  const seen = watch(t, a);
  await seen.shows('a');
  lead(a, 'a', [1, 2, 3]);
  await seen.shows('a', 1, 2, 3);
});

test('an elector that does not lead relays the leader’s events, and continues with the next leader', async (t) => {
  const { a, b } = await pair(t);
  lead(a, 'a', [1, 2]);
  lead(b, 'a');
  const seen = watch(t, b);
  await seen.shows('a', 1, 2);
  lead(a, 'a', [1, 2, 3]);
  await seen.shows('a', 1, 2, 3);
  // a dies. b first has no leader, then leads itself with all committed events and one more.
  await a.die();
  lead(b, undefined);
  await seen.shows('a', 1, 2, 3, '');
  lead(b, 'b', [1, 2, 3, 4]);
  await seen.shows('a', 1, 2, 3, '', 'b', 4);
});

test('a leader that loses its leadership relays the events of the next one', async (t) => {
  const { a, b } = await pair(t);
  lead(a, 'a', [1]);
  const seen = watch(t, a);
  await seen.shows('a', 1);
  lead(a, undefined);
  await seen.shows('a', 1, '');
  lead(b, 'b', [1, 2]);
  lead(a, 'b');
  await seen.shows('a', 1, '', 'b', 2);
  lead(b, 'b', [1, 2, 3]);
  await seen.shows('a', 1, '', 'b', 2, 3);
});

test('after a broken stream the leader is asked again, from the last event on', async (t) => {
  const { a, b } = await pair(t);
  // b considers a the leader before a does, so a refuses the relayed watch until it leads.
  lead(a, undefined);
  lead(b, 'a');
  const seen = watch(t, b);
  await seen.shows('a');
  lead(a, 'a', [1, 2]);
  await seen.shows('a', 1, 2);
  lead(a, undefined);
  lead(a, 'a', [1, 2, 3]);
  await seen.shows('a', 1, 2, 3);
});

test('the watchers of a follower share one stream of the leader, and each starts at its own number', async (t) => {
  const { a, b, addresses } = await pair(t);
  const { watch: watchChanges } = a.changes;
  let sources = 0;
  a.changes.watch = (signal) => {
    sources += 1;
    return watchChanges(signal);
  };
  lead(a, 'a', [1, 2]);
  lead(b, 'a');
  const first = watch(t, b, 1n);
  await first.shows('a', 2);
  // From now on a second stream could not be opened.
  addresses.delete('a');
  const second = watch(t, b);
  await second.shows('a', 1, 2);
  await watch(t, a).shows('a', 1, 2);
  first.leave();
  await first.ended;
  lead(a, 'a', [1, 2, 3]);
  await second.shows('a', 1, 2, 3);
  t.is(sources, 1);
});

test('a relayed watch is never relayed again', async (t) => {
  const { b } = await pair(t);
  lead(b, 'a');
  const metadata = Metadata([[RELAYED_KEY, 'c']]);
  const stream = b.client.watchEvents({}, { metadata })[Symbol.asyncIterator]();
  t.is(koiReason(await t.throwsAsync(stream.next()))?.reason, 'NO_LEADER');
});

test('a watch that has missed events is ended with an error instead of a silent gap', async (t) => {
  const { a } = await pair(t);
  lead(a, 'a', [1, 2]);
  const seen = watch(t, a);
  await seen.shows('a', 1, 2);
  lead(a, 'a', [5, 6]);
  await seen.ended;
  t.like(koiReason(seen.error), { reason: 'OVERLOADED' });
  t.regex(String(seen.error), /missed 2 events: start it again after number 2/);
});
