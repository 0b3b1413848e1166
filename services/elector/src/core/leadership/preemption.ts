// P9: lets a returning elector of higher rank ask the leader to hand over, if the configuration has `preempt`. It asks
// only after it has heard a majority for a minute, and only if a majority would grant it.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Prospect } from '../facts/message.ts';
import { PROBE_HEARTBEATS } from './candidacy.ts';
import { majority, type Peer } from './peers.ts';
import type { ElectorDependencies } from './voter.ts';

/** P9: how long a majority must be heard without a break first, and the shortest time between two handovers. */
export const PREEMPT_INTERVAL: Duration = 60_000;

interface Probe {
  readonly number: number;
  readonly endsAt: Instant;
  readonly leader: Peer;
  readonly asked: ReadonlySet<string>;
  readonly willing: Map<string, boolean>;
}

export class Preemption {
  readonly #dependencies: ElectorDependencies;
  #heardSince: Instant | undefined;
  #askedAt: Instant = LONG_AGO;
  #probe: Probe | undefined;

  constructor(dependencies: ElectorDependencies) {
    this.#dependencies = dependencies;
  }

  /** Handles what time alone changes while this elector neither claims nor leads. */
  expire(now: Instant): void {
    if (!this.#dependencies.options.preempt) return;
    const leader = this.#preemptableLeader(now);
    if (!this.#dependencies.peers.hearsMajority(now)) this.#heardSince = undefined;
    else this.#heardSince ??= now;
    if (leader === undefined || this.#heardSince === undefined) this.#probe = undefined;
    else if (this.#probe !== undefined && now >= this.#probe.endsAt)
      this.#evaluate(this.#probe, now);
    else if (this.#probe === undefined && now >= this.#dueAt) this.#start(leader, now);
  }

  /** Cancels any attempt to preempt. Called while this elector claims or leads, since there is no leader to replace. */
  rest(): void {
    this.#probe = undefined;
    this.#heardSince = undefined;
  }

  get #dueAt(): Instant {
    if (this.#heardSince === undefined) return NEVER;
    return Math.max(this.#heardSince, this.#askedAt) + PREEMPT_INTERVAL;
  }

  /** The current leader, if this elector ranks above it and could lead instead. */
  #preemptableLeader(now: Instant): Peer | undefined {
    const { options, peers, voter } = this.#dependencies;
    const leader = peers.leader(now);
    if (leader === undefined || peers.outranks(leader) !== true) return undefined;
    // With slow disks the change would cost the master its lease.
    if (options.electors.some(({ name }) => peers.conditionOf(name)?.slowWrite !== undefined))
      return undefined;
    const objection = voter.objection(options.name, now);
    const free = objection === undefined || voter.binding.to(now) === leader.name;
    return free && !voter.listDiffers() && voter.disk.sound(now) ? leader : undefined;
  }

  #start(leader: Peer, now: Instant): void {
    this.#askedAt = now;
    const asked = this.#dependencies.peers.reached(now).map(({ name }) => name);
    const number = this.#dependencies.peers.nextProbe();
    const endsAt = now + PROBE_HEARTBEATS * this.#dependencies.options.times.heartbeat;
    this.#probe = { number, endsAt, leader, asked: new Set(asked), willing: new Map() };
    for (const name of asked)
      this.#dependencies.outputs.send(name, { kind: 'election', probe: number });
  }

  /**
   * Records a reply to our probe. An elector counts as willing if it would grant us, or is bound only to the leader
   * that would free it.
   */
  onProspect(from: Peer, prospect: Prospect, now: Instant): void {
    const probe = this.#probe;
    if (probe === undefined || prospect.probe !== probe.number || !probe.asked.has(from.name))
      return;
    const boundToLeader = prospect.reason === 'bound' && prospect.boundTo === probe.leader.name;
    probe.willing.set(from.name, prospect.wouldGrant || boundToLeader);
    if (probe.willing.size === probe.asked.size) this.#evaluate(probe, now);
  }

  /** Ends the probe, and asks the leader to hand over if a majority is willing. */
  #evaluate(probe: Probe, now: Instant): void {
    this.#probe = undefined;
    const willing = [...probe.willing.values()].filter(Boolean).length;
    if (
      willing + 1 < majority(this.#dependencies.options) ||
      this.#preemptableLeader(now) !== probe.leader
    )
      return;
    const { name, ledTerm } = probe.leader;
    this.#dependencies.outputs.log(
      'info',
      `asking ${name} to hand over the leadership: this elector ranks higher (preempt)`,
    );
    this.#dependencies.outputs.send(name, { kind: 'handover', term: ledTerm });
  }

  deadlines(): readonly Instant[] {
    return this.#dependencies.options.preempt ? [this.#probe?.endsAt ?? this.#dueAt] : [];
  }
}
