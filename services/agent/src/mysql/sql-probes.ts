// What the agent tries again and again, as a client or a takeover would: the disk, a new connection, and the logins.
import { dirname, resolve } from 'node:path';
import { isFull } from '@koi/lib/base/full-file-system';
import type { Duration } from '@koi/lib/base/time';
import type { Probe, Probes } from '../core/facts/snapshot.ts';
import { probeDisks } from '../io/disk-probe.ts';
import { Refusal, RepeatedProbe } from '../io/repeated-probe.ts';
import { type Look, lookAt } from './server/server-look.ts';
import type { SqlInstance } from './server/sql-instance.ts';

const diskEvery: Duration = 5_000;
const clientEvery: Duration = 5_000;
const loginEvery: Duration = 10_000;

const ROOM_MIN = 2 ** 20;

async function checkRoom(directories: readonly string[]): Promise<void> {
  for (const directory of directories)
    if (await isFull(directory, ROOM_MIN)) throw new Refusal(`${directory} is full`);
}

/** A promotion writes to both. */
function directoriesOf({ data, places }: SqlInstance): readonly string[] {
  return places.binaryLog.includes('/') ? [data, dirname(resolve(data, places.binaryLog))] : [data];
}

/** A server that has met a full disk waits for a minute. The few bytes that it has left would pass a write. */
async function probeData(instance: SqlInstance): Promise<void> {
  const directories = directoriesOf(instance);
  await probeDisks(directories, 'koi.probe');
  // MySQL does not start without room for its socket's lock. After a power cut of all hosts, a standby needs it to.
  const { dialect, places } = instance;
  const forStart = dialect.name === 'MySQL' ? [dirname(resolve(instance.data, places.socket))] : [];
  await checkRoom([...directories, ...forStart]);
}

export class SqlProbes {
  readonly #instance: SqlInstance;
  readonly #disk: RepeatedProbe;
  readonly #client: RepeatedProbe;
  readonly #room: RepeatedProbe;
  #temporary: readonly string[] = [];
  readonly #logins = new Map<string, RepeatedProbe>();

  constructor(instance: SqlInstance) {
    const wake = () => instance.agent.wake();
    this.#instance = instance;
    this.#disk = new RepeatedProbe(() => probeData(instance), wake);
    this.#client = new RepeatedProbe(async () => (await instance.openLocal()).close(), wake);
    this.#room = new RepeatedProbe(() => checkRoom(this.#temporary), wake);
  }

  /** Why the server cannot write temporary files. */
  get temporaryFault(): string | undefined {
    return this.#room.result?.failure?.why;
  }

  get results(): Probes {
    const logins = [...this.#logins].flatMap(([host, { result }]): [string, Probe][] =>
      result ? [[host, result]] : [],
    );
    return { disk: this.#disk.result, client: this.#client.result, logins: new Map(logins) };
  }

  /** Resolves when each probe has a result. */
  async refresh(peers: readonly string[], look: Look | undefined): Promise<void> {
    const { settings, accounts, agent } = this.#instance;
    const attempts = [this.#disk.refresh(diskEvery)];
    for (const host of this.#logins.keys()) if (!peers.includes(host)) this.#logins.delete(host);
    this.#temporary =
      look?.temporary.split(':').map((one) => resolve(this.#instance.data, one)) ?? [];
    if (look) attempts.push(this.#room.refresh(diskEvery));
    if (look)
      attempts.push(
        this.#client.refresh(
          look.isReadOnly ? loginEvery : clientEvery,
          [...accounts.values()].join(),
        ),
      );
    else this.#client.forget();
    for (const host of look ? peers : []) {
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
