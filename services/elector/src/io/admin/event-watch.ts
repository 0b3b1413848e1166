// Serves WatchEvents: from this elector's own timeline if it leads, otherwise from the leader's. The watchers share
// the encoded events, and the stream from the leader.

import { setTimeout as delay } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import {
  type WatchEventsResponse,
  WatchEventsResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { koiError, koiReason } from '@koi/lib/rpc/errors';
import { encodedOnce } from '@koi/lib/rpc/rpc-definition';
import type { CallContext } from '@koi/lib/server/caller';
import { type Audience, SharedStreams } from '@koi/lib/server/shared-streams';
import { callAuthorOf } from './call-author.ts';
import { type AdminServiceOptions, refuseSecondRelay } from './leader-call.ts';
import { viewToWire } from './wire-view.ts';

/** After the leader's stream broke, this elector asks again after this time. */
const RETRY_AFTER: Duration = 300;

/** How long events are collected after a message: for each watcher, and at most. */
const COLLECTED_PER_WATCHER: Duration = 4;
const COLLECTED_MAX: Duration = 120;

/** With more relayed events than this, the stream is opened again. That drops those that the leader has dropped. */
const RELAYED_MAX = 1_000;

/** Returns the response with the known events after a number. */
type EventsAfter = (number: number) => WatchEventsResponse;

/**
 * Returns the handler of WatchEvents, which streams the timeline's events after a number, across any changes of the
 * leader. A watcher gets each event once, in order.
 */
export function createEventWatch(options: AdminServiceOptions) {
  const { self, core } = options;
  const streams = new SharedStreams<EventsAfter>();

  /** Returns the shared stream of one leader's events. It ends when another elector leads. */
  function eventsOf(leader: string, orderedBy: string | undefined, signal: AbortSignal) {
    const isOwn = leader === self.name || leader === '';
    // The leader is asked in the name of the first watcher. This elector has checked the rights of each.
    return streams.watch(leader, signal, (audience) =>
      isOwn
        ? ownEvents(options, leader, audience)
        : relayedEvents(options, { leader, orderedBy }, audience),
    );
  }

  return async function* watchEvents(after: number, context: CallContext) {
    const orderedBy = callAuthorOf(context, options);
    /** The number of the last event that was sent. */
    let last = after;
    while (!context.signal.aborted) {
      const leader = core.leader ?? '';
      if (leader !== self.name) refuseSecondRelay(context, self, leader);
      yield create(WatchEventsResponseSchema, { leader });
      last = yield* withoutGap(last, eventsOf(leader, orderedBy, context.signal));
    }
  };
}

/** Yields the events after a number, and returns the number of the last one. */
async function* withoutGap(after: number, updates: AsyncIterable<EventsAfter>) {
  let last = after;
  /** Whether all events of this leader were sent. From then on a missing number is an error. */
  let caughtUp = false;
  for await (const eventsAfter of updates) {
    const response = eventsAfter(last);
    const newest = Number(response.events.at(-1)?.number ?? last);
    // The timeline drops its oldest events, so a slow watch can miss some.
    const missing = newest - last - response.events.length;
    if (caughtUp && missing > 0) {
      const text = `the watch was too slow, and missed ${missing} events`;
      throw koiError('OVERLOADED', `${text}: start it again after number ${last}`);
    }
    caughtUp = true;
    last = newest;
    if (response.events.length > 0) yield response;
  }
  return last;
}

/** This elector's committed events. It has none while nobody leads. */
async function* ownEvents(
  { core, changes }: AdminServiceOptions,
  leader: string,
  audience: Audience,
) {
  let newest: number | undefined = -1;
  for await (const _change of changes.watch(audience.signal)) {
    if ((core.leader ?? '') !== leader) return;
    if (core.events === undefined || core.events.at(-1)?.number === newest) continue;
    newest = core.events.at(-1)?.number;
    yield shareEvents(core.events, (events) =>
      viewToWire(WatchEventsResponseSchema, { events, leader }),
    );
    await collect(audience);
  }
}

type Relayed = { readonly leader: string; readonly orderedBy: string | undefined };

/** The events of another leader. Its stream is read on while the watchers are served, so its messages are merged. */
async function* relayedEvents(options: AdminServiceOptions, relayed: Relayed, audience: Audience) {
  const read = ({ signal }: Audience) => readLeader(options, relayed, signal);
  for await (const latest of new SharedStreams<EventsAfter>().watch('', audience.signal, read)) {
    yield latest;
    await collect(audience);
  }
}

/** Reads the events of another leader for as long as it leads. If its stream breaks, it is asked again. */
async function* readLeader(options: AdminServiceOptions, relayed: Relayed, left: AbortSignal) {
  const over = new AbortController();
  const signal = AbortSignal.any([left, over.signal]);
  const ended = abortAfter(options, relayed.leader, over);
  try {
    while (!signal.aborted) {
      try {
        yield* accumulate(options.relay.watchEvents({ ...relayed, signal }, 0));
      } catch (error) {
        if (koiReason(error)?.reason === 'OVERLOADED') throw error;
      }
      await delay(RETRY_AFTER, undefined, { signal }).catch(() => {});
    }
  } finally {
    over.abort();
    await ended;
  }
}

/** Yields all events received so far after each update. Ends when they exceed `RELAYED_MAX`. */
async function* accumulate(updates: AsyncIterable<WatchEventsResponse>) {
  let all: WatchEventsResponse['events'] = [];
  for await (const update of updates) {
    if (update.events.length === 0) continue;
    all = [...all, ...update.events];
    yield shareEvents(all, (events) => ({ ...update, events }));
    if (all.length > RELAYED_MAX) return;
  }
}

/** Aborts when another elector leads. */
async function abortAfter(
  { core, changes }: AdminServiceOptions,
  leader: string,
  over: AbortController,
): Promise<void> {
  for await (const _change of changes.watch(over.signal)) {
    if (core.leader !== leader) over.abort();
  }
}

/**
 * Returns a function that encodes the events after a number. It caches the last response, since all watchers that keep
 * up ask for the same one.
 */
function shareEvents<Event extends { readonly number: number | bigint }>(
  all: readonly Event[],
  toWire: (events: Event[]) => WatchEventsResponse,
): EventsAfter {
  let kept: { after: number; response: WatchEventsResponse } | undefined;
  return (after) => {
    if (kept?.after !== after) {
      const response = toWire(all.filter(({ number }) => number > after));
      kept = { after, response: encodedOnce(WatchEventsResponseSchema, response) };
    }
    return kept.response;
  };
}

/** Pauses so that further events are sent together. More watchers mean a longer pause. */
async function collect({ pause }: Audience): Promise<void> {
  const time = pause(COLLECTED_PER_WATCHER, COLLECTED_MAX);
  if (time > 0) await delay(time);
}
