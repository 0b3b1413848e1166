// Runs PostgreSQL's synchronous replication as an administrator sets it up by hand, without any manager. As under koi,
// each standby has a slot, and a commit waits for either of the two.
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { type ManagedPostgres, SERVER_HOSTS } from './managed-postgres.ts';
import { PARAMETERS, ServerHosts } from './server-hosts.ts';

const [PRIMARY, ...STANDBYS] = SERVER_HOSTS;

const SETTINGS = {
  ...PARAMETERS,
  listen_addresses: '*',
  unix_socket_directories: '/run/postgresql',
  synchronous_standby_names: `ANY 1 (${STANDBYS.join()})`,
};

const MAKE_PRIMARY = `initdb --data-checksums --encoding=UTF8 --auth=peer data
cat >data/postgresql.conf <<'END'
${Object.entries(SETTINGS)
  .map(([name, value]) => `${name} = '${value}'`)
  .join('\n')}
END
cat >data/pg_hba.conf <<'END'
local all all peer
host all,replication all samenet trust
END`;

function makeStandby(host: string, primary: string): string {
  return `for try in $(seq 240); do pg_isready -qh ${primary} && break; sleep 1; done
pg_basebackup -d 'host=${primary} application_name=${host}' -D data -R --checkpoint=fast --create-slot --slot=${host}`;
}

export function openUnmanaged(network: TestNetwork): Promise<ManagedPostgres> {
  return ServerHosts.open(network, () => ({
    moreHosts: [],
    // Matches no process.
    daemons: /(?!)/,
    boot: (host, folder) => `set -e
cd '${folder}'
PATH='${BIN}':$PATH
${host === PRIMARY ? MAKE_PRIMARY : makeStandby(host, network.addressOf(PRIMARY))}
exec postgres -D data`,
    agrees: async (primary) => primary === PRIMARY,
    switchOver: () => Promise.reject(new Error('a switchover needs a manager')),
  }));
}
