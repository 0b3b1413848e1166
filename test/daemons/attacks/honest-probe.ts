// Measures the effect of an attack on an honest client: a passive runner sends many reports a second to one
// elector over TLS, and measures how long each answer takes.
import { randomUUID } from 'node:crypto';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type AttachRequestSchema, RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { PROTOCOL } from '@koi/lib/base/version';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { Outbox } from '@koi/lib/rpc/outbox';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import type { DialTls } from '@koi/lib/tls/tls-dial';

/** How often it sends a report. */
const EVERY: Duration = 20;

/** The name in its certificate. */
export const PROBE = 'probe';

type Request = MessageInitShape<typeof AttachRequestSchema>;

export interface ProbeOptions {
  readonly cluster: string;
  readonly address: string;
  readonly tls: DialTls;
}

/** The delays of the answers. */
export interface Lateness {
  readonly p50: Duration;
  readonly p99: Duration;
  readonly worst: Duration;
  readonly answers: number;
  /** How often its stream was lost. */
  readonly lost: number;
}

export class HonestProbe {
  readonly #options: ProbeOptions;
  readonly #stop = new AbortController();
  readonly #sent = new Map<bigint, Instant>();
  #late: Duration[] = [];
  #number = 0n;
  #lost = 0;
  #running: Promise<void> = Promise.resolve();

  constructor(options: ProbeOptions) {
    this.#options = options;
  }

  /** Resolves when it is connected and has got an answer. */
  async start(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#running = this.#attach(resolve);
      this.#running.then(() => reject(new Error('the probe was not answered')), reject);
    });
  }

  /** Discards the measurements so far. */
  begin(): void {
    this.#late = [];
    this.#lost = 0;
  }

  /** Returns the measurements. A report without an answer counts with its age. */
  read(): Lateness {
    const now = performance.now();
    const waiting = [...this.#sent.values()].map((at) => now - at);
    const late = [...this.#late, ...waiting].toSorted((one, other) => one - other);
    const at = (share: number) => late[Math.floor(share * (late.length - 1))] ?? 0;
    return {
      p50: at(0.5),
      p99: at(0.99),
      worst: at(1),
      answers: this.#late.length,
      lost: this.#lost,
    };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running.catch(() => {});
  }

  async #attach(answered: () => void): Promise<void> {
    const { address, tls, cluster } = this.#options;
    const { signal } = this.#stop;
    const channel = openChannel(address, { tls });
    const requests = new Outbox<Request>({ capacity: 10_000 });
    const session = randomUUID();
    const hello = { cluster, runner: PROBE, protocol: PROTOCOL, digest: 'none', session };
    requests.push({ message: { case: 'hello', value: hello } });
    const timer = setInterval(() => this.#report(requests), EVERY);
    try {
      const client = openClient(grpcDefinition(RunnerService), channel);
      for await (const { message } of client.attach(requests, { signal })) {
        if (message.case !== 'assignment' && message.case !== 'heard') continue;
        this.#hear(message.value.number);
        answered();
      }
    } finally {
      this.#lost += signal.aborted ? 0 : 1;
      clearInterval(timer);
      requests.close();
      channel.close();
    }
  }

  #report(requests: Outbox<Request>): void {
    this.#number += 1n;
    const value = {
      number: this.#number,
      state: RunnerState.LIVE,
      mode: RunnerMode.PASSIVE,
      uptime: { seconds: 1n, nanos: 0 },
    };
    this.#sent.set(this.#number, performance.now());
    requests.push({ message: { case: 'report', value } });
  }

  /** An answer confirms all earlier reports too, because a newer answer replaces an unsent one. */
  #hear(number: bigint): void {
    const now = performance.now();
    for (const [sent, at] of this.#sent) {
      if (sent > number) break;
      this.#late.push(now - at);
      this.#sent.delete(sent);
    }
  }
}
