// Simulates the server side of an elector, for streams from other electors and from runners. It accepts, replaces,
// refuses and keeps streams by the production code's rules.

import type { Assignment, Report } from '@koi/lib/protocol/report';
import { koiError, koiReason } from '@koi/lib/rpc/errors';
import type { ReconnectPolicy } from '@koi/lib/rpc/reconnect-policy';
import {
  type ConversationOptions,
  converse,
  type ServedStream,
} from '@koi/lib/server/served-stream';
import type { Elector } from '../../../services/elector/src/core/elector.ts';
import type { Input } from '../../../services/elector/src/core/facts/input.ts';
import type { Message, OfGroup } from '../../../services/elector/src/core/facts/message.ts';
import { PeerInputCheck } from '../../../services/elector/src/io/peers/peer-input-check.ts';
import { filterUnlistedMessage } from '../../../services/elector/src/io/peers/peer-service.ts';
import type { HeardReport } from '../../../services/elector/src/io/peers/runner-service.ts';
import type { Connection, End, Station } from '../network/connection.ts';
import { type FlowControl, pump } from '../network/flow-control.ts';
import { PacedReader } from '../network/paced-reader.ts';
import { bytesOf, type Codec, type Packet } from '../network/packet.ts';
import type { Server } from '../network/sim-link.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';

type PeerPacket = Packet<Message>;
type PeerStream = ServedStream<PeerPacket>;

/** Messages from a runner. */
export type RunnerUp =
  | {
      readonly kind: 'hello';
      readonly runner: string;
      readonly session: string;
      readonly digest: string;
      /** The runner's service group; absent if its services are in no group. */
      readonly group?: string;
    }
  | { readonly kind: 'report'; readonly report: Packet<Report> };

/** Messages to a runner. */
export type RunnerDown =
  | { readonly kind: 'welcome' }
  | { readonly kind: 'heard'; readonly number: number; readonly fewer: boolean }
  | { readonly kind: 'assignment'; readonly assignment: Packet<Assignment> };

type RunnerStream = ServedStream<RunnerDown>;

/** Approximate size of an introduction or a plain acknowledgement on the wire. */
const SMALL_BYTES = 60;

/** The size of a runner's message on the wire. */
export function runnerUpBytes(up: RunnerUp): number {
  return up.kind === 'report' ? bytesOf(up.report) : SMALL_BYTES;
}

function runnerDownBytes(down: RunnerDown): number {
  return down.kind === 'assignment' ? bytesOf(down.assignment) : SMALL_BYTES;
}

export interface ElectorServerOptions {
  readonly name: string;
  readonly sim: Simulation;
  readonly process: SimProcess;
  readonly station: Station;
  readonly codec: Codec;
  readonly flow: FlowControl;
  readonly patience: Pick<ReconnectPolicy, 'nameHeldFor'>;
  readonly electors: readonly { readonly name: string }[];
  readonly known: () => Elector['known'];
  readonly feed: (input: Input) => void;
  /** Called when a runner's report has been read. */
  readonly onReport: (runner: string) => void;
}

export class ElectorServer {
  readonly #options: ElectorServerOptions;
  readonly #callers = new Map<string, PeerStream>();
  readonly #attached = new Map<string, RunnerStream>();
  /** By the host that sends. */
  readonly #readers = new Map<string, PacedReader>();
  /** Accepts streams from other electors. */
  readonly peers: Server<PeerPacket, PeerPacket>;
  /** Accepts streams from runners. */
  readonly runners: Server<RunnerUp, RunnerDown>;

  constructor(options: ElectorServerOptions) {
    const { process, station, known } = options;
    const inputCheck = new PeerInputCheck(process.clock, known);
    const feed = (input: Input) => options.feed(inputCheck.check(input));
    this.#options = { ...options, feed };
    this.peers = { process, station, accept: (connection) => this.#acceptPeer(connection) };
    this.runners = { process, station, accept: (connection) => this.#acceptRunner(connection) };
  }

  #acceptPeer(connection: Connection<PeerPacket, PeerPacket>): End<PeerPacket> {
    const { process, codec, feed, patience, electors } = this.#options;
    const callers = this.#callers;
    // In production the introduction contains the name. Here every host is honest, so its own name is enough.
    const name = connection.client.station.name.replace('host-', 'e-');
    const listed = electors.some((elector) => elector.name === name);
    const tell = (packet: PeerPacket) => {
      const said = codec.fromRequest(packet);
      const message = listed ? said : filterUnlistedMessage(said);
      feed({ kind: 'message', from: name, message });
    };
    return this.#serve(connection, bytesOf, {
      onFirst(packet, stream: PeerStream) {
        const earlier = callers.get(name);
        const now = process.clock.now();
        if (earlier !== undefined && now - earlier.lastHeard < patience.nameHeldFor) {
          throw koiError('NAME_TAKEN', `an elector named ${name} is connected already`);
        }
        callers.set(name, stream);
        earlier?.refuse(koiError('STREAM_ENDED', 'a newer stream has replaced this one'));
        tell(packet);
      },
      onMessage: tell,
      onEnd(stream) {
        if (callers.get(name) === stream) callers.delete(name);
      },
    });
  }

  #acceptRunner(connection: Connection<RunnerUp, RunnerDown>): End<RunnerUp> {
    const { codec, feed, onReport } = this.#options;
    const attached = this.#attached;
    const reader = this.#readerOf(connection.client.station.name);
    let runner = '';
    let session = '';
    let ofGroup: OfGroup = {};
    const end = this.#serve<RunnerUp, RunnerDown>(connection, runnerDownBytes, {
      onFirst(up: RunnerUp, stream: RunnerStream) {
        if (up.kind !== 'hello') throw koiError('REQUEST_INVALID', 'a Hello comes first');
        const { group, digest } = up;
        ({ runner, session } = up);
        if (group !== undefined) ofGroup = { group };
        const key = keyOf(runner, session, group);
        const earlier = attached.get(key);
        attached.set(key, stream);
        earlier?.refuse(koiError('STREAM_ENDED', 'a newer stream has replaced this one'));
        stream.send({ kind: 'welcome' });
        feed({ kind: 'runner-connected', runner, session, digest, ...ofGroup });
      },
      onMessage(up) {
        reader.noteMessage();
        if (up.kind !== 'report') return;
        onReport(ofGroup.group === undefined ? runner : `${runner}.${ofGroup.group}`);
        const report = codec.fromReport(up.report);
        feed({ kind: 'report', runner, session, report, ...ofGroup });
      },
      onEnd(stream) {
        const key = keyOf(runner, session, ofGroup.group);
        if (attached.get(key) !== stream) return;
        attached.delete(key);
        feed({ kind: 'runner-lost', runner, session, ...ofGroup });
      },
    });
    return { ...end, inTurn: reader.inTurn };
  }

  #readerOf(host: string): PacedReader {
    const known = this.#readers.get(host) ?? new PacedReader(this.#options.process.clock);
    this.#readers.set(host, known);
    return known;
  }

  /** Connects a simulated stream to the production code that serves streams. */
  #serve<Up, Down>(
    connection: Connection<Up, Down>,
    weigh: (message: Down) => number,
    handlers: Pick<ConversationOptions<Up, Down>, 'onFirst' | 'onMessage' | 'onEnd'>,
  ): End<Up> {
    const { sim, process, flow } = this.#options;
    const understood =
      (handle: (message: Up, stream: ServedStream<Down>) => void) =>
      (message: Up, stream: ServedStream<Down>) => {
        try {
          handle(message, stream);
        } catch (error) {
          if (koiReason(error)?.reason !== 'NAME_TAKEN') {
            sim.violate('every message is understood', `${this.#options.name}: ${error}`);
          }
          throw error;
        }
      };
    const conversation = converse<Up, Down>({
      onFirst: understood(handlers.onFirst),
      onMessage: understood(handlers.onMessage),
      clock: process.clock,
      capacity: flow.capacity,
      onEnd(stream) {
        connection.closeServer();
        handlers.onEnd(stream);
      },
    });
    pump({
      sim,
      process,
      flow,
      outbox: conversation.outbox,
      exit: connection.down,
      bytesOf: weigh,
      onWritten: () => connection.closeServer(),
    });
    return {
      onMessage: (message) => conversation.receive(message),
      onEnd: () => conversation.finish(),
    };
  }

  /** The packet replaces an earlier one of the same `kind` that has not been written yet. */
  reply(to: string, packet: PeerPacket, kind: string | undefined): boolean {
    return this.#callers.get(to)?.send(packet, kind) ?? false;
  }

  assign(runner: string, assignment: Assignment, group?: string): void {
    const packet = this.#options.codec.assignment(assignment);
    const stream = this.#attached.get(keyOf(runner, assignment.session, group));
    stream?.send({ kind: 'assignment', assignment: packet }, 'assignment');
  }

  heard({ runner, session, group, number, fewer }: HeardReport): void {
    const stream = this.#attached.get(keyOf(runner, session, group));
    stream?.send({ kind: 'heard', number, fewer }, 'heard');
  }

  refuse(runner: string, session: string, reason: string, group?: string): void {
    const key = keyOf(runner, session, group);
    const stream = this.#attached.get(key);
    this.#attached.delete(key);
    stream?.refuse(koiError('SESSION_TAKEN', reason));
  }

  /** Writes everything that waits on each stream, and closes the streams. */
  end(): void {
    for (const stream of this.#callers.values()) stream.end();
    for (const stream of this.#attached.values()) stream.end();
  }
}

function keyOf(runner: string, session: string, group = ''): string {
  return `${runner} ${group} ${session}`;
}
