// Serves the admin API (koi.admin.v1): reads, watches and commands. The leader answers them. If there is no leader,
// the elector that was asked answers reads from its own view and names itself in the answer. A command is answered
// after a majority of the electors has stored it.

import {
  type AdminService,
  ExplainResponseSchema,
  GetClusterResponseSchema,
  ListEventsResponseSchema,
  ListFailuresResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import { objectionToServiceName } from '@koi/lib/base/name-pattern';
import type { Exclusion } from '@koi/lib/protocol/exclusion';
import { koiError } from '@koi/lib/rpc/errors';
import { encodedOnce } from '@koi/lib/rpc/rpc-definition';
import {
  boundedList,
  countFromWire,
  nameFromWire,
  optionalName,
  wallFromWire,
} from '@koi/lib/rpc/wire-value';
import type { Service } from '@koi/lib/server/caller';
import { describeUnknownRunner } from '../../core/choice/choice-text.ts';
import { incidentsOf } from '../../core/views/incident-views.ts';
import { fingerprintCodec, NAMES_MAX } from '../wire/wire-charter.ts';
import { callAuthorOf } from './call-author.ts';
import { createClusterWatch } from './cluster-watch.ts';
import { createEventWatch } from './event-watch.ts';
import { type AdminServiceOptions, createLeaderCalls } from './leader-call.ts';
import { testNotifications } from './notification-test.ts';
import { type Freshness, shareAnswer, shareForecasts } from './shared-answers.ts';
import { clusterToWire, viewToWire } from './wire-view.ts';

/** Creates the gRPC handlers of the admin API. If another elector leads, they relay commands and most reads to it. */
export function createAdminService(
  options: AdminServiceOptions & Freshness,
): Service<typeof AdminService> {
  const { self, core, clock } = options;
  const { read, order } = createLeaderCalls(options);
  const view = () => core.cluster(clock.now());
  /** The cluster as this elector sees it. */
  const seen = () => {
    const cluster = clusterToWire(self.cluster, view(), options.certificates, options.builds);
    return { cluster, elector: self.name };
  };
  const present = shareAnswer(options, () => encodedOnce(GetClusterResponseSchema, seen()));
  const watchCluster = createClusterWatch(options, seen);
  const watchEvents = createEventWatch(options);
  const forecastsOf = shareForecasts(options);

  /** Returns a group's forecasts, or undefined if this elector does not lead. */
  function foretell(group: string | undefined) {
    const snapshot = core.present(clock.now(), group);
    return snapshot && forecastsOf(group, snapshot);
  }

  return {
    getCluster: read('getCluster', present),

    watchCluster(_request, context) {
      callAuthorOf(context, options);
      return watchCluster(context.signal);
    },

    getNode: read('getNode', ({ name }) => {
      if (name === '') throw koiError('REQUEST_INVALID', 'the request does not name a node');
      nameFromWire(name, 'name');
      const { electors = [], runners = [] } = present().cluster ?? {};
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

    listEvents: read('listEvents', (request) => {
      const after = countFromWire(request.afterNumber, 'after_number');
      const since = wallFromWire(request.since);
      const events = view().decisions.filter(({ number, at }) => number > after && at >= since);
      const numbers = new Set(events.map(({ number }) => number));
      // A report outlasts its events. One that began before the requested range is returned whole.
      const failovers = incidentsOf(view()).filter(
        ({ events: own, promotedAt, detectedAt }) =>
          own.some((number) => numbers.has(number)) ||
          (own.some((number) => number > after) && (promotedAt ?? detectedAt) >= since),
      );
      return viewToWire(ListEventsResponseSchema, { events, failovers });
    }),

    watchEvents: (request, context) =>
      watchEvents(countFromWire(request.afterNumber, 'after_number'), context),

    listFailures: read('listFailures', (request) => {
      const runner = optionalName(request.runner, 'runner');
      const whole = view();
      const all = [whole, ...(whole.groups ?? [])];
      const failures = all.flatMap((one) => one.failures).sort((a, b) => a.at - b.at);
      const names = [...new Set(all.flatMap(({ runners }) => runners.map(({ name }) => name)))];
      if (runner !== undefined && !names.includes(runner)) {
        throw koiError('RUNNER_UNKNOWN', describeUnknownRunner(runner, names));
      }
      const found = failures.filter((one) => runner === undefined || one.runner === runner);
      return viewToWire(ListFailuresResponseSchema, { failures: found });
    }),

    explain: read('explain', async (request) => {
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

    testNotifications: (_request, context) => testNotifications(options, context),

    promoteRunner: order('promoteRunner', ({ runner, force, acceptLoss }) => {
      return { kind: 'promote', runner: named(runner), force, acceptLoss };
    }),
    acceptLoss: order('acceptLoss', () => ({ kind: 'accept-loss' })),
    demoteMaster: order('demoteMaster', () => ({ kind: 'demote' })),
    electMaster: order('electMaster', () => ({ kind: 'elect' })),
    setMaintenance: order('setMaintenance', ({ on }) => ({ kind: 'maintenance', on })),
    startRunner: order('startRunner', ({ runner }) => ({ kind: 'start', runner: named(runner) })),
    stopRunner: order('stopRunner', ({ runner, force }) => {
      return { kind: 'stop', runner: named(runner), force };
    }),
    restartRunners: order('restartRunners', ({ runners }) => {
      return { kind: 'restart', runners: boundedList(runners, NAMES_MAX, 'runners').map(named) };
    }),
    cancelRestart: order('cancelRestart', () => ({ kind: 'cancel-restart' })),
    restartService: order('restartService', ({ service, runner }) => ({
      kind: 'restart-service',
      service: namedService(service),
      runner: optionalName(runner, 'runner'),
    })),
    forgetRunner: order('forgetRunner', ({ runner }) => ({
      kind: 'forget',
      runner: named(runner),
    })),
    forgetService: order('forgetService', ({ service }) => {
      return { kind: 'forget-service', service: namedService(service) };
    }),
    excludeHost: order('excludeHost', (request) => ({ kind: 'exclude', ...exclusionIn(request) })),
    admitHost: order('admitHost', (request) => ({ kind: 'admit', ...exclusionIn(request) })),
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

/** Returns a runner's name from a request. Throws if it is empty or invalid. */
function named(runner: string): string {
  if (runner !== '') return nameFromWire(runner, 'runner');
  throw koiError('REQUEST_INVALID', 'the request does not name a runner');
}

function exclusionIn({ host, key }: Exclusion): Exclusion {
  if (host === '') throw koiError('REQUEST_INVALID', 'the request does not name a host');
  return { host: nameFromWire(host, 'host'), key: fingerprintCodec.fromWire(key, 'key') };
}

function namedService(service: string): string {
  const objection = objectionToServiceName(service);
  if (objection === '') return service;
  throw koiError('REQUEST_INVALID', `the request does not name a valid service: ${objection}`);
}
