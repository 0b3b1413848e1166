// Generates messages for real daemons and predicts their effect. Messages that end a stream are sent rarely, so
// that the others can use it.

import type { DescMessage } from '@bufbuild/protobuf';
import {
  ConverseRequestSchema,
  ElectionService,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { AttachRequestSchema, RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { reportFromWire } from '@koi/lib/protocol/wire-report';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import * as fc from 'fast-check';
import { PeerInputCheck } from '../../../services/elector/src/io/peers/peer-input-check.ts';
import { requestFromWire } from '../../../services/elector/src/io/wire/wire.ts';
import { bend, bendArbitrary } from './bent-bytes.ts';
import type { StreamKind } from './elector-endpoint.ts';
import type { Fate } from './hostile-tally.ts';
import type { Vocabulary } from './hostile-values.ts';
import { Grammar } from './message-arbitrary.ts';
import { recordTraffic } from './recorded-traffic.ts';

const runnerDefinition = grpcDefinition(RunnerService);
const electionDefinition = grpcDefinition(ElectionService);

/** A message with its expected effect. */
export interface LiveMessage {
  readonly bytes: Uint8Array;
  readonly fate: Exclude<Fate, 'unproven'>;
}

const hosts = ['a', 'b', 'c'];

/** The names and numbers of a test cluster. */
export const LIVE_VOCABULARY: Vocabulary = {
  words: [...hosts, 'mallory', 'store', 'web'],
  counts: [0, 1, 2, 3, 5, 20],
  fields: {
    runner: [...hosts, 'evil1', 'constructor'],
    master: [...hosts, 'evil1'],
    electors: hosts,
    runners: [...hosts, 'evil1'],
    name: ['store', 'web', 'mail', 's1'],
    service: ['', 'store', 'web'],
    action: ['', 'promote', 'demote', 'status'],
    rule: ['leader', 'only-one'],
    subject: [...hosts, ''],
    session: ['s-1', 's-2'],
    masterSession: ['s-1', 's-2'],
    digest: ['d'],
    boundTo: hosts,
    target: hosts,
  },
};

const grammar = new Grammar({
  vocabulary: LIVE_VOCABULARY,
  emphasis: { 'AttachRequest.report': 60, 'ConverseRequest.hello': 1, 'ConverseRequest.store': 6 },
  fixed: {
    'Report.state': 5,
    'Report.mode': 1,
    'Report.uptime': { seconds: 9n },
    'Service.state': 6,
    'Introduction.protocol': 1,
  },
});

/** Believes what an elector believes when its cluster has just settled. */
const inputCheck = new PeerInputCheck({ now: () => 0 }, () => {
  return { term: 1, epoch: 1, maintenanceChange: 0, masters: ['a'] };
});

/** Longer messages would only test the bandwidth. */
const BYTES_MAX = 100_000;

/** The share of messages that end a stream. */
const ENDING_SHARE = 0.012;

/** Predicts the reaction of an elector. */
export function fateOf(kind: StreamKind, bytes: Uint8Array): LiveMessage['fate'] {
  try {
    if (kind === 'election') {
      const message = electionDefinition.converse.requestDeserialize(bytes);
      return understood(() =>
        inputCheck.check({ kind: 'message', from: 'm', message: requestFromWire(message) }),
      );
    }
    const { message } = runnerDefinition.attach.requestDeserialize(bytes);
    return understood(() => {
      if (message.case !== 'report') return;
      const report = reportFromWire(message.value);
      inputCheck.check({ kind: 'report', runner: 'evil', session: 's', report });
    });
  } catch {
    return 'undecoded';
  }
}

function understood(read: () => unknown): 'taken' | 'refused' {
  try {
    read();
    return 'taken';
  } catch {
    return 'refused';
  }
}

function messageArbitrary(kind: StreamKind): fc.Arbitrary<Uint8Array> {
  const schema: DescMessage = kind === 'election' ? ConverseRequestSchema : AttachRequestSchema;
  const recorded = recordTraffic()[kind === 'election' ? 'request' : 'report'];
  const made = fc.oneof(
    { weight: 4, arbitrary: grammar.bytes(schema) },
    { weight: 1, arbitrary: fc.constantFrom(...recorded) },
  );
  return fc.oneof(
    { weight: 6, arbitrary: made },
    { weight: 1, arbitrary: fc.tuple(made, bendArbitrary).map(([bytes, how]) => bend(bytes, how)) },
  );
}

/** An endless sequence of messages. It is the same for the same seed. */
export async function* liveMessages(
  kind: StreamKind,
  seed: number,
): AsyncGenerator<LiveMessage, never> {
  const arbitrary = messageArbitrary(kind);
  let ending = 0;
  for (let round = 0; ; round += 1) {
    for (const bytes of await fc.sample(arbitrary, { seed: seed + round, numRuns: 200 })) {
      if (bytes.length > BYTES_MAX) continue;
      const fate = fateOf(kind, bytes);
      if (fate !== 'taken') {
        ending += ENDING_SHARE;
        if (ending < 1) continue;
        ending -= 1;
      }
      yield { bytes, fate };
    }
  }
}
