// The cluster of MariaDB or MySQL that the tests of a file share.
import type { ExecutionContext } from 'ava';
import { type Settled, shareTrial } from '../../programs/agents/shared-trial.ts';
import { MysqlTrial } from './mysql-trial.ts';
import { MARIADB, MYSQL, type ServerKind } from './server-kind.ts';

const SHARED = {
  mariadb: shareTrial(() => MysqlTrial.open(MARIADB)),
  mysql: shareTrial(() => MysqlTrial.open(MYSQL)),
};

export function settledTrial(t: ExecutionContext, kind: ServerKind): Promise<Settled<MysqlTrial>> {
  return SHARED[kind.agent](t);
}
