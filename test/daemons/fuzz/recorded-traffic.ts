// Records the messages of honest daemons in the simulator. The fuzzer sends them again from other senders, too
// late, or damaged.
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import {
  ConverseRequestSchema,
  ConverseResponseSchema,
} from '@koi/gen/koi/election/v1/election_service_pb';
import {
  AttachRequestSchema,
  AttachResponseSchema,
} from '@koi/gen/koi/runner/v1/runner_service_pb';
import type { Assignment, Report } from '@koi/lib/protocol/report';
import { assignmentToWire, reportToWire } from '@koi/lib/protocol/wire-report';
import type {
  Body,
  Message,
  RequestBody,
} from '../../../services/elector/src/core/facts/message.ts';
import { messageToWire } from '../../../services/elector/src/io/wire/wire.ts';
import type { Observer } from '../../sim/cluster/observer.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { SimRunner } from '../../sim/hosts/sim-runner.ts';
import { CLUSTER } from '../../sim/network/packet.ts';
import { simulate } from '../../sim/runs/simulate.ts';

/** The kind of stream, and the direction. */
export type Lane = 'request' | 'response' | 'report' | 'assignment';

/** The recorded messages of each kind. */
export type Recording = Readonly<Record<Lane, readonly Uint8Array[]>>;

/** How many different messages of each kind are stored. */
const KEPT_MAX = 400;

/** Simulated storms in which terms, epochs and sessions change. */
const SEEDS = [3, 11, 29];

const REQUESTS: ReadonlySet<string> = new Set<RequestBody['kind']>([
  'hello',
  'heartbeat',
  'election',
  'coordinator',
  'resign',
  'relayed-report',
  'handover',
]);

/** Whether a message goes out on the sender's own stream. Some can go both ways. */
export function isRequest(body: Body): body is RequestBody {
  return REQUESTS.has(body.kind) || body.kind === 'store' || body.kind === 'stored';
}

export function requestBytes(message: Message, name: string): Uint8Array {
  return encoded(ConverseRequestSchema, messageToWire(message, { cluster: CLUSTER, name }));
}

export function responseBytes(message: Message, name: string): Uint8Array {
  return encoded(ConverseResponseSchema, messageToWire(message, { cluster: CLUSTER, name }));
}

export function reportBytes(report: Report, runner: string): Uint8Array {
  const message = {
    case: 'report' as const,
    value: reportToWire({ ...report, unanswered: 0 }, runner),
  };
  return encoded(AttachRequestSchema, { message });
}

export function assignmentBytes(assignment: Assignment): Uint8Array {
  const message = { case: 'assignment' as const, value: assignmentToWire(assignment) };
  return encoded(AttachResponseSchema, { message });
}

function encoded<Schema extends DescMessage>(
  schema: Schema,
  init: MessageInitShape<Schema>,
): Uint8Array {
  return toBinary(schema, create(schema, init));
}

class Recorder implements Observer {
  readonly #lanes: Record<Lane, Map<string, Uint8Array>> = {
    request: new Map(),
    response: new Map(),
    report: new Map(),
    assignment: new Map(),
  };

  electorSends(elector: SimElector, _to: string, message: Message): void {
    const { body } = message;
    if (isRequest(body)) this.#keep('request', requestBytes(message, elector.name));
    else this.#keep('response', responseBytes(message, elector.name));
  }

  runnerReports(runner: SimRunner, report: Report): void {
    this.#keep('report', reportBytes(report, runner.goesBy));
  }

  assigned(_elector: SimElector, _runner: string, assignment: Assignment): void {
    this.#keep('assignment', assignmentBytes(assignment));
  }

  #keep(lane: Lane, bytes: Uint8Array): void {
    const kept = this.#lanes[lane];
    // Some messages of every part of the run are stored.
    if (kept.size >= KEPT_MAX) {
      const oldest = kept.keys().next().value;
      if (oldest !== undefined && bytes.length % 3 === 0) kept.delete(oldest);
      else return;
    }
    kept.set(Buffer.from(bytes).toString('base64'), bytes);
  }

  get recording(): Recording {
    const { request, response, report, assignment } = this.#lanes;
    return {
      request: [...request.values()],
      response: [...response.values()],
      report: [...report.values()],
      assignment: [...assignment.values()],
    };
  }
}

let recorded: Recording | undefined;

/** The result is the same in every process. */
export function recordTraffic(): Recording {
  if (recorded !== undefined) return recorded;
  const recorder = new Recorder();
  for (const seed of SEEDS) simulate(seed, { traced: false, alsoWatch: () => recorder });
  recorded = recorder.recording;
  return recorded;
}
