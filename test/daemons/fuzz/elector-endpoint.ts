// Serves the streams of a simulated elector inside the fuzzer's process, with the production services, the
// production access rights and a real core. Only the sockets are missing, so messages are decoded here.

import {
  type ConverseResponse,
  ElectionService,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import type { Identity } from '@koi/lib/base/identity';
import type { Assignment } from '@koi/lib/protocol/report';
import { KoiError } from '@koi/lib/rpc/errors';
import { MESSAGE_BYTES_MAX } from '@koi/lib/rpc/limits';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import type { CallContext } from '@koi/lib/server/caller';
import type { Input } from '../../../services/elector/src/core/facts/input.ts';
import type { Message } from '../../../services/elector/src/core/facts/message.ts';
import { PeerInputCheck } from '../../../services/elector/src/io/peers/peer-input-check.ts';
import {
  createPeerService,
  type PeerService,
} from '../../../services/elector/src/io/peers/peer-service.ts';
import {
  createRunnerService,
  type RunnerAttachments,
} from '../../../services/elector/src/io/peers/runner-service.ts';
import { responseFromWire } from '../../../services/elector/src/io/wire/wire.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import { CLUSTER } from '../../sim/network/packet.ts';
import { callBy, type OpenCall, requireRight } from './caller-context.ts';
import { ELECTORS } from './calm-plan.ts';
import { FedStream } from './fed-stream.ts';
import type { HostileTally } from './hostile-tally.ts';

const runnerDefinition = grpcDefinition(RunnerService);
const electionDefinition = grpcDefinition(ElectionService);

/** The knowledge of an elector that is gone. */
const NOTHING_KNOWN = { term: 0, epoch: 0, maintenanceChange: 0, masters: [] };

/** The elector's services with streams. */
const SERVICES = {
  election: ElectionService.typeName,
  runner: RunnerService.typeName,
} as const;

/** One of them. */
export type StreamKind = keyof typeof SERVICES;

export interface EndpointOptions {
  readonly elector: SimElector;
  /** Feeds the elector's core, as its I/O code would. */
  readonly tell: (input: Input) => void;
  readonly tally: HostileTally;
  /** Called with a description if a message has an effect that no hostile message may have. */
  readonly onOffence: (text: string) => void;
}

/** An open stream of a hostile peer. */
export interface HostileStream {
  readonly over: boolean;
  /** Sends these bytes as a message. */
  say(bytes: Uint8Array): void;
  hangUp(): void;
}

/** Thrown, like the error of a transport, for bytes that are not a valid message. */
class Undecodable extends Error {}

export class ElectorEndpoint {
  readonly #options: EndpointOptions;
  readonly #peers: PeerService;
  readonly #runners: RunnerAttachments;
  readonly #feed: (input: Input) => void;

  constructor(options: EndpointOptions) {
    const { elector } = options;
    const { process } = elector;
    if (process === undefined) throw new Error(`${elector.name} does not run`);
    const { clock } = process;
    const self = { cluster: CLUSTER, name: elector.name };
    const { nameHeldFor } = reconnectPolicyOf(elector.options.times);
    const inputCheck = new PeerInputCheck(clock, () => elector.core?.known ?? NOTHING_KNOWN);
    const feed = (input: Input) => {
      const credible = inputCheck.check(input);
      process.deliver(() => options.tell(credible));
    };
    const refusals = { note: (_peer: string, reason: string) => options.tally.say(reason) };
    this.#feed = feed;
    const served = { self, clock, feed, refusals };
    this.#options = options;
    this.#peers = createPeerService({ ...served, nameHeldFor, electors: ELECTORS });
    this.#runners = createRunnerService(served);
  }

  /** Sends a reply of the core to an elector, if that one has a stream here. */
  reply(to: string, message: Message): void {
    this.#peers.reply(to, message);
  }

  /** Sends an assignment of the core to a runner. */
  assign(runner: string, assignment: Assignment): void {
    this.#runners.assign(runner, assignment);
  }

  /** Receives a message on the stream to another elector. Throws if that ends the stream. */
  hear(from: string, wire: ConverseResponse): void {
    this.#feed({ kind: 'message', from, message: responseFromWire(wire) });
  }

  /** Opens a stream for a caller with these identities. It may be refused at once. */
  open(kind: StreamKind, identities: readonly Identity[]): HostileStream {
    const call = callBy(identities);
    return kind === 'election'
      ? this.#serve(kind, identities, call, electionDefinition.converse, (requests, context) =>
          this.#peers.implementation.converse(requests, context),
        )
      : this.#serve(kind, identities, call, runnerDefinition.attach, (requests, context) =>
          this.#runners.implementation.attach(requests, context),
        );
  }

  #serve<Request, Response>(
    kind: StreamKind,
    identities: readonly Identity[],
    { context, hangUp }: OpenCall,
    method: {
      readonly requestDeserialize: (bytes: Uint8Array) => Request;
      readonly responseSerialize: (response: Response) => Uint8Array;
    },
    serve: (requests: AsyncIterable<Request>, context: CallContext) => AsyncIterable<Response>,
  ): HostileStream {
    const { tally } = this.#options;
    const requests = new FedStream<Request>();
    let over = false;
    const ended = (error?: unknown) => {
      over = true;
      this.#look(error);
    };
    try {
      requireRight(SERVICES[kind], identities);
      const responses = serve(requests, context);
      this.#write(responses, method.responseSerialize, () => over).then(() => ended(), ended);
    } catch (error) {
      ended(error);
    }
    return {
      get over() {
        return over;
      },
      say(bytes) {
        try {
          if (bytes.length > MESSAGE_BYTES_MAX) throw new Undecodable('too long');
          const message = method.requestDeserialize(bytes);
          tally.note(over ? 'refused' : 'taken');
          if (!over) requests.write(message);
        } catch {
          tally.note('undecoded');
          over = true;
          requests.end(new Undecodable('the bytes are no message'));
        }
      },
      hangUp() {
        over = true;
        requests.end();
        hangUp();
      },
    };
  }

  /** Encodes the responses, as a transport would. Each must be a valid message of its type. */
  async #write<Response>(
    responses: AsyncIterable<Response>,
    encode: (response: Response) => Uint8Array,
    over: () => boolean,
  ): Promise<void> {
    for await (const response of responses) {
      if (!over()) encode(response);
    }
  }

  /** Checks how a stream ended. Any error except a KoiError with a message is a fault of the daemon. */
  #look(error: unknown): void {
    if (error === undefined || error instanceof Undecodable) return;
    if (error instanceof KoiError && error.message.length > 10) {
      this.#options.tally.say(error.message);
      return;
    }
    const { elector, onOffence } = this.#options;
    onOffence(`${elector.name} ended a stream without a sentence: ${errorText(error)}`);
  }
}

/** The text of an error for developers, with its stack. */
export function errorText(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
