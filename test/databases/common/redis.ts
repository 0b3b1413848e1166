// The adapter for Redis.
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { ask, infoOf, missing, RedisFiles } from '../redis/redis-files.ts';
import type { Database, Servers } from './database.ts';
import type { Client } from './writer.ts';

/** HAProxy's configuration and URLs can have it without quotes. */
export const PLAIN_PASSWORD = 'secret';

const write = (key: string) => `SET ${key} 1`;

/** redis-cli on one host, for the port on its loopback. */
export function redisCliOn(network: TestNetwork, name: string): Client {
  const command = [...network.enter(name), 'redis-cli'];
  return { name, command, insert: write, fatal: /^(?!READONLY)./ };
}

interface RedisServers extends Servers {
  readonly files: RedisFiles;
}

export function redis(password?: string): Database<RedisServers> {
  return {
    agent: 'redis',
    port: 6379,
    missing,
    waitingCommits: undefined,
    write,
    install(all, network) {
      const files = new RedisFiles(all, password);
      const info = (host: string, name: string) => {
        const value = infoOf(network, host, name);
        if (value === '') throw new Error(`the server of ${host} reports no ${name}`);
        return value;
      };
      return {
        files,
        ask: (host, statement) => ask(network, host, ...statement.split(' ')),
        clients: (hosts) => hosts.map((host) => redisCliOn(network, host)),
        keys: (host) =>
          network.run(host, 'timeout', '30', 'redis-cli', '-e', 'keys', '*').split('\n'),
        position: (master) => info(master, 'master_repl_offset'),
        haveReplayed: (master, standbys, position) =>
          standbys.every(
            (host) =>
              info(host, 'master_host') === network.addressOf(master) &&
              info(host, 'master_link_status') === 'up' &&
              Number(info(host, 'slave_repl_offset')) >= Number(position),
          ),
        processOf: (host) => Number(info(host, 'process_id')),
        wipe: (host) => files.wipe(host),
      };
    },
  };
}
