// The job that repairs the data of a simulated server, by a copy of the primary's. It checks what it leaves behind.
import type { Repair } from '../../../services/agent/src/core/facts/check.ts';
import type { Random } from '../simulation/random.ts';
import type { Servers, SimServer } from './sim-server.ts';
import { runWork, type Work, waitFor } from './timed-work.ts';

/** How long a copy takes at most, and the pause after a repair that has failed. */
export const COPIES_WITHIN = 1_500;
const RETRIES_AFTER = 1_000;

/** The primary from which a repair takes the data. */
export interface Origin {
  readonly server: SimServer;
  /** Whether it has accepted writes since the start of the repair. */
  isThere(): boolean;
}

export class ServerRepair {
  /** Undefined if no job runs. */
  state: Repair | undefined;
  hasUnprovedCopy = false;
  protected readonly server: SimServer;
  protected readonly servers: Servers;
  protected readonly random: Random;
  readonly #onEnd: () => void;
  #interrupt = () => {};

  constructor(server: SimServer, servers: Servers, random: Random, onEnd: () => void) {
    this.server = server;
    this.servers = servers;
    this.random = random;
    this.#onEnd = onEnd;
  }

  /** `findPrimary` returns the master's server, if it accepts writes and lets this host in. */
  begin(master: string | undefined, findPrimary: () => SimServer | undefined): void {
    if (this.state !== undefined) return;
    this.state = { activity: `repairs its data from ${master}`, trouble: undefined };
    this.#interrupt = runWork(this.#run(master, findPrimary), this.server, () => {
      this.state = undefined;
      this.#onEnd();
    });
  }

  end(): void {
    this.#interrupt();
    this.state = undefined;
  }

  *#run(master: string | undefined, findPrimary: () => SimServer | undefined): Work<void> {
    yield* waitFor(this.servers, () => findPrimary() !== undefined, RETRIES_AFTER);
    const server = findPrimary();
    let trouble: string | undefined = `${master} does not send its data`;
    if (server !== undefined) {
      const { life } = server;
      this.server.kill();
      const isThere = () => findPrimary() === server && server.life === life;
      trouble = yield* this.repair({ server, isThere });
    }
    if (trouble === undefined) return;
    this.state = { activity: 'waits', trouble };
    yield RETRIES_AFTER;
  }

  /** Returns why it has failed. */
  protected *repair(origin: Origin): Work<string | undefined> {
    yield this.random.between(0, COPIES_WITHIN);
    if (!origin.isThere()) return `${origin.server.name} does not send its data`;
    this.clearOldData();
    const { identity, last } = origin.server.data;
    this.server.takeData({ identity, last });
    this.hasUnprovedCopy = true;
    this.finish('good', origin);
    return undefined;
  }

  /** The copy is complete. */
  protected clearOldData(): void {}

  protected finish(state: 'good' | 'rewound', origin: Origin): void {
    const { server, servers } = this;
    const how = `${state === 'good' ? 'copied' : 'rewound'} from ${origin.server.name}`;
    server.mark = { state };
    servers.say(server, `is ${how}`);
    if (!server.data.isMixed && servers.tree.has(origin.server.memory, server.data.last)) return;
    const fault = server.data.isMixed ? 'is half rewound' : 'still has changes of its own';
    servers.violate(
      "repaired data are the primary's",
      `${server.name} counts as ${how}, but ${fault}`,
    );
  }
}
