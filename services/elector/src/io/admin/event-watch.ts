// Serves WatchEvents: from this elector's own timeline if it leads, otherwise from the leader's.
import { setTimeout as delay } from 'node:timers/promises';
import { WatchEventsResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { KoiError, koiError } from '@koi/lib/rpc/errors';
import type { CallContext } from '@koi/lib/server/caller';
import { callAuthorOf } from './call-author.ts';
import { type AdminServiceOptions, refuseSecondRelay } from './leader-call.ts';
import { viewToWire } from './wire-view.ts';

/** After the leader's stream broke, this elector asks again after this time. */
const RETRY_AFTER: Duration = 300;

/** Serves one watch across any number of leaders. It sends the events in the order of their numbers, each once. */
export async function* watchEvents(
  options: AdminServiceOptions,
  after: number,
  context: CallContext,
) {
  const { self, core, changes, relay } = options;
  const orderedBy = callAuthorOf(context, options);
  /** The number of the last event that was sent. */
  let last = after;
  /** The leader that was sent last. Undefined if none was sent yet. */
  let told: string | undefined;
  /** Whether this elector, as leader, has sent all its events. From then on a missing number is an error. */
  let caughtUp = false;

  for await (const _change of changes.watch(context.signal)) {
    const leader = core.leader ?? '';
    if (leader !== self.name) refuseSecondRelay(context, self, leader);
    if (leader !== told) yield viewToWire(WatchEventsResponseSchema, { leader });
    told = leader;
    caughtUp &&= leader === self.name;
    if (leader === self.name) yield* ownEvents();
    else if (leader !== '') yield* relayedEvents(leader);
  }

  function* ownEvents() {
    if (core.events === undefined) return;
    const events = core.events.filter(({ number }) => number > last);
    const newest = events.at(-1)?.number ?? last;
    // The timeline drops its oldest events, so a slow watch can miss some.
    const missing = newest - last - events.length;
    if (caughtUp && missing > 0) {
      const text = `the watch was too slow, and ${missing} events are lost to it`;
      throw koiError('OVERLOADED', `${text}: start it again after number ${last}`);
    }
    caughtUp = true;
    last = newest;
    if (events.length > 0) yield viewToWire(WatchEventsResponseSchema, { events, leader: told });
  }

  /** Relays the events of another leader for as long as it leads. If its stream breaks, it is asked again. */
  async function* relayedEvents(leader: string) {
    const over = new AbortController();
    const signal = AbortSignal.any([context.signal, over.signal]);
    const ended = abortAfter(leader, over);
    try {
      while (!signal.aborted) {
        try {
          for await (const update of relay.watchEvents({ leader, orderedBy, signal }, last)) {
            last = Number(update.events.at(-1)?.number ?? last);
            if (update.events.length > 0) yield update;
          }
        } catch (error) {
          if (error instanceof KoiError && error.reason === 'OVERLOADED') throw error;
        }
        await delay(RETRY_AFTER, undefined, { signal }).catch(() => {});
      }
    } finally {
      over.abort();
      await ended;
    }
  }

  /** Aborts when another elector leads. */
  async function abortAfter(leader: string, over: AbortController): Promise<void> {
    for await (const _change of changes.watch(over.signal)) {
      if (core.leader !== leader) over.abort();
    }
  }
}
