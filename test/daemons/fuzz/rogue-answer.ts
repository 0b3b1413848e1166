// Generates the messages of a hostile elector to daemons that trust it: random answers, and outdated ones for
// the time in which nothing may change.

import { create, toBinary } from '@bufbuild/protobuf';
import {
  ConverseResponseSchema,
  ElectionService,
} from '@koi/gen/koi/election/v1/election_service_pb';
import {
  type AttachResponse,
  AttachResponseSchema,
  RunnerService,
  Target,
} from '@koi/gen/koi/runner/v1/runner_service_pb';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import * as fc from 'fast-check';
import { PeerInputCheck } from '../../../services/elector/src/io/peers/peer-input-check.ts';
import { responseFromWire } from '../../../services/elector/src/io/wire/wire.ts';
import { inputOf } from '../../../services/runner/src/io/elector-link.ts';
import { bend, bendArbitrary } from './bent-bytes.ts';
import { LIVE_VOCABULARY, type LiveMessage } from './live-message.ts';
import { Grammar } from './message-arbitrary.ts';

const runnerDefinition = grpcDefinition(RunnerService);
const electionDefinition = grpcDefinition(ElectionService);

/** The name of the hostile elector. */
export const ROGUE = 'm';

/** The term of the one valid assignment to a runner. All lower terms are outdated. */
export const TERM = 1_000n;

/** Longer messages would only test the bandwidth. */
const BYTES_MAX = 100_000;

const grammar = new Grammar({
  vocabulary: { ...LIVE_VOCABULARY, words: [...LIVE_VOCABULARY.words, ROGUE] },
  emphasis: { 'AttachResponse.assignment': 60, 'ConverseResponse.welcome': 1 },
  fixed: {
    'Assignment.target': Target.MASTER,
    'Lease.duration': { seconds: 5n },
    'Introduction.protocol': 1,
  },
});

const attachArbitrary = grammar.message(AttachResponseSchema) as fc.Arbitrary<AttachResponse>;

export function attachBytes(message: AttachResponse['message']): Uint8Array {
  return toBinary(AttachResponseSchema, create(AttachResponseSchema, { message }));
}

/**
 * An endless sequence of assignments. `listener`: the session that they are for, and the report that they
 * answer. Undefined: they are for another session, or have an outdated term.
 */
export async function* rogueAssignments(
  seed: number,
  listener: () => { readonly session: string; readonly report: bigint } | undefined,
): AsyncGenerator<Uint8Array, never> {
  let sequence = 1n;
  const messages = endless(attachArbitrary, seed);
  for (;;) {
    const message = (await messages.next()).value;
    const said = message.message;
    if (said.case === 'assignment') {
      const heard = listener();
      sequence += 1n;
      if (heard === undefined) {
        said.value.session = 'of-somebody-else';
      } else {
        Object.assign(said.value, { session: heard.session, number: heard.report });
        Object.assign(said.value, { term: TERM, sequence });
      }
    }
    yield toBinary(AttachResponseSchema, message);
  }
}

/** An endless sequence of replies to an elector, some of them damaged. */
export async function* rogueResponses(seed: number): AsyncGenerator<Uint8Array, never> {
  const made = grammar.bytes(ConverseResponseSchema);
  const bent = fc.tuple(made, bendArbitrary).map(([bytes, how]) => bend(bytes, how));
  const all = fc.oneof({ weight: 8, arbitrary: made }, { weight: 1, arbitrary: bent });
  const messages = endless(all, seed);
  for (;;) {
    const bytes = (await messages.next()).value;
    if (bytes.length <= BYTES_MAX) yield bytes;
  }
}

async function* endless<Value>(
  arbitrary: fc.Arbitrary<Value>,
  seed: number,
): AsyncGenerator<Value, never> {
  for (let round = 0; ; round += 1) {
    yield* await fc.sample(arbitrary, { seed: seed + round, numRuns: 200 });
  }
}

/** Predicts the reaction of a runner. */
export function fateOfAnswer(bytes: Uint8Array): LiveMessage['fate'] {
  return fateOf(
    () => runnerDefinition.attach.responseDeserialize(bytes),
    (message) => inputOf(message, ROGUE),
  );
}

const inputCheck = new PeerInputCheck({ now: () => 0 }, () => {
  return { term: 1, epoch: 0, maintenanceChange: 0, masters: [] };
});

/** Predicts the reaction of an elector. */
export function fateOfReply(bytes: Uint8Array): LiveMessage['fate'] {
  return fateOf(
    () => electionDefinition.converse.responseDeserialize(bytes),
    (message) =>
      inputCheck.check({ kind: 'message', from: ROGUE, message: responseFromWire(message) }),
  );
}

function fateOf<Message>(decode: () => Message, take: (message: Message) => unknown) {
  let message: Message;
  try {
    message = decode();
  } catch {
    return 'undecoded';
  }
  try {
    take(message);
    return 'taken';
  } catch {
    return 'refused';
  }
}
