// Describes a step of a fuzzing case for people: who sends which message to whom.
import { type DescMessage, fromBinary, toJsonString } from '@bufbuild/protobuf';
import { ConverseResponseSchema } from '@koi/gen/koi/election/v1/election_service_pb';
import { AttachResponseSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { formatIdentity } from '@koi/lib/base/identity';
import { ELECTORS, RUNNERS } from './calm-plan.ts';
import {
  bent,
  CALLERS,
  inputOfMethod,
  OUTSIDERS,
  REQUEST_SCHEMAS,
  type Step,
  TRAITORS,
} from './fuzz-case.ts';
import type { Play } from './fuzz-command-line.ts';

/** How many characters of a message are shown. */
const SHOWN_MAX = 600;

export function describeStep(step: Step, play: Play): string {
  switch (step.do) {
    case 'say':
    case 'hello': {
      const speaker = (play === 'outsiders' ? OUTSIDERS : TRAITORS)[step.speaker];
      const kind = speaker?.kind ?? 'runner';
      const said = step.do === 'say' ? bent(step.bytes, step.bends) : step.bytes;
      const times = step.do === 'say' && step.times > 1 ? ` (${step.times} times)` : '';
      const who = `${speaker?.identities.map(formatIdentity).join('+')} as ${speaker?.name}`;
      return `${who} to ${ELECTORS[step.endpoint]}${times}: ${shown(REQUEST_SCHEMAS[kind], said)}`;
    }
    case 'answer': {
      const response = step.lane === 'response';
      const to = (response ? ELECTORS : RUNNERS)[step.to];
      const schema = response ? ConverseResponseSchema : AttachResponseSchema;
      return `${ELECTORS[step.from]} answers ${to}: ${shown(schema, bent(step.bytes, step.bends))}`;
    }
    case 'ask': {
      const caller = CALLERS[step.caller]?.identities.map(formatIdentity).join('+') ?? '';
      const request = shown(inputOfMethod(step.method), step.bytes);
      const asker = play === 'outsiders' ? caller : 'admin/alice';
      return `${asker} asks ${ELECTORS[step.endpoint]}: ${step.method} ${request}`;
    }
    case 'hang-up':
      return `speaker ${step.speaker} leaves ${ELECTORS[step.endpoint]}`;
    case 'kill':
      return `the ${step.whom} dies`;
    case 'wait':
      return `${step.milliseconds} ms go by`;
  }
}

/** The message as JSON if it can be decoded, otherwise as hexadecimal bytes. */
export function shown(schema: DescMessage, bytes: Uint8Array): string {
  const hex = Buffer.from(bytes).toString('hex');
  const cut = (text: string) => (text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text);
  try {
    return `${cut(toJsonString(schema, fromBinary(schema, bytes)))} [${cut(hex)}]`;
  } catch {
    return `[${cut(hex)}]`;
  }
}
