// Performs the steps that MariaDB and MySQL take in their own way. The agent's real rules decide about the relay log,
// a copy and a promotion.
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import type { Source } from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import type { Findings } from '../../../services/agent/src/core/synchronous/facts/step.ts';
import { isReleaseStillSafe } from '../../../services/agent/src/mysql/core/chore-rules.ts';
import type { GtidForm } from '../../../services/agent/src/mysql/core/gtid-form.ts';
import { MARIADB_GTIDS } from '../../../services/agent/src/mysql/core/mariadb-gtids.ts';
import {
  decideFirstPrimary,
  decidePromotion,
  type PromotionFacts,
} from '../../../services/agent/src/mysql/core/promote-rules.ts';
import { fateAtSourceChange } from '../../../services/agent/src/mysql/core/relay-log-fate.ts';
import type { MysqlStep } from '../../../services/agent/src/mysql/core/rules.ts';
import { decideStandbyFate } from '../../../services/agent/src/mysql/core/standby-fate-rules.ts';
import { type Result, ServerSteps } from './server-steps.ts';
import type { MysqlServer } from './sim-mysql-server.ts';
import type { SimServer } from './sim-server.ts';
import type { Work } from './timed-work.ts';

/** How long a change of the source waits for the other server and for the relay log, and how long in a status. */
const FOLLOWS_WITHIN = 1_000;
const FOLLOWS_IN_STATUS_WITHIN = 500;

/** How long the last statements of a promotion or a demotion take on a busy server. */
const BUSY_FOR = 300;

/** The share of old primaries that start as MariaDB does. */
const MARIADB_SHARE = 0.5;

export class MysqlSteps extends ServerSteps<MysqlServer, MysqlStep> {
  protected *take(step: MysqlStep, invocation: Invocation): Work<Result> {
    const { server } = this;
    const { action, master, timeLimit } = invocation;
    const timeout = action === 'status' ? FOLLOWS_IN_STATUS_WITHIN : FOLLOWS_WITHIN;
    switch (step.kind) {
      case 'start-server':
        if (this.primary(master?.name) && this.random.chance(MARIADB_SHARE))
          server.dropUnfinished();
        yield* this.takeCommon(step, invocation);
        yield* this.waitFor(() => server.answers || server.state === 'stopped', timeLimit / 2);
        return {};
      case 'follow':
        yield* this.#follow(step.source, timeout);
        return {};
      case 'follow-again':
        server.followAgain(step.source, this.primary(step.source.host)?.served);
        return {};
      case 'fetch':
        yield* this.#fetch(step.host, timeout);
        return {};
      case 'catch-up':
        yield* this.#catchUp(step.host, timeout);
        return {};
      case 'compare':
        return yield* this.#compare(master?.name, step.timeout);
      case 'set-confirmers':
        if (step.synchronousStandbys.needed > 1)
          return { failure: 'the server waits for only one standby' };
        server.setSynchronousStandbys(step.synchronousStandbys);
        return {};
      case 'make-first':
        return yield* this.#makeFirst(invocation);
      case 'promote':
        return yield* this.#promote(invocation);
      case 'demote':
        return yield* this.#demote(step.timeout, invocation);
      case 'unblock-replay':
        if (server.blocker?.kind === 'query') server.blocker = undefined;
        return yield* this.takeCommon(step, invocation);
      case 'chore':
        if (step.name !== 'releases-commits') return yield* this.takeCommon(step, invocation);
        if (
          server.state === 'primary' &&
          isReleaseStillSafe(`${server.lookedAt}`, `${server.memory}`)
        )
          server.releaseCommits();
        return {};
      default:
        return yield* this.takeCommon(step, invocation);
    }
  }

  /** The server of a host, if it lets this one in. */
  #peer(host: string): SimServer | undefined {
    const other = this.servers.reach(this.server, host);
    return other?.answers && other.admits(this.server) ? other : undefined;
  }

  /** Waits for a server that has everything that is here, and for the end of the own relay log. */
  *#awaitSource(find: () => SimServer | undefined, timeout: number): Work<SimServer | undefined> {
    const { server } = this;
    server.isPaused = false;
    const isReady = () => server.state === 'standby' && server.execution !== 'busy';
    yield* this.waitFor(() => isReady() && find() !== undefined, timeout);
    const other = find();
    if (other === undefined || server.state !== 'standby') return undefined;
    const fate = fateAtSourceChange(this.#gtids, {
      execution: server.execution,
      received: `${server.memory}`,
      source: {
        executed: `${other.served}`,
        writer: other.name,
        isReadOnly: other.state !== 'primary',
      },
    });
    return fate === 'keep' ? undefined : other;
  }

  /** A list of transactions is the number of its last record here. */
  get #gtids(): GtidForm {
    const { tree } = this.servers;
    return { ...MARIADB_GTIDS, contains: (whole, part) => tree.has(Number(whole), Number(part)) };
  }

  *#follow(source: Source | undefined, timeout: number): Work<void> {
    if (source === undefined) {
      this.server.isPaused = false;
      this.server.follow(undefined);
      return;
    }
    const master = yield* this.#awaitSource(() => this.primary(source.host), timeout);
    if (master !== undefined) this.server.followPrimary(source, master.served);
  }

  *#fetch(host: string, timeout: number): Work<void> {
    const other = yield* this.#awaitSource(() => this.#peer(host), timeout);
    if (other !== undefined) this.server.follow({ host, epoch: undefined });
  }

  *#catchUp(host: string, timeout: number): Work<void> {
    const { server } = this;
    yield* this.waitFor(() => this.#peer(host) !== undefined, timeout);
    const end = this.#peer(host)?.served;
    if (end === undefined) return;
    const hasAll = () => this.servers.tree.has(server.memory, end);
    if (!hasAll()) {
      yield* this.#fetch(host, timeout);
      yield* this.waitFor(hasAll, timeout);
      server.follow(undefined);
    }
    if (hasAll()) server.beWhole();
  }

  /** It goes by the server's own transactions, executed or not. */
  *#compare(master: string | undefined, timeout: number): Work<Findings> {
    const { server, servers } = this;
    yield* this.waitFor(() => this.ask(master) !== 'early', timeout);
    const other = this.primary(master);
    if (other === undefined) return { finding: this.ask(master), detail: 'no login' };
    const { rule, move } = decideStandbyFate({
      isContained: servers.tree.has(other.served, server.memory),
      lacksLog: !other.continues(server.memory),
      hasBacklog: server.execution === 'busy',
      // Only real servers have these.
      isPaused: false,
      repeatedError: undefined,
      needsRelayLog: false,
      receiveError: undefined,
    });
    servers.log(server, `${rule}: ${move.finding}`);
    return move;
  }

  *#makeFirst(invocation: Invocation): Work<Result> {
    const { server, servers } = this;
    const { rule, move } = decideFirstPrimary({
      wasReplica: false,
      hasDatabase: server.data.identity !== undefined,
      data: 'the data directory',
      initialize: 'mariadb-install-db',
    });
    servers.log(server, `${rule}: ${move.kind}`);
    if (move.kind === 'refuse') return { failure: move.why, isHarmless: true };
    if (server.state === 'stopped')
      yield* this.take({ kind: 'start-server', source: undefined }, invocation);
    return yield* this.#promote(invocation);
  }

  *#promote({ needed, epoch, timeLimit }: Invocation): Work<Result> {
    const { server, servers } = this;
    let facts: PromotionFacts = {
      server: 'MariaDB',
      synchronousStandbys: server.configuration.wanted.synchronousStandbys,
      needsPosition: needed !== undefined,
    };
    while (server.state === 'standby') {
      const { rule, move } = decidePromotion(facts);
      servers.log(server, `${rule}: ${move.kind}`);
      if (move.kind === 'refuse') return { failure: move.why, isHarmless: true };
      if (move.kind === 'promote') {
        server.roleChange = { to: 'primary', epoch };
        if (server.configuration.isBusy) {
          server.beginHistory(epoch);
          yield BUSY_FOR;
        }
        if (server.state !== 'standby') break;
        server.promote(epoch);
        return {};
      }
      server.isPaused = false;
      server.follow(undefined);
      yield* this.waitFor(() => server.execution !== 'busy', timeLimit / 3);
      facts = { ...facts, execution: { state: server.execution, error: 'a duplicate key' } };
    }
    return { failure: 'it is no standby' };
  }

  *#demote(timeout: number, { epoch }: Invocation): Work<Result> {
    const { server } = this;
    server.roleChange = { to: 'standby', epoch };
    server.idleUntil = this.servers.now + timeout;
    const isPending = () => server.state === 'primary' && server.answered !== server.memory;
    yield* this.waitFor(() => !isPending(), timeout);
    if (!server.answers || isPending()) return { failure: 'commits still wait for a standby' };
    server.demote();
    if (server.configuration.isBusy) yield BUSY_FOR;
    return {};
  }
}
