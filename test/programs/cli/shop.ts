// The answer of a fake elector with many different states: leader, master, failures, stopped and lost hosts.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { GetClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import {
  ElectorRole,
  VerdictImpact,
  type VerdictSchema,
  VerdictState,
} from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { MEANINGS } from '@koi/lib/protocol/verdict-impact';

const elector = {
  heard: true,
  charter: true,
  role: ElectorRole.FOLLOWER,
  build: { version: '0.3.0' },
};

/** Returns the fields of a cluster without groups that has this verdict. */
export function judged(verdict: MessageInitShape<typeof VerdictSchema>) {
  return { verdict, ungroupedVerdict: verdict };
}

/** Returns the fields of a cluster in which no failover is possible for this reason. */
export function blockedBy(reason: string) {
  const impact = { impact: VerdictImpact.NO_FAILOVER, meaning: MEANINGS['no-failover'] };
  const verdict = { state: VerdictState.BLOCKED, reason, reasons: [reason], ...impact };
  return { blocked: [reason], ...judged(verdict) };
}

export const NO_LEADER = {
  leader: '',
  ...judged({ state: VerdictState.UNKNOWN, reason: 'nobody leads' }),
};

/** The view of elector a: b leads, a is master, c is lost. */
export const SHOP = {
  elector: 'a',
  cluster: {
    name: 'shop',
    revision: 41n,
    term: 3n,
    leader: 'b',
    master: 'a',
    epoch: 2n,
    ...blockedBy('no other runner is electable'),
    electors: [
      { ...elector, name: 'b', address: '127.0.0.1:42012', priority: 3, role: ElectorRole.LEADER },
      {
        ...elector,
        build: { version: '0.4.0', commit: '0123456789ab' },
        name: 'a',
        address: '127.0.0.1:42011',
        priority: 2,
        charter: false,
      },
      { name: 'c', address: '127.0.0.1:42013', priority: 1, problem: 'its list has 2 electors' },
    ],
    runners: [
      {
        name: 'a',
        state: RunnerState.MASTER,
        mode: RunnerMode.ACTIVE,
        uptime: { seconds: 10_800n },
        reportAge: { nanos: 100_000_000 },
        epoch: 2n,
        released: 1n,
        build: { version: '0.4.0', commit: '0123456789ab' },
        promoted: true,
        services: [
          {
            name: 'database',
            priority: 1,
            state: ServiceState.PROMOTED,
            promotable: true,
            pendingRestart: 'max_connections',
            action: 'status',
            processId: 4711,
          },
          { name: 'web', state: ServiceState.PROMOTING, promotable: true },
        ],
      },
      {
        name: 'b',
        state: RunnerState.FAILED,
        mode: RunnerMode.PASSIVE,
        priority: 7,
        build: { version: '0.3.0' },
        uptime: { seconds: 95n },
        reportAge: { nanos: 50_000_000 },
        sinceFailure: { seconds: 12n },
        rejected: 'it is passive',
        services: [{ name: 'web', state: ServiceState.FAILED, failure: 'start exited with 1' }],
      },
      {
        name: 'c',
        state: RunnerState.DISCONNECTED,
        rejected: 'it has not reported',
        stopped: true,
      },
    ],
  },
} satisfies MessageInitShape<typeof GetClusterResponseSchema>;
