// The probes of a simulated agent: a write to the disk, a new client, and a login to each other host.

import type { Probe, Probes, Room } from '../../../services/agent/src/core/facts/check.ts';
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import type { Servers, SimServer } from './sim-server.ts';

const LOGS_IN_EVERY = 2_000;

type Failure = Omit<NonNullable<Probe['failure']>, 'since'>;

const NO_ANSWER: Failure = { kind: 'silent', why: 'it does not answer', hasWaited: true };
const NO_SPACE: Failure = { kind: 'refused', why: 'no space is left' };
const NO_ROOM: Room = { level: 'full', directory: 'the data', lacks: 'space', wanted: 2 ** 30 };
const WRONG_PASSWORD: Failure = { kind: 'refused', why: 'the password is wrong' };

export class ServerProbes {
  readonly #server: SimServer;
  readonly #servers: Servers;
  #disk: Probe | undefined;
  #client: Probe | undefined;
  readonly #logins = new Map<string, Probe>();

  constructor(server: SimServer, servers: Servers) {
    this.#server = server;
    this.#servers = servers;
  }

  refresh({ members, host }: Invocation): Probes {
    const { troubles, symptoms } = this.#server;
    const diskFailures = { hung: NO_ANSWER, full: NO_SPACE, slow: undefined };
    this.#disk = this.#after(this.#disk, troubles.disk && diskFailures[troubles.disk]);
    this.#client = this.#after(this.#client, symptoms.silentTo && NO_ANSWER);
    for (const { name } of members) {
      const before = this.#logins.get(name);
      if (name === host || (before && this.#servers.now < before.triedAt + LOGS_IN_EVERY)) continue;
      this.#logins.set(name, this.#after(before, this.#logIn(name)));
    }
    return {
      ...(troubles.lacksRoom && { room: NO_ROOM }),
      disk: this.#disk,
      client: this.#client,
      logins: this.#logins,
    };
  }

  #logIn(host: string): Failure | undefined {
    const other = this.#servers.reach(this.#server, host);
    if (!other?.answers) return NO_ANSWER;
    return other.admits(this.#server) ? undefined : WRONG_PASSWORD;
  }

  /** The probe after another attempt. */
  #after(before: Probe | undefined, failure: Failure | undefined): Probe {
    const { now } = this.#servers;
    if (failure === undefined) return { triedAt: now };
    const since = before?.failure?.kind === failure.kind ? before.failure.since : now;
    return { triedAt: now, failure: { ...failure, since } };
  }
}
