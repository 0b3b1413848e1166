// Defines the story commands about the database of one host: its server's troubles, and an administrator's mistakes.
import type { ServerCluster } from '../database/server-cluster.ts';
import type { SimServer } from '../database/sim-server.ts';
import { type CommandForm, form, ImpossibleCommand, runner } from './scenario-form.ts';
import { RUNNER } from './scenario-state.ts';

/** A command that starts with a runner's name. `word` is what the pattern captures. */
function about(
  pattern: string,
  act: (server: SimServer, servers: ServerCluster, word: string) => void,
): CommandForm {
  return form(`(${RUNNER}) ${pattern}`, ({ stage }, name, word) => {
    const { servers } = stage.cluster;
    const server = servers?.named(runner(stage, name).goesBy)?.server;
    if (servers === undefined || server === undefined) {
      throw new ImpossibleCommand('the cluster has no commits=');
    }
    act(server, servers, word ?? '');
  });
}

function demand({ state }: SimServer, wanted: SimServer['state']): void {
  if (state !== wanted) throw new ImpossibleCommand(`its database is ${state}, not ${wanted}`);
}

export const DATABASE_COMMANDS: readonly CommandForm[] = [
  about('receives (records|no records)', ({ name }, servers, what) => {
    servers.hang(name, what === 'records' ? 0 : Number.POSITIVE_INFINITY);
  }),
  about('replays (records|no records)', (server, _servers, what) => {
    server.isReplayStuck = what !== 'records';
  }),
  about('has a mistake in its configuration', ({ configuration }) => {
    configuration.hasMistake = true;
  }),
  about(`names (${RUNNER}|nobody) as a read replica`, ({ name }, servers, named) => {
    const database = servers.named(name);
    if (database !== undefined) database.settings.readReplicas = named === 'nobody' ? [] : [named];
  }),
  about('opens no session', (server, { tree }) => {
    server.closedIn = tree.historyOf(server.data.last);
  }),
  about('is busy', ({ configuration }) => {
    configuration.isBusy = true;
  }),
  about('loses its last (\\d+) records', (server, servers, count) => {
    demand(server, 'stopped');
    servers.setBack(server, Number(count), () => false);
  }),
  about('loses its database', (server) => {
    demand(server, 'stopped');
    server.loseData();
  }),
  about('is promoted by hand', (server) => {
    demand(server, 'standby');
    server.promoteByHand();
  }),
  about('gets a new password', (server) => {
    server.password += 1;
  }),
  about('has its settings reset', (server, servers) => servers.resetSettings(server)),
  about(`has a foreign receiver named (${RUNNER})`, (server, servers, name) => {
    demand(server, 'primary');
    servers.connectImpostor(server, name);
  }),
];
