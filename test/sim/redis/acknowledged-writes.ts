// Checks what docs/guides/redis.md guarantees about the writes that koi's masters have acknowledged.
import type { Simulation } from '../simulation/simulation.ts';
import { countOf, firstMissing, type Keys } from './redis-keys.ts';
import type { RedisServer } from './redis-server.ts';

/**
 * The "few seconds" that a promoted host may be behind: a replica's lag counts from 4 s on, a status has to see it, the
 * leader waits 1.5 s, and a master that cannot tell the leader keeps its lease for another 1.6 s. Clients make
 * so many writes in 10 s.
 */
const BEHIND_MAX = 200;

/** After so long, the value in the cluster says that a replica follows. */
const KNOWN_AFTER = 3_000;

/** A restarted server has become master with `base`, after the last master had acknowledged `last`. */
interface Setback {
  readonly base: Keys;
  readonly last: Keys;
}

export class AcknowledgedWrites {
  /** The data of the present or last master. */
  last: Keys;
  readonly #sim: Simulation;
  #setbacks: Setback[] = [];
  /** When each host has last got a link to a master. */
  readonly #linkedAt = new Map<string, number>();
  /** Whether the last master has stepped down as planned, and no server has ended since. */
  #isSwitchover = false;
  #isLossAccepted = false;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Call it often. */
  noteLink({ name, replication: { link, isLinked } }: RedisServer): void {
    if (isLinked && link) this.#linkedAt.set(name, link.since);
  }

  beginSwitchover(): void {
    this.#isSwitchover = true;
  }

  /** A failure turns a switchover into a failover. */
  noteFailure(): void {
    this.#isSwitchover = false;
  }

  /** An administrator allows the next master, and the copies of its data, to lose anything. */
  acceptLoss(): void {
    this.#isLossAccepted = true;
    this.#setbacks = [];
  }

  promoted(server: RedisServer): void {
    if (!this.#isLossAccepted) this.#checkPromotion(server);
    this.last = server.keys;
    this.#isSwitchover = false;
    this.#isLossAccepted = false;
  }

  /** A full resynchronisation replaces the data of a server by `next`. */
  replaced(server: RedisServer, next: Keys): void {
    const { name, keys } = server;
    const isProtected = this.#isProtected(server);
    // This link may end before `noteLink` sees it.
    this.#linkedAt.set(name, this.#sim.now);
    if (!isProtected || firstMissing(next, keys) === undefined) return;
    const hasMore = ({ base, last }: Setback) =>
      firstMissing(last, keys) === undefined && countOf(keys) > countOf(base);
    const setback = this.#setbacks.find(hasMore);
    if (setback === undefined) return;
    const text = `${name} had ${countOf(keys)} writes, and a master has continued with ${countOf(setback.base)}`;
    this.#sim.violate('a restarted server replaces no newer data', text);
  }

  /** The limits that the reference names. */
  #isProtected({ name, keys, loadedFrom, savesDumps }: RedisServer): boolean {
    // A server that saves nothing still has the dump of its last copy, however old.
    const isLeftover = loadedFrom !== undefined && !savesDumps;
    const isKnown = (keys?.at ?? 0) > (this.#linkedAt.get(name) ?? 0) + KNOWN_AFTER;
    return keys?.isCounted === true && isKnown && !isLeftover;
  }

  #checkPromotion({ name, keys, disk, loadedFrom, savesDumps }: RedisServer): void {
    const { last } = this;
    const missing = firstMissing(keys, last);
    if (missing === undefined || last === undefined) return;
    const text = `${name} has ${missing.count - 1} of ${last.count} writes`;
    if (this.#isSwitchover && last.isCounted)
      this.#sim.violate('a switchover loses no write', text);
    // An AOF does not show how much it has, so koi takes it for complete. So it does a dump of what an AOF had.
    const isOfAof = keys !== undefined && keys === disk.loadedAof;
    if (loadedFrom === 'dump' && !isOfAof) this.#setbacks.push({ base: keys, last });
    // After a restart, only the last dump may be left, or nothing if the servers save nothing.
    const mayBeOld = loadedFrom === 'dump' && (keys !== undefined || !savesDumps);
    if (!mayBeOld && last.count - missing.count > BEHIND_MAX)
      this.#sim.violate('no server that is far behind is promoted', text);
  }
}
