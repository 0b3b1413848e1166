// `koi-setup add-service-step REQUEST`: one question or step of `add-service` on this host.

import { text } from 'node:stream/consumers';
import { AddingRequest } from '@koi/lib/services/adding-request';
import { Logins } from '@koi/lib/services/inventory-request';
import { misused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { type CommandRun, outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { proposalHere } from '../application/own-proposal.ts';
import { runOrThrow } from '../own-host/local-programs.ts';
import { installPackages } from '../own-host/package-installer.ts';
import { tryPort } from '../own-host/port-trial.ts';
import { FROM_INPUT } from './check-privacy.ts';
import { DATABASE_KINDS } from './database-kinds.ts';
import { createCluster, stopCluster } from './debian-clusters.ts';
import { installRsync } from './files-inventory.ts';
import { makePassword } from './new-password.ts';
import { catalogOf, inventoryOf } from './own-inventory.ts';
import {
  askInventory,
  configureServer,
  draftedService,
  pooledDatabase,
} from './server-inventory.ts';
import { checkService, placeService } from './service-placing.ts';
import { takeTimer } from './timer-takeover.ts';

/** Drops the slots with which this host's PostgreSQL servers keep WAL for another host. */
async function dropSlotsOf(host: string, services: string): Promise<void> {
  for (const { written } of (await catalogOf(services, 'postgresql')).services) {
    if (written['agent'] !== 'postgresql') continue;
    await askInventory({
      step: 'forget-host',
      service: await pooledDatabase(services, written),
      host,
    });
  }
}

/** Carries out the request on this host. Returns the text to print for the caller, or undefined if there is none. */
async function serve(session: CommandRun, request: AddingRequest): Promise<string | undefined> {
  const config = await readConfig(session);
  const { name, runner } = config;
  const services = runner.servicesDirectory;
  switch (request.kind) {
    case 'catalog':
      return JSON.stringify(await catalogOf(services, request.agent));
    case 'inventory':
      return JSON.stringify({
        ...(await inventoryOf(config, request)),
        same: await proposalHere(services, request),
      });
    case 'install':
      return void (await installPackages(request.packages, request.version));
    case 'install-rsync':
      return void (await installRsync());
    case 'forget-host':
      return void (await dropSlotsOf(request.name, services));
    case 'create-cluster':
      return void createCluster(request.cluster, request.port);
    case 'stop-cluster':
      return void (await stopCluster(request.cluster));
    case 'create-data': {
      const command = DATABASE_KINDS[request.agent]?.createsData;
      return command && void runOrThrow(command);
    }
    case 'make-password': {
      const { file, agent, settings } = request;
      if (!DATABASE_KINDS[agent]?.sharesPassword) return void (await makePassword(file, agent));
      // The clients keep the password that they have.
      const service = await draftedService(services, agent, settings);
      const { password } = await askInventory({ step: 'secrets', service });
      return void (await makePassword(file, agent, password));
    }
    case 'pack-logins': {
      const service = await pooledDatabase(services, request.database);
      return JSON.stringify((await askInventory({ step: 'secrets', service })).logins);
    }
    case 'configure-pooler': {
      const logins = parseMessage(
        Logins,
        await text(process.stdin),
        "the list of PostgreSQL's users",
      );
      const service = await draftedService(services, 'pgbouncer', { configuration: request.file });
      return await configureServer(service, logins);
    }
    case 'disable-unit':
      return void runOrThrow([
        'systemctl',
        'disable',
        ...(request.stops ? ['--now'] : []),
        '--',
        request.unit,
      ]);
    case 'take-timer':
      return takeTimer(request);
    case 'try-port': {
      const { address, port, peers } = request;
      const listener = { address, port, callers: peers.map((peer) => peer.address) };
      return await tryPort({ name, listener, peers: peers.map((peer) => ({ ...peer, port })) });
    }
    case 'check':
      return void (await checkService(session, services, request));
    case 'place':
      return void (await placeService(session, services, request));
  }
}

/** Runs the hidden command `add-service-step`: carries out one JSON request on this host, and prints its answer. */
export const run: Run = async (session, [argument = '']) => {
  const json = argument === FROM_INPUT ? await text(process.stdin) : argument;
  const request = parseMessage(AddingRequest, json, 'the request', misused);
  // Continue if the terminal closes: an interrupted package manager leaves more work than one that finishes.
  outlastTerminal();
  const answer = await serve(session, request);
  if (answer !== undefined) session.terminal.out(`${answer}\n`);
};
