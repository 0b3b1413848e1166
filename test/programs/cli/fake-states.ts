// Fake answers for transcripts, by name: states that are hard to reach in a real cluster.
import { ElectorRole } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { koiError } from '@koi/lib/rpc/errors';
import type { Answers } from './fake-elector.ts';
import { NO_LEADER, SHOP } from './shop.ts';

const READ = { seconds: 1_700_000_000n };

/** The answers of each fake elector or runner. */
export const FAKES: Readonly<Record<string, Answers>> = {
  /** A cluster in many different states. */
  shop: { cluster: SHOP },
  /** Nobody leads. */
  leaderless: { cluster: { ...SHOP, cluster: { ...SHOP.cluster, ...NO_LEADER } } },
  /** One elector's test message has arrived, one was refused, and one elector is down. */
  receivers: {
    notifications: {
      results: [
        { elector: 'a', setting: 'notify.webhook', answer: '200 OK\nok' },
        { elector: 'b', setting: 'notify.webhook', failure: 'the receiver has answered 403' },
        { elector: 'c', setting: 'notify', failure: 'its koi-elector cannot be reached' },
      ],
    },
  },
  /** A host's own elector. */
  elector: {
    local: {
      program: 'koi-elector',
      name: 'a',
      version: '0.4.0',
      commit: '0123456789ab',
      processId: 99,
      uptime: { seconds: 95n },
      configuration: '/etc/koi/koi.yaml',
      configurationTime: READ,
      loopLag: { nanos: 3_000_000 },
      elector: {
        term: 3n,
        role: ElectorRole.FOLLOWER,
        boundTo: 'b',
        boundFor: { nanos: 610_000_000 },
        charterTerm: 3n,
        charterIndex: 41n,
        leader: 'b',
      },
      links: [
        { peer: 'b', open: true, lastHeard: { nanos: 7_000_000 }, openFor: { seconds: 90n } },
        { peer: 'c' },
      ],
    },
    reload: { applied: ['services.startTimeout', 'log.level'], restart: ['electors'] },
  },
  /** The runner of a host without an elector. */
  runner: {
    local: {
      program: 'koi-runner',
      name: 'd',
      version: '0.3.0',
      processId: 77,
      uptime: { seconds: 7_200n },
      configuration: '/etc/koi/koi.yaml',
      configurationTime: READ,
      loopLag: { nanos: 1_000_000 },
      runner: {
        state: RunnerState.MASTER,
        epoch: 4n,
        leaseLeft: { seconds: 1n, nanos: 430_000_000 },
        released: 2n,
        services: [
          {
            name: 'database',
            priority: 1,
            state: ServiceState.PROMOTED,
            promotable: true,
            action: 'status',
            processId: 4711,
            statusAge: { seconds: 42n },
            lags: [{ host: 'a', bytes: 2_048n }],
            progress: { text: 'makes a backup', doneBytes: 5_000n },
            checks: [{ name: 'archive', result: CheckResult.WARNING, text: 'it is slow\u001b[2J' }],
          },
          {
            name: 'web',
            state: ServiceState.FAILED,
            failure: 'stop was killed after 6 m\u001b[2J',
          },
        ],
      },
      links: [{ peer: 'a', open: true, lastHeard: { nanos: 7_000_000 } }],
    },
    reload: {},
  },
  /** A daemon with an invalid configuration file. */
  refusing: {
    local: { program: 'koi-elector', name: 'a', configuration: '/etc/koi/koi.yaml' },
    refusal: koiError(
      'CONFIGURATION_INVALID',
      '/etc/koi/koi.yaml:3:1: elektors: is not a known key\n/etc/koi/koi.yaml:4:9: timing: is wrong',
    ),
  },
};
