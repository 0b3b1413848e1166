// The simulated cluster for the fuzzer: three hosts without any failures. So every change after its start was
// caused by a hostile message.

import { PROTOCOL } from '@koi/lib/base/version';
import { clusterDigest, timesDigest } from '@koi/lib/config/config-digest';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { CLUSTER } from '../../sim/network/packet.ts';
import type { HostPlan, Plan } from '../../sim/plan/plan.ts';
import type { Vocabulary } from './hostile-values.ts';

const LETTERS = ['a', 'b', 'c'] as const;

/** The names of the electors and the runners. */
export const ELECTORS = LETTERS.map((letter) => `e-${letter}`);
export const RUNNERS = LETTERS.map((letter) => `r-${letter}`);

/** One service for each host is enough, because any script would be a fault. */
function hostOf(letter: string, index: number): HostPlan {
  return {
    name: `host-${letter}`,
    elector: { name: `e-${letter}`, priority: LETTERS.length - index },
    runner: {
      name: `r-${letter}`,
      priority: 0,
      mode: 'active',
      services: [{ name: 's1', priority: 10 }],
    },
    rate: 1,
    zero: 1_000 * (index + 1),
  };
}

/** Messages pass through the production codecs, and no failures are planned. */
export function calmPlan(seed: number): Plan {
  return {
    seed,
    hosts: LETTERS.map(hostOf),
    times: PRESETS.fast,
    fast: true,
    gentle: true,
    preempt: false,
    initialPromotion: 200,
    forgetAfter: 1_800_000,
    statusInterval: 2_000,
    recoveryDelay: 500,
    weather: { least: 0.05, jitter: 0.02, loss: 0, retransmission: 100 },
    diskSlow: 0.3,
    manners: { slow: 0, hangs: 0, fails: 0, ignoresTerm: 0, tellsTruth: true },
    faultEvery: 1_000,
    faultKinds: [],
    faultLasts: 1,
    orderEvery: 0,
    stormLasts: 0,
    overWire: true,
  };
}

const list = LETTERS.map((letter, index) => ({
  name: `e-${letter}`,
  address: `e-${letter}:1`,
  priority: LETTERS.length - index,
}));

/** The digests that a hostile peer must send to be accepted. */
export const DIGESTS = {
  electors: clusterDigest(list, PRESETS.fast),
  runners: timesDigest(PRESETS.fast),
} as const;

/** The hello of an elector with a given name. */
export function electorHello(name: string) {
  const introduction = {
    cluster: CLUSTER,
    name,
    protocol: PROTOCOL,
    version: 'hostile',
    digest: DIGESTS.electors,
  };
  return {
    term: 1n,
    hasCharter: false,
    message: { case: 'hello' as const, value: { introduction } },
  };
}

/** The hello of a runner. */
export function runnerHello(runner: string, session: string) {
  const digest = DIGESTS.runners;
  const value = {
    cluster: CLUSTER,
    runner,
    protocol: PROTOCOL,
    version: 'hostile',
    digest,
    session,
  };
  return { message: { case: 'hello' as const, value } };
}

/** The names and numbers that have a meaning in this cluster. */
export const VOCABULARY: Vocabulary = {
  words: [...ELECTORS, ...RUNNERS, 'e-z', 'evil', 'constructor', 's1', CLUSTER],
  counts: [0, 1, 2, 3, 5, 20, 100],
  fields: {
    runner: [...RUNNERS, 'evil', 'constructor'],
    session: ['r-a.1', 'r-b.1', 'r-c.1', 'evil.1'],
    masterSession: ['r-a.1', 'r-b.1', 'r-c.1', 'evil.1'],
    master: [...RUNNERS, 'evil'],
    target: [...RUNNERS, 'evil'],
    electors: [...ELECTORS, 'e-z'],
    runners: [...RUNNERS, 'evil', 'toString'],
    stopped: RUNNERS,
    boundTo: [...ELECTORS, 'e-z'],
    digest: [DIGESTS.electors, DIGESTS.runners],
    cluster: [CLUSTER, CLUSTER, CLUSTER, 'other'],
    action: ['', 'promote', 'demote', 'status'],
    name: ['s1', 's2', 's3', 'web', 'e-b'],
    service: ['', 's1', 'web'],
    rule: ['leader', 'only-one', 'promoted'],
    subject: [...ELECTORS, ...RUNNERS, ''],
  },
};
