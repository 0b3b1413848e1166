// `koi-setup add-service-step REQUEST`: one question or step of `add-service` on this host.
import { existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { AddingRequest } from '@koi/lib/services/adding-request';
import { parseMessage } from '@koi/lib/services/configuration-copy';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { type CommandRun, outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { call, demand } from '../own-host/local-programs.ts';
import { readGuarded, writeGuarded } from './guarded-file.ts';
import { makePassword } from './new-password.ts';
import { catalogOf, inventoryOf } from './own-inventory.ts';
import { installPackages } from './package-installer.ts';
import { configurePooler } from './pooler-setup.ts';
import { tryPort } from './port-trial.ts';
import { loginsOf } from './postgresql-inventory.ts';
import { openRedis, redisPasswordOf } from './redis-conf.ts';
import { checkService, placeService } from './service-placing.ts';

/** The exit code of pg_ctlcluster for a server that does not run. */
const NOT_RUNNING = 2;

function stopCluster(cluster: string): void {
  const file = `/etc/postgresql/${cluster}/start.conf`;
  const found = readGuarded(file);
  if (found !== undefined) writeGuarded(file, 'manual\n', found.stats);
  const { succeeded, code, errors } = call(['pg_ctlcluster', ...cluster.split('/'), 'stop']);
  if (!succeeded && code !== NOT_RUNNING) throw refused(errors);
}

/** Does the work, and returns the answer for the command that has asked. */
async function serve(session: CommandRun, request: AddingRequest): Promise<string | undefined> {
  const { name, runner } = await readConfig(session);
  const services = runner.servicesDirectory;
  switch (request.kind) {
    case 'catalog':
      return JSON.stringify(await catalogOf(services, request.agent));
    case 'inventory':
      return JSON.stringify(inventoryOf(request));
    case 'install':
      return void installPackages(request.packages, request.version);
    case 'create-cluster': {
      const { cluster, port } = request;
      if (existsSync(`/etc/postgresql/${cluster}/postgresql.conf`)) return undefined;
      const options = ['--port', `${port}`, '--start-conf', 'manual', '--locale', 'C.UTF-8'];
      return void demand(['pg_createcluster', ...options, ...cluster.split('/')]);
    }
    case 'stop-cluster':
      return void stopCluster(request.cluster);
    case 'create-data':
      // MySQL's unit creates the data at its first start.
      return void demand(
        request.agent === 'mariadb'
          ? ['mariadb-install-db', '--user=mysql']
          : ['systemctl', 'start', 'mysqld'],
      );
    case 'make-password': {
      const { file, agent, settings } = request;
      // The clients of Redis keep the password that they have.
      return void makePassword(file, agent, agent === 'redis' ? redisPasswordOf(settings) : '');
    }
    case 'open-redis':
      return void openRedis(request.settings);
    case 'pack-logins':
      return loginsOf(request.database).replaceAll('\n', '');
    case 'configure-pooler':
      return void configurePooler(request.file, await text(process.stdin));
    case 'disable-unit':
      return void demand([
        'systemctl',
        'disable',
        ...(request.stops ? ['--now'] : []),
        '--',
        request.unit,
      ]);
    case 'try-port': {
      const faults = (await tryPort(request)).map((fault) => `${name} does not reach ${fault}`);
      if (faults.length === 0) return undefined;
      throw refused(faults.join('\n'), 'open that port between the hosts in their firewalls');
    }
    case 'check':
      return void (await checkService(session, services, request));
    case 'place':
      return void (await placeService(session, services, request));
  }
}

export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(AddingRequest, json);
  if (request === undefined) throw misused('this release of koi does not know that step');
  // A package manager that is interrupted leaves more work than one that ends.
  outlastTerminal();
  const answer = await serve(session, request);
  if (answer !== undefined) session.terminal.out(`${answer}\n`);
};
