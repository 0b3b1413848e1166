// The format of a fixed case for a simulated cluster: the speakers, their messages, and the effects that they
// must not have.
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ConverseRequestSchema } from '@koi/gen/koi/election/v1/election_service_pb';
import {
  AttachRequestSchema,
  type Report,
  ReportSchema,
} from '@koi/gen/koi/runner/v1/runner_service_pb';
import { ELECTORS } from '../calm-plan.ts';
import { OUTSIDERS, type Speaker, type Step } from '../fuzz-case.ts';

export interface CorpusStory {
  readonly name: string;
  readonly speakers: readonly Speaker[];
  /** If true, nothing may change. Otherwise the cluster only must not break down. */
  readonly harmless: boolean;
  readonly steps: readonly Step[];
  /** A refusal must contain this text. */
  readonly refused?: RegExp;
}

/** Encodes a message from an elector to another one. */
export function converse(init: MessageInitShape<typeof ConverseRequestSchema>): Uint8Array {
  return toBinary(ConverseRequestSchema, create(ConverseRequestSchema, init));
}

/** A report that an elector would accept, with the given changes. */
export function reportOf(part: Partial<Report> = {}): Report {
  const plausible = create(ReportSchema, {
    number: 1n,
    state: RunnerState.STANDBY,
    mode: RunnerMode.ACTIVE,
    uptime: { seconds: 9n },
  });
  return { ...plausible, ...part };
}

/** The same, encoded. */
export function report(part: Partial<Report> = {}): Uint8Array {
  const message = { case: 'report' as const, value: reportOf(part) };
  return toBinary(AttachRequestSchema, create(AttachRequestSchema, { message }));
}

/** Sends these messages from one speaker to every elector. */
export function toAll(speaker: number, ...said: readonly Uint8Array[]): readonly Step[] {
  return said.flatMap((bytes) =>
    ELECTORS.map(
      (_name, endpoint): Step => ({ do: 'say', speaker, endpoint, bytes, bends: [], times: 1 }),
    ),
  );
}

/** The untrusted speaker with a given name. */
export function outsider(name: string): readonly Speaker[] {
  const found = OUTSIDERS.find((speaker) => speaker.name === name);
  if (found === undefined) throw new Error(`nobody is called ${name}`);
  return [found];
}
