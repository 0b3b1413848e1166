// Starts an application for each client of a database, each way to the master and each state at the power cut.

import { VIRTUAL_ADDRESS } from '../../daemons/cluster/agent-folder.ts';
import { CLIENT_HOST } from '../common/database.ts';
import { type ApplicationSite, QUIET_ADDRESS } from './application-site.ts';
import { type ClientLibrary, targetOf } from './client-libraries.ts';
import { ClientProcess, type Target } from './client-process.ts';
import { RetryingApplication } from './retrying-application.ts';

export type Way = 'proxy' | 'address' | 'timeouts' | 'list';
const STATES = ['sending', 'waiting', 'idle'] as const;

export interface FleetMember {
  readonly client: string;
  readonly way: Way;
  readonly state: (typeof STATES)[number];
  readonly application: RetryingApplication;
}

export interface ApplicationFleet {
  readonly members: readonly FleetMember[];
  /** Has no timeouts, and nobody wakes it. */
  readonly control: RetryingApplication;
  /** Connects directly to a host, to show when its server takes writes. */
  probe(host: string): RetryingApplication;
  end(): void;
}

export function startFleet(site: ApplicationSite, master: string): ApplicationFleet {
  const { database, network } = site;
  const running = database.clients.map((client) => {
    // Clients that all start at once must not cost the master its lease.
    const command = [...network.enter(CLIENT_HOST), 'nice', '-n', '5', ...client.command];
    return { client, process: new ClientProcess(command) };
  });
  const [first] = running;
  if (first === undefined) throw new Error(`${database.agent} has no clients`);
  const plain = (name: string, address: string) =>
    new RetryingApplication(
      name,
      first.process,
      targetOf(first.client, [address], database.port, 'default'),
    );
  return {
    members: running.flatMap(({ client, process }) =>
      [...waysOf(site, client, master)].flatMap(([way, target]) =>
        STATES.map((state) => {
          const application = new RetryingApplication(
            `${client.name}/${way}/${state}`,
            process,
            target,
          );
          return { client: client.name, way, state, application };
        }),
      ),
    ),
    control: plain('control', QUIET_ADDRESS),
    probe: (host) => plain(host, network.addressOf(host)),
    end() {
      for (const { process } of running) process.end();
    },
  };
}

function waysOf(
  site: ApplicationSite,
  client: ClientLibrary,
  master: string,
): ReadonlyMap<Way, Target> {
  const { port } = site.database;
  const least = client.needsSettings ? 'recommended' : 'default';
  const ways = new Map<Way, Target>([
    ['proxy', targetOf(client, ['127.0.0.1'], site.proxyPort, least)],
    ['address', targetOf(client, [VIRTUAL_ADDRESS], port, least)],
    ['timeouts', targetOf(client, [QUIET_ADDRESS], port, 'recommended')],
  ]);
  // The worst order: the dead host comes first.
  const list = [master, ...site.koi.others(master)].map((host) => site.network.addressOf(host));
  return client.takesList ? ways.set('list', targetOf(client, list, port, 'recommended')) : ways;
}
