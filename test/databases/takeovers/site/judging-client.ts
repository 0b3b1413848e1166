// The application: it writes to every host's server all the time, over the network and with its own login.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { nodeClient } from '../../applications/client-libraries.ts';
import { ClientProcess } from '../../applications/client-process.ts';
import { CLIENT_HOST } from '../../common/database.ts';
import type { DatabaseCluster } from '../../common/database-cluster.ts';
import type { Write } from '../plan/takeover-judge.ts';

const WRITE_EVERY: Duration = 50;

/** After a refusal the client connects again, which costs the server much more than a write. */
const askEvery = { eager: 80, calm: 500 } as const satisfies Record<string, Duration>;

/** A library of programs/node-client.ts, with settings by which it gives up a silent server within seconds. */
export interface Driver {
  readonly name: string;
  readonly settings: readonly string[];
}

export class JudgingClient {
  /** Set while a time is measured. */
  isEager = false;
  /** In the order of their confirmations. */
  writes: Write[] = [];
  #errors: { readonly host: string; readonly at: Instant; readonly text: string }[] = [];
  #name = '0';
  #count = 0;
  readonly #process: ClientProcess;

  constructor(site: DatabaseCluster, driver: Driver) {
    const { command } = nodeClient(driver.name);
    this.#process = new ClientProcess([...site.network.enter(CLIENT_HOST), ...command]);
    for (const host of site.members) void this.#keepWriting(site, host, driver);
  }

  /** Forgets all writes and errors. The next keys start with this name. */
  begin(name: string): void {
    this.#name = name;
    this.writes = [];
    this.#errors = [];
  }

  errorsOf(host: string): readonly Instant[] {
    return this.#errors.filter((error) => error.host === host).map(({ at }) => at);
  }

  lastErrorOf(host: string): string {
    return this.#errors.findLast((error) => error.host === host)?.text ?? 'no answer';
  }

  /** Its loops then get no more answers. */
  end(): void {
    this.#process.end();
  }

  async #keepWriting({ database, network }: DatabaseCluster, host: string, { settings }: Driver) {
    const target = { host: network.addressOf(host), port: database.port, settings };
    for (;;) {
      this.#count += 1;
      const key = `${this.#name}-${this.#count}`;
      const begunAt = performance.now();
      const answer = await this.#process.run(host, database.write(key), target);
      const at = performance.now();
      if (answer === 'ok') this.writes.push({ key, host, begunAt, confirmedAt: at });
      else this.#errors.push({ host, at, text: answer });
      await sleep(answer === 'ok' ? WRITE_EVERY : askEvery[this.isEager ? 'eager' : 'calm']);
    }
  }
}
