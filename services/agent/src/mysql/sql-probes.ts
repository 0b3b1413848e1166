// What the agent tries again and again, as a client or a takeover would: the disk, a new connection, and the logins.
import { dirname, resolve } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Probe, Probes } from '../core/facts/snapshot.ts';
import { probeDisks } from '../io/disk-probe.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { lookAt } from './server/server-look.ts';
import type { SqlInstance } from './server/sql-instance.ts';

const diskEvery: Duration = 5_000;
const loginEvery: Duration = 10_000;

/** A promotion writes to both. */
function directoriesOf({ data, places }: SqlInstance): readonly string[] {
  return places.binaryLog.includes('/') ? [data, dirname(resolve(data, places.binaryLog))] : [data];
}

export class SqlProbes {
  readonly #instance: SqlInstance;
  readonly #disk: RepeatedProbe;
  readonly #client: RepeatedProbe;
  readonly #logins = new Map<string, RepeatedProbe>();

  constructor(instance: SqlInstance) {
    const wake = () => instance.agent.wake();
    this.#instance = instance;
    this.#disk = new RepeatedProbe(() => probeDisks(directoriesOf(instance), 'koi.probe'), wake);
    this.#client = new RepeatedProbe(async () => (await instance.openLocal()).close(), wake);
  }

  get results(): Probes {
    const logins = [...this.#logins].flatMap(([host, { result }]): [string, Probe][] =>
      result ? [[host, result]] : [],
    );
    return { disk: this.#disk.result, client: this.#client.result, logins: new Map(logins) };
  }

  /** Resolves when each probe has a result. */
  async refresh(peers: readonly string[], answers: boolean): Promise<void> {
    const { settings, accounts, agent } = this.#instance;
    const attempts = [this.#disk.refresh(diskEvery)];
    for (const host of this.#logins.keys()) if (!peers.includes(host)) this.#logins.delete(host);
    if (answers) attempts.push(this.#client.refresh(loginEvery, [...accounts.values()].join()));
    else this.#client.forget();
    for (const host of answers ? peers : []) {
      const probe =
        this.#logins.get(host) ??
        new RepeatedProbe(
          () => this.#logIn(host),
          () => agent.wake(),
        );
      this.#logins.set(host, probe);
      attempts.push(probe.refresh(loginEvery, settings.password));
    }
    await Promise.all(attempts);
  }

  async #logIn(host: string): Promise<void> {
    const instance = this.#instance;
    await (await instance.openPeer(host)).use((session) => lookAt(session, instance.dialect));
  }
}
