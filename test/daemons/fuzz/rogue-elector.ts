// A hostile elector from the elector list, as a real server: it answers a real runner and a real elector with
// generated messages. Outdated messages, and those for others, must not start any script, and no message may
// end a daemon.

import { readFileSync } from 'node:fs';
import { createSecureServer, type Http2SecureServer, type ServerHttp2Stream } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { ConverseResponseSchema } from '@koi/gen/koi/election/v1/election_service_pb';
import {
  AssignmentSchema,
  AttachRequestSchema,
  Target,
  WelcomeSchema,
} from '@koi/gen/koi/runner/v1/runner_service_pb';
import { until } from '@koi/lib/base/until.fixture';
import { PROTOCOL } from '@koi/lib/base/version';
import type { TestPki } from '../cluster/test-pki.ts';
import type { HostileTally } from './hostile-tally.ts';
import type { LiveMessage } from './live-message.ts';
import { framed, MessageDecoder } from './message-frames.ts';
import {
  attachBytes,
  fateOfAnswer,
  fateOfReply,
  ROGUE,
  rogueAssignments,
  rogueResponses,
  TERM,
} from './rogue-answer.ts';

/** How long a runner may take to carry out the one valid assignment, in milliseconds. */
const OBEYING = 4_000;

/** After this many messages on a stream it pauses for this many milliseconds. */
const BATCH = 25;
const BREATH = 50;

/** The share of messages that end a stream. It is small, because a daemon waits longer before each new attempt. */
const ENDING_SHARE = 0.004;

export interface RogueElectorOptions {
  readonly pki: TestPki;
  readonly cluster: string;
  readonly seed: number;
  readonly tally: HostileTally;
  /** Whether more messages are needed. */
  readonly wanted: () => boolean;
}

/** A stream that a daemon has opened. Messages are written directly, because koi's own server would not send them. */
class Answering {
  readonly #stream: ServerHttp2Stream;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
    stream.on('error', () => {});
    stream.respond({ ':status': 200, 'content-type': 'application/grpc+proto' });
  }

  get over(): boolean {
    return this.#stream.destroyed || this.#stream.closed;
  }

  /** Resolves when the transport accepts more data, or the stream has ended. */
  async say(bytes: Uint8Array): Promise<void> {
    if (this.over || this.#stream.write(framed(bytes))) return;
    await new Promise<void>((resolve) => {
      this.#stream.once('drain', resolve).once('close', resolve);
    });
  }

  close(): void {
    this.#stream.close();
  }
}

export class RogueElector {
  readonly #options: RogueElectorOptions;
  readonly #server: Http2SecureServer;
  /** How often a runner has opened a stream. */
  attached = 0;
  /** From now on a runner may get valid assignments. */
  obeyed = false;

  constructor(options: RogueElectorOptions) {
    const { ca, certificate, key } = options.pki.tlsOf(ROGUE);
    this.#options = options;
    this.#server = createSecureServer({
      ca: readFileSync(ca),
      cert: readFileSync(certificate),
      key: readFileSync(key),
      minVersion: 'TLSv1.3',
      requestCert: true,
    });
    this.#server.on('sessionError', () => {});
    this.#server.on('stream', (stream: ServerHttp2Stream, headers) => {
      const converses = headers[':path']?.endsWith('/Converse') === true;
      const answering = converses ? this.#converse(stream) : this.#attach(stream);
      answering.catch(() => stream.destroy());
    });
  }

  listen(port: number): Promise<void> {
    return new Promise((resolve) => this.#server.listen(port, '127.0.0.1', resolve));
  }

  close(): void {
    this.#server.close();
  }

  /** The messages to a runner: first one valid assignment, then invalid ones, and finally any. */
  async #attach(stream: ServerHttp2Stream): Promise<void> {
    const answering = new Answering(stream);
    const heard = { session: '', report: 0n };
    readReports(stream, heard).catch(() => {});
    await until(() => heard.session !== '' || answering.over);
    this.attached += 1;
    const welcome = { elector: ROGUE, protocol: PROTOCOL, version: 'rogue' };
    await answering.say(attachBytes({ case: 'welcome', value: create(WelcomeSchema, welcome) }));
    const order = { term: TERM, sequence: 1n, session: heard.session, target: Target.STANDBY };
    await answering.say(
      attachBytes({ case: 'assignment', value: create(AssignmentSchema, order) }),
    );
    await delay(OBEYING);
    const messages = rogueAssignments(this.#options.seed + this.attached, () =>
      this.obeyed ? { ...heard } : undefined,
    );
    await this.#speak(answering, messages, fateOfAnswer);
  }

  async #converse(stream: ServerHttp2Stream): Promise<void> {
    const answering = new Answering(stream);
    stream.resume();
    const { cluster, seed } = this.#options;
    const introduction = {
      cluster,
      name: ROGUE,
      protocol: PROTOCOL,
      version: 'rogue',
      digest: 'd',
    };
    const message = { case: 'welcome' as const, value: { introduction } };
    const welcome = create(ConverseResponseSchema, { term: 1n, message });
    await answering.say(toBinary(ConverseResponseSchema, welcome));
    await this.#speak(answering, rogueResponses(seed), fateOfReply);
  }

  /** Sends messages as fast as they are read, with short pauses. Those that end the stream are rare. */
  async #speak(
    answering: Answering,
    messages: AsyncGenerator<Uint8Array, never>,
    fateOf: (bytes: Uint8Array) => LiveMessage['fate'],
  ): Promise<void> {
    const { tally, wanted } = this.#options;
    let ending = 0;
    for (let said = 0; wanted() && !answering.over;) {
      const bytes = (await messages.next()).value;
      const fate = fateOf(bytes);
      if (fate !== 'taken') {
        ending += ENDING_SHARE;
        if (ending < 1) continue;
        ending -= 1;
      }
      await answering.say(bytes);
      tally.note(fate);
      said += 1;
      if (said % BATCH === 0) await delay(BREATH);
    }
    answering.close();
  }
}

/** Reads the session and the newest report of the connected runner. */
async function readReports(
  stream: ServerHttp2Stream,
  heard: { session: string; report: bigint },
): Promise<void> {
  const decoder = new MessageDecoder();
  for await (const bytes of stream) {
    for (const request of decoder.write(bytes)) {
      const { message } = fromBinary(AttachRequestSchema, request);
      if (message.case === 'hello') heard.session = message.value.session;
      if (message.case === 'report') heard.report = message.value.number;
    }
  }
}
