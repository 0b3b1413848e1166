// A fake elector for tests of koi-admin: it serves the admin API with fixed answers, so that tests can compare the
// exact output. The test writes the messages of its streams.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  AdminService,
  type ExplainResponseSchema,
  type GetClusterResponseSchema,
  type GetNodeResponseSchema,
  type TestNotificationsResponseSchema,
  type WatchClusterResponseSchema,
  type WatchEventsResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { EventSchema, FailoverSchema, FailureSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import {
  type GetLocalResponseSchema,
  LocalService,
  type ReloadResponseSchema,
} from '@koi/gen/koi/local/v1/local_service_pb';
import { until } from '@koi/lib/base/until.fixture';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { createServer, listen } from '@koi/lib/server/server';
import type { ServiceImplementation } from 'nice-grpc';
import { Tape } from './tape.ts';

const adminDefinition = grpcDefinition(AdminService);
const localDefinition = grpcDefinition(LocalService);

/** How long a stopping fake may take, in milliseconds. */
const STOP_GRACE = 100;

type ViewInit = MessageInitShape<typeof WatchClusterResponseSchema>;
type EventsInit = MessageInitShape<typeof WatchEventsResponseSchema>;

/** The answers of a fake elector. */
export interface Answers {
  readonly cluster?: MessageInitShape<typeof GetClusterResponseSchema>;
  readonly node?: MessageInitShape<typeof GetNodeResponseSchema>;
  readonly events?: MessageInitShape<typeof EventSchema>[];
  readonly failovers?: MessageInitShape<typeof FailoverSchema>[];
  readonly failures?: MessageInitShape<typeof FailureSchema>[];
  readonly explanation?: MessageInitShape<typeof ExplainResponseSchema>;
  readonly notifications?: MessageInitShape<typeof TestNotificationsResponseSchema>;
  readonly local?: MessageInitShape<typeof GetLocalResponseSchema>;
  readonly reload?: MessageInitShape<typeof ReloadResponseSchema>;
  /** The error of every command, and of Reload. */
  readonly refusal?: Error;
  /** The error of GetCluster. */
  readonly lookRefusal?: Error;
  /** The error of each new stream. */
  readonly watchRefusal?: Error | undefined;
  /** Whether commands change nothing, because their state was reached before. */
  readonly held?: boolean;
  /** The group in which RestartService finds its service. */
  readonly group?: string;
  /** Delay of the answer to a command, in milliseconds. */
  readonly delay?: number;
}

/** A running fake elector. */
export interface FakeElector {
  /** host:port or unix:/path. */
  readonly address: string;
  /** The commands that it received. */
  readonly commands: readonly string[];
  /** Resolves when it has received this many commands. */
  received(count: number): Promise<void>;
  /** The other requests that it received. */
  readonly looks: readonly string[];
  /** Changes its answers. */
  answer(more: Answers): void;
  /** The messages of WatchCluster: the last view first, then each new one. */
  readonly views: Tape<ViewInit>;
  /** The messages of WatchEvents. */
  readonly happenings: Tape<EventsInit>;
  /** Breaks all connections, as if its process died. */
  die(): Promise<void>;
}

/** Starts a fake elector on a free port or a new socket, until the end of the test. */
export async function startFake(
  t: { teardown(end: () => Promise<void> | void): void },
  answers: Answers,
  kind: 'port' | 'socket' = 'port',
): Promise<FakeElector> {
  const fake = new Fake(answers);
  const server = createServer();
  server.add(AdminService, fake.admin());
  server.add(LocalService, fake.local());
  const folder = mkdtempSync(join(tmpdir(), 'koi-cli-'));
  const address = kind === 'port' ? '127.0.0.1:0' : `unix:${folder}/elector.sock`;
  const listener = await listen(server, address);
  let dead: Promise<void> | undefined;
  const die = () => {
    dead ??= listener.destroy();
    return dead;
  };
  t.teardown(async () => {
    await (dead ?? listener.stop(STOP_GRACE));
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    address: listener.address,
    commands: fake.commands,
    received: (count) => fake.received(count),
    looks: fake.looks,
    answer: (more) => fake.answer(more),
    views: fake.views,
    happenings: fake.happenings,
    die,
  };
}

class Fake {
  readonly commands: string[] = [];
  readonly looks: string[] = [];
  readonly views = new Tape<ViewInit>();
  readonly happenings = new Tape<EventsInit>();
  #answers: Answers;

  constructor(answers: Answers) {
    this.#answers = answers;
  }

  answer(more: Answers): void {
    this.#answers = { ...this.#answers, ...more };
  }

  async received(count: number): Promise<void> {
    await until(() => this.commands.length >= count, { what: `${count} commands arrive` });
  }

  async #take(command: string): Promise<{ revision: bigint; held: boolean }> {
    this.commands.push(command);
    const { delay = 0, refusal, held = false } = this.#answers;
    // The timer must not keep the process running after the test.
    if (delay > 0) await sleep(delay, undefined, { ref: false });
    if (refusal !== undefined) throw refusal;
    return { revision: 12n, held };
  }

  async *#play<Message>(tape: Tape<Message>, signal: AbortSignal) {
    if (this.#answers.watchRefusal !== undefined) throw this.#answers.watchRefusal;
    yield* tape.play(signal);
  }

  admin(): ServiceImplementation<typeof adminDefinition> {
    return {
      getCluster: async () => {
        if (this.#answers.lookRefusal !== undefined) throw this.#answers.lookRefusal;
        return this.#answers.cluster ?? {};
      },
      watchCluster: (_request, { signal }) => this.#play(this.views, signal),
      getNode: async ({ name }) => {
        this.looks.push(`node ${name}`);
        return this.#answers.node ?? {};
      },
      listEvents: async ({ afterNumber, since }) => {
        this.looks.push(`events after ${afterNumber} since ${since?.seconds ?? 'ever'}`);
        const { events = [], failovers = [] } = this.#answers;
        return { events: events.filter(({ number = 0n }) => number > afterNumber), failovers };
      },
      watchEvents: ({ afterNumber }, { signal }) => {
        this.looks.push(`watch events after ${afterNumber}`);
        return this.#play(this.happenings, signal);
      },
      listFailures: async ({ runner }) => {
        this.looks.push(`failures of ${runner}`);
        return { failures: this.#answers.failures ?? [] };
      },
      testNotifications: async () => this.#answers.notifications ?? {},
      explain: async ({ runner, epoch }) => {
        this.looks.push(`why ${runner} ${epoch}`);
        return this.#answers.explanation ?? {};
      },
      promoteRunner: ({ runner, force, acceptLoss }) =>
        this.#take(
          `promote ${runner}${force === true ? ' by force' : ''}${acceptLoss === true ? ' with a loss' : ''}`,
        ),
      acceptLoss: async ({ group }) => ({
        ...(await this.#take(`accept-loss ${group}`)),
        runner: 'b',
        text: 'b has the most data',
      }),
      demoteMaster: () => this.#take('demote'),
      electMaster: () => this.#take('elect'),
      setMaintenance: ({ on }) => this.#take(`maintenance ${on}`),
      startRunner: ({ runner, ungrouped }) =>
        this.#take(`start ${runner}${ungrouped ? ' ungrouped' : ''}`),
      stopRunner: ({ runner, ungrouped, force }) =>
        this.#take(`stop ${runner}${ungrouped ? ' ungrouped' : ''}${force ? ' force' : ''}`),
      restartRunners: ({ runners }) => this.#take(['restart', ...runners].join(' ')),
      restartService: async ({ service, runner }) => ({
        ...(await this.#take(`restart-service ${service} ${runner}`.trim())),
        runner: runner || 'a',
        group: this.#answers.group ?? '',
        restartOrder: 7n,
      }),
      cancelRestart: () => this.#take('cancel-restart'),
      forgetRunner: ({ runner }) => this.#take(`forget ${runner}`),
      excludeHost: ({ host, key }) => this.#take(`exclude ${host} ${key}`.trim()),
      admitHost: ({ host, key }) => this.#take(`admit ${host} ${key}`.trim()),
      forgetService: ({ service }) => this.#take(`forget-service ${service}`),
      recoverRunner: ({ runner }) => this.#take(`recover ${runner}`),
      confirmRunnerDown: ({ runner }) => this.#take(`confirm-down ${runner}`),
      reconfigure: ({ runner }) => this.#take(`reconfigure ${runner}`),
    };
  }

  local(): ServiceImplementation<typeof localDefinition> {
    return {
      getLocal: async () => this.#answers.local ?? {},
      reload: async () => {
        if (this.#answers.refusal !== undefined) throw this.#answers.refusal;
        this.commands.push('reload');
        return this.#answers.reload ?? {};
      },
    };
  }
}
