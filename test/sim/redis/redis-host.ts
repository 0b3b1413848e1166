// One host's Redis as its agent reaches it: the server, the settings, the files under /run, and the connections.
import type { DiskPoint } from '../../../services/agent/src/redis/core/disk-data.ts';
import type { ServerSettings, Silence } from '../../../services/agent/src/redis/core/snapshot.ts';
import type { Peer, RedisStep } from '../../../services/agent/src/redis/core/step.ts';
import type { Promotion } from '../../../services/agent/src/redis/core/value.ts';
import { answerOf, PORT, silenceOf, unanswered } from './redis-answers.ts';
import { NO_FILES } from './redis-disk.ts';
import type { RedisServer, RedisWorld } from './redis-server.ts';

export interface RedisNetwork extends RedisWorld {
  reach(from: string, address: string): RedisServer | undefined;
  /** koi has made this server a master. */
  promoted(server: RedisServer): void;
}

/** The files that instance.ts of the agent describes. */
export interface RunFiles {
  server?: { readonly password: string; readonly acceptsOldPassword: boolean } | undefined;
  loaded?: { readonly at: number; readonly isFromAof: boolean } | undefined;
  startPoint?: DiskPoint;
  promotion?: Promotion;
  unreached?: { readonly epoch: number; readonly at: number };
  source?: string;
  isForeign?: boolean;
  wasWritable?: boolean;
}

/** A step has had its effect, or the server has carried out REPLICAOF NO ONE within the step `promote`. */
export type Moment = RedisStep['kind'] | 'replicaof';

export const PASSWORD = 'first';

export class RedisHost {
  readonly server: RedisServer;
  readonly network: RedisNetwork;
  /** `save` and `appendonly` in redis.conf. */
  readonly configuration = { savesDumps: true, wantsAof: false };
  password = PASSWORD;
  run: RunFiles = {};
  /** A story puts these files back. */
  backup = NO_FILES;
  /** The life of the server to which the agent has a connection. */
  connectedTo: number | undefined;
  /** A fault may strike here, before the agent knows what it has done. */
  onMoment: (moment: Moment) => void = () => {};

  constructor(server: RedisServer, network: RedisNetwork) {
    this.server = server;
    this.network = network;
  }

  get settings(): ServerSettings {
    return {
      passwordFile: 'its password file',
      password: this.password,
      user: '',
      differs: [],
      program: 'redis-server',
      port: PORT,
      minReplicasToWrite: 0,
      configuration: 'its redis.conf',
      isConfigurationNamed: true,
    };
  }

  /** The password that the server was last given. */
  get login(): string {
    return this.run.server?.password ?? this.password;
  }

  /** Why the server does not answer on the connection that the agent keeps; undefined if it does. */
  tryOwnServer(): Silence | undefined {
    const { server } = this;
    const silence = silenceOf(server, this.connectedTo === server.life ? undefined : this.login);
    if (silence === undefined) this.connectedTo = server.life;
    return silence;
  }

  /** Asks a server over a new connection. */
  peerAt(address: string, password = this.password): Peer {
    const server = this.network.reach(this.server.name, address);
    const silence = silenceOf(server, password);
    if (server === undefined || silence !== undefined) return unanswered(silence ?? 'mute');
    return { kind: 'answering', ...answerOf(server, this.network.now) };
  }

  /** Kills the server, and removes the files about its process. */
  removeServer(): void {
    this.server.kill();
    this.run.server = undefined;
    this.run.loaded = undefined;
  }
}
