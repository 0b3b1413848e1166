// Defines the story commands about the database of one host: its server's troubles, and an administrator's mistakes.

import { ROOT } from '../database/record-tree.ts';
import type { ServerCluster } from '../database/server-cluster.ts';
import type { HostTroubles, ProcessTroubles } from '../database/server-troubles.ts';
import { MysqlServer } from '../database/sim-mysql-server.ts';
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

function mysqlOf(server: SimServer): MysqlServer {
  if (server instanceof MysqlServer) return server;
  throw new ImpossibleCommand('the cluster has no mysql');
}

/** Sentences that say what is wrong with a host from now on, or is right again. */
const HOST_TROUBLES: Readonly<Record<string, HostTroubles>> = {
  'has a slow disk': { disk: 'slow' },
  'has a full disk': { disk: 'full', lacksRoom: true },
  'has a hung disk': { disk: 'hung' },
  'has a good disk': { disk: undefined, lacksRoom: false },
  'loses its mount': { isUnmounted: true },
  'gets its mount': { isUnmounted: false },
  'has foreign files': { hasForeignFiles: true },
  'loses its configuration file': { lacksConfiguration: true },
  'cannot be rewound': { rewind: 'impossible' },
  'fails in a rewind': { rewind: 'failing' },
  'is held': { isHeld: true },
  'is no longer held': { isHeld: false },
};

/** The same for its running server. */
const PROCESS_TROUBLES: Readonly<Record<string, ProcessTroubles>> = {
  'is silent to koi': { silentTo: 'koi' },
  'is silent to new clients': { silentTo: 'new clients' },
  'is silent to everybody': { silentTo: 'everybody' },
  'is silent to nobody': { silentTo: undefined },
  'lacks a setting': { lacksSetting: true },
  'is slow to promote': { isSlowToPromote: true },
  'needs a restart': { hasOutdatedStart: true },
};

export const DATABASE_COMMANDS: readonly CommandForm[] = [
  ...Object.entries(HOST_TROUBLES).map(([sentence, change]) =>
    about(sentence, ({ troubles }) => Object.assign(troubles, change)),
  ),
  ...Object.entries(PROCESS_TROUBLES).map(([sentence, change]) =>
    about(sentence, ({ symptoms }) => Object.assign(symptoms, change)),
  ),
  about('loses its agent', ({ name }, servers) => servers.named(name)?.agent.end()),
  about('has its call repeated', ({ name }, servers) => servers.named(name)?.agent.repeat(0)),
  about('loses its server', (server) => server.kill()),
  about('removes its old log', ({ data }, { tree }) => {
    data.logStart = tree.depthOf(data.last);
  }),
  about('(has|uses) an archive', (server, _servers, verb) => {
    server.archive = verb === 'has' ? 'unused' : 'used';
  }),
  about('has its replay paused', (server) => {
    server.isPaused = true;
  }),
  about('cannot execute its next transaction', (server) => {
    mysqlOf(server).blocker = { kind: 'error' };
  }),
  about('runs a report', (server) => {
    mysqlOf(server).blocker = { kind: 'query' };
  }),
  about('misses its confirmations', (server) => {
    mysqlOf(server).missesConfirmations = true;
  }),
  about('gets one more commit', (server) => server.write()),
  about('is restarted by hand', (server) => {
    server.kill();
    server.start();
    server.isStartedByKoi = false;
  }),
  about('loses its mark', (server) => {
    server.mark = { state: 'none' };
  }),
  about('loses its data but not its mark', (server) => {
    demand(server, 'stopped');
    server.takeData({});
  }),
  about('gets (another|an unused) database', (server, servers, kind) => {
    demand(server, 'stopped');
    server.takeData({ identity: servers.newIdentity(), last: ROOT, isUnused: kind !== 'another' });
  }),
  about('receives (records|no records)', ({ name }, servers, what) => {
    servers.hang(name, what === 'records' ? 0 : Number.POSITIVE_INFINITY);
  }),
  about('replays (records|no records)', (server, _servers, what) => {
    server.isReplayStuck = what !== 'records';
  }),
  about('has a mistake in its configuration', ({ configuration }) => {
    configuration.hasMistake = true;
  }),
  about('gets its configuration corrected', ({ configuration }) => {
    configuration.hasMistake = false;
    configuration.reload();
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
  about('has no clients for (\\d+) s', (_server, servers, seconds) => {
    servers.pauseClients(servers.now + Number(seconds) * 1_000);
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
