// Takes the snapshot of a simulated Redis server, as the agent's observer does.

import type { Probe } from '../../../services/agent/src/core/facts/check.ts';
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import { peersOf } from '../../../services/agent/src/core/rules/check-table.ts';
import type {
  RedisServer,
  RedisSnapshot,
} from '../../../services/agent/src/redis/core/snapshot.ts';
import { type Work, waitFor } from '../database/timed-work.ts';
import { answerOf, unanswered } from './redis-answers.ts';
import type { RedisHost } from './redis-host.ts';

/** What a call tells the agent beside its invocation. */
export type CallFacts = Pick<RedisSnapshot, 'needed' | 'successor'>;

const ANSWER_MAX = 1_000;
const LOG_IN_EVERY = 2_000;

export class SimRedisObserver {
  readonly #host: RedisHost;
  /** The last logins by address, also at this host's own server. */
  readonly #logins = new Map<string, Probe>();

  constructor(host: RedisHost) {
    this.#host = host;
  }

  *observe(invocation: Invocation, call: CallFacts, timeout: number): Work<RedisSnapshot> {
    const host = this.#host;
    const server = yield* this.#look(Math.min(timeout, ANSWER_MAX));
    const { run, network } = host;
    const given = run.server?.acceptsOldPassword ? 'both' : 'given';
    if (server.kind === 'stopped') this.#logins.clear();
    return {
      ...call,
      settings: host.settings,
      pending: [],
      warnings: [],
      server,
      loaded: run.loaded && {
        age: network.now - run.loaded.at,
        isFromAof: run.loaded.isFromAof,
        point: run.startPoint,
      },
      promotion: run.promotion,
      unreachedMaster: run.unreached && {
        epoch: run.unreached.epoch,
        age: network.now - run.unreached.at,
      },
      lastSource: run.source ?? '',
      hasForeignData: run.isForeign === true,
      mayHaveOwnWrites: run.wasWritable === true,
      wantsAof: host.configuration.wantsAof,
      nextFiles: new Map(),
      password: host.login === host.password ? given : 'new',
      probes: {
        client: server.kind === 'answering' ? this.#logIn(invocation.host) : undefined,
        logins: new Map(peersOf(invocation).map((name) => [name, this.#logIn(name)])),
        rights: undefined,
        master: undefined,
      },
    };
  }

  *#look(timeout: number): Work<RedisServer> {
    const host = this.#host;
    const { server } = host;
    yield* waitFor(host.network, () => host.tryOwnServer() !== 'mute', timeout);
    if (!server.isRunning) return { kind: 'stopped', hasEnded: host.run.server !== undefined };
    const silence = host.tryOwnServer();
    if (silence !== undefined) return unanswered(silence, server.blockage === 'stall');
    return {
      kind: 'answering',
      ...answerOf(server, host.network.now),
      config: new Map(server.config),
      hasRoom: !server.disk.isFull,
    };
  }

  #logIn(address: string): Probe {
    const { login, network } = this.#host;
    const before = this.#logins.get(address);
    if (before !== undefined && network.now < before.triedAt + LOG_IN_EVERY) return before;
    const peer = this.#host.peerAt(address, login);
    let probe: Probe = { triedAt: network.now };
    if (peer.kind === 'silent') {
      const kind = peer.silence === 'denied' || peer.silence === 'full' ? 'refused' : 'silent';
      const since = before?.failure?.kind === kind ? before.failure.since : network.now;
      probe = { ...probe, failure: { kind, why: peer.why, since } };
    }
    this.#logins.set(address, probe);
    return probe;
  }
}
