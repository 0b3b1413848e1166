// What the agent sees of a simulated MariaDB or MySQL server and its data. Offsets count transactions.

import type {
  CommonSnapshot,
  Follower,
  Server,
} from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import { mayReleaseCommits } from '../../../services/agent/src/mysql/core/chore-rules.ts';
import { RECORD_BYTES } from './record-tree.ts';
import { choresOf, dataOf, serverOf } from './server-snapshot.ts';
import type { MysqlServer } from './sim-mysql-server.ts';
import type { Servers } from './sim-server.ts';

export function mysqlFactsOf(
  server: MysqlServer,
  servers: Servers,
): Pick<CommonSnapshot, 'data' | 'server' | 'checks' | 'chores'> {
  const data = {
    ...dataOf(server),
    wereWritable: server.mark.role === 'primary' || server.isChangedByHand,
  };
  const seen = mysqlServerOf(server, servers);
  server.lookedAt = server.data.last;
  const releases =
    seen.kind === 'primary' &&
    mayReleaseCommits({
      offset: seen.position.offset,
      followers: seen.followers,
      confirming: server.configuration.inForce.synchronousStandbys.hosts.filter(
        (host) => server.followers.get(host)?.confirms,
      ),
      hasStalledCommits: server.hasStalledCommits,
    });
  const chores = [...choresOf(server), ...(releases ? ['releases-commits'] : [])];
  return { data, server: seen, checks: [], chores };
}

function mysqlServerOf(server: MysqlServer, servers: Servers): Server {
  const seen = serverOf(server, servers);
  const { mayLackFrom, roleChange, isSwitchedOff } = server;
  if (seen.kind === 'standby')
    return {
      ...seen,
      ...(mayLackFrom !== undefined && { mayLackFrom }),
      ...(roleChange && { roleChange }),
    };
  if (seen.kind !== 'primary') return seen;
  const followers = followersOf(server, seen.position.offset);
  return {
    ...seen,
    followers,
    synchronousStandbys: isSwitchedOff ? undefined : seen.synchronousStandbys,
  };
}

function followersOf({ followers }: MysqlServer, end: bigint): readonly Follower[] {
  return [...followers.values()]
    .filter(({ isOpen }) => isOpen)
    .map(({ standby, isStreaming, ...link }) => {
      const flushed = BigInt(link.flushed);
      const replayed = BigInt(link.replayed);
      const bytes = {
        received: flushed * RECORD_BYTES,
        unflushed: (end - flushed) * RECORD_BYTES,
        unreplayed: (end - replayed) * RECORD_BYTES,
      };
      const { isPaused } = standby;
      return { host: standby.name, flushed, replayed, isStreaming, isPaused, bytes };
    });
}
