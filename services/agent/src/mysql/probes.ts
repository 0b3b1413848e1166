// What the agent tries again and again, as a client or a takeover would: the disk, a new connection, and the logins.
import { dirname, resolve } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Probes } from '../core/facts/check.ts';
import { findFullDirectory, probeDisks } from '../io/disk-probe.ts';
import { Refusal, RepeatedProbe } from '../io/repeated-probe.ts';
import { DISK_EVERY, type Schedules, TakeoverProbes } from '../io/takeover-probes.ts';
import { logDirectoryOf } from './server/data-facts.ts';
import type { MysqlInstance } from './server/instance.ts';
import { queryServerStatus, type ServerStatus } from './server/questions.ts';

const CLIENT_EVERY: Duration = 5_000;
const LOGIN_EVERY: Duration = 10_000;

async function checkRoom(directories: readonly string[]): Promise<void> {
  const full = await findFullDirectory(directories);
  if (full !== undefined) throw new Refusal(`${full} is full`);
}

/**
 * Rejects if a disk that a takeover needs is full or takes no write. A server that has met a full disk waits for a
 * minute.
 */
async function probeData(instance: MysqlInstance): Promise<void> {
  // A promotion writes to both.
  const directories = [instance.data, logDirectoryOf(instance)];
  await probeDisks(directories, 'koi.probe');
  // MySQL cannot start without room for its socket's lock file. After a power cut of all hosts, a standby has to
  // start before it can take over.
  const { dialect, places } = instance;
  const forStart = dialect.name === 'MySQL' ? [dirname(resolve(instance.data, places.socket))] : [];
  await checkRoom([...directories, ...forStart]);
}

/** Returns the directories of the data, the binary log and the relay log. A primary may become a standby. */
function storageOf(instance: MysqlInstance): readonly string[] {
  const { data, places } = instance;
  return [data, logDirectoryOf(instance), dirname(resolve(data, places.relayLog || 'relay'))];
}

export class MysqlProbes {
  readonly #instance: MysqlInstance;
  readonly #probes: TakeoverProbes;
  readonly #room: RepeatedProbe;
  #temporary: readonly string[] = [];

  constructor(instance: MysqlInstance) {
    const wake = () => instance.agent.wake();
    this.#instance = instance;
    this.#probes = new TakeoverProbes(
      {
        disk: () => probeData(instance),
        storage: () => ({ directories: storageOf(instance) }),
        client: async () => (await instance.openLocal()).close(),
        logIn: (host) => this.#logIn(host),
      },
      wake,
    );
    this.#room = new RepeatedProbe(() => checkRoom(this.#temporary), wake);
  }

  /** Why the server cannot write temporary files. */
  get temporaryFault(): string | undefined {
    return this.#room.result?.failure?.why;
  }

  get results(): Probes {
    return this.#probes.results;
  }

  /** Starts the probes that are due, and resolves when each has a result. Without a status it probes only the disks. */
  async refresh(peers: readonly string[], serverStatus: ServerStatus | undefined): Promise<void> {
    this.#temporary =
      serverStatus?.temporary.split(':').map((one) => resolve(this.#instance.data, one)) ?? [];
    await Promise.all([
      this.#probes.refresh(peers, serverStatus && this.#schedulesAfter(serverStatus)),
      serverStatus && this.#room.refresh(DISK_EVERY),
    ]);
  }

  #schedulesAfter({ isReadOnly }: ServerStatus): Schedules {
    const { settings, accounts } = this.#instance;
    return {
      client: {
        every: isReadOnly ? LOGIN_EVERY : CLIENT_EVERY,
        circumstances: [...accounts.values()].join(),
      },
      login: () => ({ every: LOGIN_EVERY, circumstances: settings.password }),
    };
  }

  async #logIn(host: string): Promise<void> {
    const instance = this.#instance;
    await (await instance.openPeer(host)).use((session) =>
      queryServerStatus(session, instance.dialect),
    );
  }
}
