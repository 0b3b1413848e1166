// Decides when an elector stands for leader, which electors it asks first, and to which ones it defers (P4, P5). Asking
// is called a probe. It uses up no term and disturbs no leader.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Prospect } from '../facts/message.ts';
import { majority, type Peer, rankOf } from './peers.ts';
import type { ElectorDependencies } from './voter.ts';

/** P4: an elector with rank r waits for r times this many heartbeats after it is free to stand. */
export const STAGGER_HEARTBEATS = 0.15;
/** P5: a probe waits this long for replies. */
export const PROBE_HEARTBEATS = 0.5;
/** P5: a candidate that was answered waits this long for the answering elector's claim. */
export const DEFER_HEARTBEATS = 1.5;
/** P5: after a reply has missed its probe, probes and deference last this much longer, until there is a leader. */
export const LATE_HEARTBEATS = 2;
/** P5: after a failed probe the next one starts within this time. */
export const RETRY_HEARTBEATS = 1;

/** One round of asking the other electors whether they would grant a term. */
interface Probe {
  readonly number: number;
  readonly endsAt: Instant;
  readonly asked: ReadonlySet<string>;
  readonly awaited: readonly string[];
  readonly replies: Map<string, { readonly wouldGrant: boolean; readonly freeAt: Instant }>;
}

export class Candidacy {
  readonly #dependencies: ElectorDependencies;
  /** Called when a majority would grant a claim. Its term must be above all terms that were reported. */
  readonly #onWon: (now: Instant) => void;
  /** P4: how long this elector waits before it stands, because of its rank. */
  readonly #stagger: number;
  /** The number of the last probe. */
  #number = 0;
  #probe: Probe | undefined;
  #freeSince: Instant | undefined;
  /** No probe starts before this time: the last one failed, and an earlier one would fail too. */
  #retryAt: Instant = LONG_AGO;
  /** The elector neither stands nor answers before this time, because its claim failed (P6) or it resigned (P8). */
  #pausedUntil: Instant = LONG_AGO;
  #deferUntil: Instant | undefined;
  /**
   * The electors to which this round defers, and those that did not claim in the last round, so this one does not defer
   * to them (P5).
   */
  #deferredTo = new Set<string>();
  #passedOver = new Set<string>();
  #stopping = false;
  /** The number of the last probe that has failed. */
  #failed = 0;
  /** P5: the last term with a leader when a reply to a failed probe came. */
  #lateAfter: number | undefined;

  constructor(dependencies: ElectorDependencies, onWon: (now: Instant) => void) {
    const { options } = dependencies;
    this.#dependencies = dependencies;
    this.#onWon = onWon;
    this.#stagger = rankOf(options, options.name) * STAGGER_HEARTBEATS * options.times.heartbeat;
  }

  get probing(): boolean {
    return this.#probe !== undefined;
  }

  /** P4: whether this elector may stand for leader, apart from the wait for its rank. */
  canStand(now: Instant): boolean {
    return (
      !this.#stopping &&
      now >= this.#pausedUntil &&
      this.#dependencies.voter.objection(this.#dependencies.options.name, now) === undefined &&
      this.#dependencies.voter.binding.to(now) === undefined &&
      this.#dependencies.peers.leader(now) === undefined &&
      this.#dependencies.peers.reachesMajority(now) &&
      !this.#dependencies.peers.isShutOut(now) &&
      this.#dependencies.voter.disk.sound(now)
    );
  }

  /** P6, P8: the elector neither stands nor answers until then. */
  pause(until: Instant): void {
    this.#pausedUntil = until;
    this.reset();
  }

  /** P7: the elector stands again without a pause. */
  standAtOnce(now: Instant): void {
    this.#pausedUntil = LONG_AGO;
    this.reset();
    if (this.canStand(now)) this.#start(now);
  }

  /** The elector is stopping normally, and stands no more. */
  stop(): void {
    this.#stopping = true;
    this.reset();
  }

  /** Ends any probe of ours, for example because an elector was granted a term, or leads. */
  reset(): void {
    this.#probe = undefined;
    this.#deferUntil = undefined;
    this.#deferredTo = new Set();
    this.#passedOver = new Set();
    this.#freeSince = undefined;
    this.#retryAt = LONG_AGO;
  }

  /** Handles what time alone changes while this elector neither claims nor leads. */
  expire(now: Instant): void {
    if (!this.canStand(now)) {
      if (this.#freeSince !== undefined) this.reset();
      return;
    }
    this.#freeSince ??= now;
    if (this.#probe !== undefined) {
      if (now >= this.#probe.endsAt) this.#evaluate(this.#probe, now);
    } else if (this.#deferUntil !== undefined) {
      if (now >= this.#deferUntil) this.#passOver(now);
    } else if (now >= Math.max(this.#freeSince + this.#stagger, this.#retryAt)) {
      this.#start(now);
    }
  }

  /** P5: starts another probe, which does not defer to the electors that answered and did not claim. */
  #passOver(now: Instant): void {
    const names = [...this.#deferredTo].join(', ');
    this.#dependencies.outputs.log(
      'warn',
      `${names} ranks higher and responded, but did not try to become leader: asking again without waiting for it`,
    );
    this.#passedOver = this.#deferredTo;
    this.#deferredTo = new Set();
    this.#deferUntil = undefined;
    this.#start(now);
  }

  #start(now: Instant): void {
    this.#number = this.#dependencies.peers.nextProbe();
    const asked = this.#dependencies.peers.reached(now);
    const probe: Probe = {
      number: this.#number,
      endsAt: now + this.#waitOf(PROBE_HEARTBEATS),
      asked: new Set(asked.map(({ name }) => name)),
      // P8: the reply of an elector that has resigned counts, but the probe does not wait for it.
      awaited: asked.filter((peer) => now >= peer.resignedUntil).map(({ name }) => name),
      replies: new Map(),
    };
    this.#probe = probe;
    this.#dependencies.outputs.markChanged();
    for (const { name } of asked) {
      this.#dependencies.outputs.send(name, { kind: 'election', probe: this.#number });
    }
    if (asked.length === 0) this.#evaluate(probe, now);
  }

  /** P5: how long to wait for other electors. Slow hosts would miss every probe of the usual length. */
  #waitOf(heartbeats: number): Duration {
    const { voter, options } = this.#dependencies;
    const more = this.#lateAfter === voter.lastLedTerm ? LATE_HEARTBEATS : 0;
    return (heartbeats + more) * options.times.heartbeat;
  }

  #noteLateness({ probe }: Prospect, now: Instant): void {
    if (probe <= this.#failed && this.canStand(now))
      this.#lateAfter = this.#dependencies.voter.lastLedTerm;
  }

  /** Replies to an elector that asks whether we would grant it a term. */
  onElection(from: Peer, number: number, now: Instant): void {
    const prospect = this.#prospectFor(from, number, now);
    // P4: a higher-ranked elector with the same digest answers if it could stand, and stands at once.
    const answers = this.#dependencies.peers.outranks(from) === true && this.canStand(now);
    this.#dependencies.outputs.send(from.name, {
      kind: answers ? 'answer' : 'prospect',
      ...prospect,
    });
    if (!answers) return;
    this.#freeSince ??= now;
    if (this.#probe === undefined && this.#deferUntil === undefined) this.#start(now);
  }

  #prospectFor(from: Peer, probe: number, now: Instant): Prospect {
    const reason = this.#dependencies.voter.objection(from.name, now);
    return {
      probe,
      wouldGrant: reason === undefined,
      reason,
      boundTo: this.#dependencies.voter.binding.to(now),
      boundFor: this.#dependencies.voter.occupiedFor(from.name, now),
      highestTerm: this.#dependencies.voter.highestTerm,
    };
  }

  /** Records a reply to our probe, and evaluates the probe once enough replies have arrived. */
  onProspect(from: Peer, prospect: Prospect, now: Instant): void {
    this.#dependencies.voter.tell(prospect.highestTerm);
    this.#noteLateness(prospect, now);
    const probe = this.#probe;
    if (probe === undefined || prospect.probe !== probe.number || !probe.asked.has(from.name))
      return;
    const { wouldGrant, boundFor } = prospect;
    const freeAt = !wouldGrant && boundFor > 0 ? now + boundFor : NEVER;
    probe.replies.set(from.name, { wouldGrant, freeAt });
    const all = probe.replies.size === probe.asked.size;
    const awaited = probe.awaited.every((name) => probe.replies.has(name));
    if (all || (awaited && this.#missing(probe) <= 0)) this.#evaluate(probe, now);
  }

  /** P5: defers to a higher-ranked elector that stands itself, unless it failed to claim in the last round. */
  onAnswer(from: Peer, prospect: Prospect, now: Instant): void {
    this.#noteLateness(prospect, now);
    if (prospect.probe !== this.#number) return;
    if (this.#passedOver.has(from.name)) {
      this.onProspect(from, prospect, now);
      return;
    }
    this.#dependencies.voter.tell(prospect.highestTerm);
    if (this.#probe === undefined && this.#deferUntil === undefined) return;
    this.#probe = undefined;
    this.#deferredTo.add(from.name);
    this.#deferUntil ??= now + this.#waitOf(DEFER_HEARTBEATS);
    this.#dependencies.outputs.markChanged();
  }

  /**
   * P6: ends a probe in which this elector did not have to defer. Claims a term if a majority would grant it, otherwise
   * schedules a retry.
   */
  #evaluate(probe: Probe, now: Instant): void {
    this.#probe = undefined;
    this.#passedOver = new Set();
    this.#dependencies.outputs.markChanged();
    if (!this.canStand(now)) return;
    const missing = this.#missing(probe);
    if (missing <= 0) {
      this.reset();
      this.#onWon(now);
      return;
    }
    this.#failed = probe.number;
    this.#retryAt = this.#retryTime(probe, missing, now);
  }

  /** How many more electors would have to grant. */
  #missing(probe: Probe): number {
    const willing = [...probe.replies.values()].filter((reply) => reply.wouldGrant).length;
    return majority(this.#dependencies.options) - 1 - willing;
  }

  /** P5: when enough of the refusing electors will be free, as they reported, but within a heartbeat. */
  #retryTime(probe: Probe, missing: number, now: Instant): Instant {
    const freeAt = [...probe.replies.values()].map((reply) => reply.freeAt).sort((a, b) => a - b);
    const enough = freeAt[missing - 1] ?? NEVER;
    return Math.min(enough, now + RETRY_HEARTBEATS * this.#dependencies.options.times.heartbeat);
  }

  deadlines(): readonly Instant[] {
    const own = [this.#pausedUntil, this.#probe?.endsAt ?? NEVER, this.#deferUntil ?? NEVER];
    if (
      this.#freeSince !== undefined &&
      this.#probe === undefined &&
      this.#deferUntil === undefined
    ) {
      own.push(Math.max(this.#freeSince + this.#stagger, this.#retryAt));
    }
    return own;
  }
}
