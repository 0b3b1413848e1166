// Serves the admin API (koi.admin.v1): reads, watches and commands. The leader answers them. If there is no leader,
// the elector that was asked answers reads from its own view and names itself in the answer. A command is answered
// after a majority of the electors has stored it.

import { setTimeout as delay } from 'node:timers/promises';
import {
  type AdminService,
  ExplainResponseSchema,
  ListEventsResponseSchema,
  ListFailuresResponseSchema,
  WatchEventsResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { KoiError, koiError } from '@koi/lib/rpc/errors';
import { countFromWire, namePresent, optionalName, wallFromWire } from '@koi/lib/rpc/wire-value';
import type { CallContext, Service } from '@koi/lib/server/caller';
import { describeUnknown } from '../../core/choice/choice-text.ts';
import { failoversOf } from '../../core/timeline/failovers.ts';
import { type Forecast, forecasts } from '../../forecast/forecast.ts';
import { type AdminServiceOptions, createLeaderCalls, refuseSecondRelay } from './leader-call.ts';
import { callAuthorOf } from './relay.ts';
import { clusterToWire, viewToWire } from './wire-view.ts';

export function createAdminService(options: AdminServiceOptions): Service<typeof AdminService> {
  const { self, core, clock } = options;
  const { look, order } = createLeaderCalls(options);
  const view = () => core.cluster(clock.now());
  /** The cluster as this elector sees it. */
  const seen = () => {
    const cluster = clusterToWire(self.cluster, view(), options.certificates);
    return { cluster, elector: self.name };
  };
  const running = new Map<string | undefined, Promise<readonly Forecast[]>>();

  /** Forecasts take seconds of work, so calls that arrive meanwhile share them: a flood must not delay heartbeats. */
  function foretell(group: string | undefined): Promise<readonly Forecast[]> | undefined {
    const snapshot = core.present(clock.now(), group);
    // This elector does not lead.
    if (snapshot === undefined) return undefined;
    const found = running.get(group) ?? forecasts(snapshot).finally(() => running.delete(group));
    running.set(group, found);
    return found;
  }

  return {
    getCluster: look('getCluster', seen),

    async *watchCluster(_request, context) {
      callAuthorOf(context, options);
      for await (const _change of options.changes.watch(context.signal)) yield seen();
    },

    getNode: look('getNode', ({ name }) => {
      if (name === '') throw koiError('REQUEST_INVALID', 'the request names no node');
      namePresent(name, 'name');
      const { electors, runners } = seen().cluster;
      const elector = electors.find((one) => one.name === name);
      const runner = runners.find((one) => one.name === name);
      if (elector === undefined && runner === undefined) {
        const names = new Set([...electors, ...runners].map((one) => one.name));
        throw koiError(
          'NODE_UNKNOWN',
          `there is no elector or runner named ${name}; known names: ${[...names].sort().join(', ')}`,
        );
      }
      return { asked: self.name, elector, runner };
    }),

    listEvents: look('listEvents', (request) => {
      const after = countFromWire(request.afterNumber, 'after_number');
      const since = wallFromWire(request.since);
      const events = view().decisions.filter(({ number, at }) => number > after && at >= since);
      const numbers = new Set(events.map(({ number }) => number));
      // All remembered events are searched, so a failover that started before the requested range is returned whole.
      const failovers = failoversOf(view()).filter((one) =>
        one.events.some((number) => numbers.has(number)),
      );
      return viewToWire(ListEventsResponseSchema, { events, failovers });
    }),

    watchEvents: (request, context) =>
      watchEvents(options, countFromWire(request.afterNumber, 'after_number'), context),

    listFailures: look('listFailures', (request) => {
      const runner = optionalName(request.runner, 'runner');
      const { runners, failures } = view();
      const names = runners.map(({ name }) => name);
      if (runner !== undefined && !names.includes(runner)) {
        throw koiError('RUNNER_UNKNOWN', describeUnknown(runner, names));
      }
      const found = failures.filter((one) => runner === undefined || one.runner === runner);
      return viewToWire(ListFailuresResponseSchema, { failures: found });
    }),

    explain: look('explain', async (request) => {
      const epoch = countFromWire(request.epoch, 'epoch');
      const runner = optionalName(request.runner, 'runner');
      const group = optionalName(request.group, 'group');
      const whole = view();
      const { groups = [] } = whole;
      const present = group === undefined ? whole : groups.find(({ name }) => name === group);
      if (present === undefined) {
        const known = groups.map(({ name }) => name).join(', ') || 'there are none';
        throw koiError('GROUP_UNKNOWN', `there is no group named ${group}; known groups: ${known}`);
      }
      const found = core.explain(runner, epoch, clock.now(), group);
      if (found.kind === 'refused') throw koiError(found.reason, found.text);
      const isPresent = epoch === 0 || epoch === present.epoch;
      const foretold = isPresent ? await foretell(group) : undefined;
      const answer = { ...found, forecasts: foretold, elector: self.name };
      return viewToWire(ExplainResponseSchema, answer);
    }),

    promoteRunner: order('promoteRunner', ({ runner, force, acceptLoss }) => {
      return { kind: 'promote', runner: named(runner), force, acceptLoss };
    }),
    demoteMaster: order('demoteMaster', () => ({ kind: 'demote' })),
    electMaster: order('electMaster', () => ({ kind: 'elect' })),
    setMaintenance: order('setMaintenance', ({ on }) => ({ kind: 'maintenance', on })),
    startRunner: order('startRunner', ({ runner }) => ({ kind: 'start', runner: named(runner) })),
    stopRunner: order('stopRunner', ({ runner }) => ({ kind: 'stop', runner: named(runner) })),
    recoverRunner: order('recoverRunner', ({ runner }) => {
      return { kind: 'recover', runner: optionalName(runner, 'runner') };
    }),
    confirmRunnerDown: order('confirmRunnerDown', ({ runner }) => {
      return { kind: 'confirm-down', runner: named(runner) };
    }),
    reconfigure: order('reconfigure', ({ runner }) => {
      return { kind: 'reconfigure', runner: optionalName(runner, 'runner') };
    }),
  };
}

function named(runner: string): string {
  if (runner !== '') return namePresent(runner, 'runner');
  throw koiError('REQUEST_INVALID', 'the request names no runner');
}

/** After the leader's stream broke, this elector asks again after this time. */
const RETRY_AFTER: Duration = 300;

/** Serves one watch across any number of leaders. It sends the events in the order of their numbers, each once. */
async function* watchEvents(options: AdminServiceOptions, after: number, context: CallContext) {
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
