// A hostile peer with a valid certificate that sends messages on one stream to a real elector. It reopens a
// closed stream, and checks the reason for its end.
import type { ClientHttp2Session } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { ConverseRequestSchema } from '@koi/gen/koi/election/v1/election_service_pb';
import { AttachRequestSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { PROTOCOL } from '@koi/lib/base/version';
import type { Shown, Target } from '../attacks/raw-caller.ts';
import type { StreamKind } from './elector-endpoint.ts';
import type { HostileTally } from './hostile-tally.ts';
import type { LiveMessage } from './live-message.ts';
import { LiveStream, openSession } from './live-stream.ts';

/** After this many messages it pauses for this many milliseconds, which gives about 200 messages a second. */
const BATCH = 20;
const BREATH = 100;

/** How long a refusal may take on a busy machine, and the pause before the next stream, in milliseconds. */
const REFUSAL_MAX = 15_000;
const AGAIN_AFTER = 150;

/** How many of the last messages are shown after a failure. */
const SHOWN = 12;

export interface LiveSpeakerOptions {
  readonly kind: StreamKind;
  readonly cluster: string;
  readonly name: string;
  readonly session: string;
  readonly target: Target;
  readonly shown: Shown;
  readonly messages: AsyncGenerator<LiveMessage, never>;
  readonly tally: HostileTally;
  /** Whether more messages are needed. */
  readonly wanted: () => boolean;
  readonly onOffence: (text: string) => void;
}

const PATHS = {
  election: '/koi.election.v1.ElectionService/Converse',
  runner: '/koi.runner.v1.RunnerService/Attach',
} as const;

export class LiveSpeaker {
  readonly #options: LiveSpeakerOptions;
  readonly #last: Uint8Array[] = [];
  #session: ClientHttp2Session | undefined;
  #stream: LiveStream | undefined;

  constructor(options: LiveSpeakerOptions) {
    this.#options = options;
  }

  /** Sends messages until there were enough. */
  async speak(): Promise<void> {
    const { wanted, messages } = this.#options;
    for (let said = 1; wanted(); said += 1) {
      try {
        await this.#say((await messages.next()).value);
      } catch {
        // The connection has ended. It is opened again, within the daemon's limits.
        this.#session?.destroy();
        this.#session = undefined;
        await delay(AGAIN_AFTER);
      }
      if (said % BATCH === 0) await delay(BREATH);
    }
    this.#session?.destroy();
  }

  /** The last messages, to find the cause of a failure. */
  describe(): string {
    const { name, target } = this.#options;
    const last = this.#last.map((bytes) => `  ${Buffer.from(bytes.slice(0, 300)).toString('hex')}`);
    return [`${name} to port ${target.port} said last:`, ...last].join('\n');
  }

  async #say({ bytes, fate }: LiveMessage): Promise<void> {
    const { tally } = this.#options;
    const stream = await this.#open();
    this.#last.push(bytes);
    if (this.#last.length > SHOWN) this.#last.shift();
    await stream.say(bytes);
    tally.note(fate);
    if (fate === 'taken') return;
    await Promise.race([stream.ended, delay(REFUSAL_MAX)]);
    if (!stream.over) this.#options.onOffence(`a message was not refused\n${this.describe()}`);
    await delay(AGAIN_AFTER);
  }

  async #open(): Promise<LiveStream> {
    const { kind, target, shown } = this.#options;
    if (this.#stream !== undefined && !this.#stream.over) return this.#stream;
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) {
      this.#session = await openSession(target, shown);
    }
    const stream = new LiveStream(this.#session, PATHS[kind]);
    this.#stream = stream;
    stream.ended.then(({ status, text }) => this.#look(status, text)).catch(() => {});
    await stream.say(this.#hello());
    return stream;
  }

  /** A refusal must have a message, or the connection must be closed. */
  #look(status: number | undefined, text: string): void {
    if (status === undefined || status === 0) return;
    const sentence = decodeURIComponent(text);
    this.#options.tally.say(sentence);
    if (sentence.length > 10 && !/unknown server error/i.test(sentence)) return;
    this.#options.onOffence(`refused with status ${status} and "${sentence}"\n${this.describe()}`);
  }

  #hello(): Uint8Array {
    const { kind, cluster, name, session } = this.#options;
    const common = { cluster, protocol: PROTOCOL, version: 'hostile', digest: 'd' };
    if (kind === 'election') {
      const init: MessageInitShape<typeof ConverseRequestSchema> = {
        term: 1n,
        message: { case: 'hello', value: { introduction: { ...common, name } } },
      };
      return toBinary(ConverseRequestSchema, create(ConverseRequestSchema, init));
    }
    const init: MessageInitShape<typeof AttachRequestSchema> = {
      message: { case: 'hello', value: { ...common, runner: name, session } },
    };
    return toBinary(AttachRequestSchema, create(AttachRequestSchema, init));
  }
}
