// Faults of the replicated database: lost disks, and the mistakes of an administrator.

import { positionText } from '../../../services/agent/src/core/facts/position.ts';
import { IDLE_STATUS_INTERVAL } from '../../../services/agent/src/core/synchronous/rules/readiness.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { DATABASE } from '../database/sim-database.ts';
import { MysqlServer } from '../database/sim-mysql-server.ts';
import type { SimServer } from '../database/sim-server.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import { powerCut } from './process-faults.ts';
import type { Storm } from './storm.ts';

/** How many heartbeats the clients pause at most, until the electors have heard the last position. */
const PAUSE_HEARTBEATS = 15;

/** How many records a snapshot may lack. */
const LACKS_MAX = 200;

/** How long it takes an administrator to correct a mistake, in master leases. */
const CORRECTS_WITHIN = 8;

/** How long a statement holds up the execution on a standby at most, in master leases. */
const BLOCKS_MAX = 20;

function hostOf({ hosts }: Cluster, server: SimServer) {
  return hosts.find(({ name }) => name === server.host);
}

/** A standby whose data the cluster can do without. */
function spareStandby({ cluster: { servers }, random }: Storm): SimServer | undefined {
  return random.pick(servers?.standbys.filter((server) => servers.canSpare(server)) ?? []);
}

function runningServer({ cluster, random }: Storm): SimServer | undefined {
  return random.pick(cluster.servers?.all.filter(({ answers }) => answers) ?? []);
}

function act(storm: Storm, text: string): void {
  storm.say(`an administrator ${text}`);
  storm.felt();
  storm.noteAct();
}

function correctLater(storm: Storm, text: string, correct: () => void): void {
  const delay = storm.random.between(0, CORRECTS_WITHIN) * storm.cluster.times.masterLease;
  storm.untilCorrected(delay, () => {
    storm.say(`an administrator ${text}`);
    correct();
  });
}

/** Often the master's host dies soon after a mistake, and stays away until it is counted out. */
function loseMasterSoon(storm: Storm): void {
  const { cluster, random } = storm;
  const { heartbeat, masterLease, demoteGrace } = cluster.times;
  if (random.chance(0.3)) return;
  storm.later(random.exponential(heartbeat), () => {
    const away = random.between(1, 4) * (masterLease + demoteGrace);
    powerCut(storm, cluster.master && cluster.hostOf(cluster.master), away);
  });
}

/** Crashes a host, which returns with an empty disk in place of its database. */
export function replaceDatabase(storm: Storm): void {
  const server = spareStandby(storm);
  if (server === undefined) return;
  powerCut(storm, hostOf(storm.cluster, server));
  server.loseData();
  storm.say(`the database of ${server.name} is gone`);
}

/**
 * A host dies and returns to a snapshot of its database. Before that the clients pause until the electors have heard
 * how much it has, because D9 protects no more than that.
 */
export function setBackDisk(storm: Storm): void {
  const { cluster, random } = storm;
  const { servers, sim, times } = cluster;
  const server = spareStandby(storm);
  if (servers === undefined || server === undefined) return;
  const until = sim.now + PAUSE_HEARTBEATS * times.heartbeat;
  servers.pauseClients(until);
  const look = () => {
    if (sim.now >= until || !servers.canSpare(server)) return;
    if (!isHeard(cluster, server)) {
      servers.named(server.name)?.askStatus();
      storm.later(times.heartbeat, look);
      return;
    }
    servers.pauseClients(sim.now);
    const witnesses = cluster.electors.filter(({ alive }) => alive).map(({ process }) => process);
    const isNew = ({ alive, process }: SimElector) => alive && !witnesses.includes(process);
    const isForgotten = () => cluster.electors.filter(isNew).length > cluster.electors.length / 2;
    act(storm, `returns ${server.host} to a snapshot`);
    powerCut(storm, hostOf(cluster, server), random.between(0, times.masterLease));
    servers.setBack(server, random.whole(1, LACKS_MAX), isForgotten);
    loseMasterSoon(storm);
  };
  look();
}

/** Whether every running elector has a report with all that this server has. */
function isHeard({ electors, servers }: Cluster, { name, memory }: SimServer): boolean {
  const durableAt = (elector: SimElector) =>
    elector
      .view()
      ?.runners.find((runner) => runner.name === name)
      ?.report?.services.find((service) => service.name === DATABASE)?.replication?.durable;
  const position = servers && positionText(servers.tree.positionOf(memory));
  return electors.every((elector) => !elector.alive || durableAt(elector) === position);
}

/** The server ignores every reload, and would not start again. */
export function reloadWithMistake(storm: Storm): void {
  const server = runningServer(storm);
  if (server === undefined || server.configuration.hasMistake) return;
  act(storm, `reloads ${server.name} with a mistake`);
  server.configuration.hasMistake = true;
  correctLater(storm, `corrects the configuration of ${server.name}`, () => {
    server.configuration.hasMistake = false;
    server.configuration.reload();
  });
}

export function resetSettings(storm: Storm): void {
  const server = runningServer(storm);
  if (server === undefined) return;
  act(storm, `resets the settings of ${server.name}`);
  storm.cluster.servers?.resetSettings(server);
}

/** The hosts get a new password one after the other. */
export function changePassword(storm: Storm): void {
  const { cluster, random } = storm;
  const all = cluster.servers?.all ?? [];
  const first = random.pick(all);
  if (first === undefined || all.some(({ password }) => password !== first.password)) return;
  act(storm, `changes the password on ${first.name}`);
  first.password += 1;
  for (const server of all.filter((one) => one !== first)) {
    correctLater(storm, `changes the password on ${server.name}`, () => {
      server.password = first.password;
    });
  }
}

export function promoteByHand(storm: Storm): void {
  const server = spareStandby(storm);
  if (server === undefined || !server.answers) return;
  act(storm, `promotes ${server.name} by hand`);
  server.promoteByHand();
  loseMasterSoon(storm);
}

export function connectImpostor(storm: Storm): void {
  const { cluster, random } = storm;
  const { servers } = cluster;
  const primary = servers?.primary;
  const name = random.pick(servers?.standbys ?? [])?.name;
  if (primary === undefined || name === undefined || primary.impostor !== undefined) return;
  act(storm, `connects a foreign receiver named ${name} to ${primary.name}`);
  servers?.connectImpostor(primary, name);
  correctLater(storm, `ends the foreign receiver of ${primary.name}`, () => {
    primary.impostor = undefined;
  });
}

function mysqlStandby({ cluster, random }: Storm): MysqlServer | undefined {
  return random.pick(cluster.servers?.standbys.filter((one) => one instanceof MysqlServer) ?? []);
}

export function stopExecution(storm: Storm): void {
  const server = mysqlStandby(storm);
  if (server === undefined || server.isPaused) return;
  act(storm, `stops the SQL thread of ${server.name}`);
  server.isPaused = true;
  correctLater(storm, `starts the SQL thread of ${server.name}`, () => {
    server.isPaused = false;
  });
}

/** Either a query on the standby holds a lock, or a replicated statement itself takes long. */
export function blockExecution(storm: Storm): void {
  const { random, cluster } = storm;
  const server = mysqlStandby(storm);
  if (server === undefined || server.blocker !== undefined) return;
  const blocker = { kind: random.oneOf('query', 'statement') } as const;
  act(storm, `holds up the execution on ${server.name} with a long ${blocker.kind}`);
  server.blocker = blocker;
  storm.untilCorrected(random.between(0, BLOCKS_MAX) * cluster.times.masterLease, () => {
    if (server.blocker !== blocker) return;
    storm.say(`the long ${blocker.kind} on ${server.name} ends`);
    server.blocker = undefined;
  });
}

export function writeToStandby(storm: Storm): void {
  const server = spareStandby(storm);
  if (server === undefined || !server.answers) return;
  act(storm, `writes to ${server.name}`);
  server.data.wereWritable = true;
  loseMasterSoon(storm);
}

export function killServer(storm: Storm): void {
  const server = runningServer(storm);
  if (server === undefined) return;
  storm.say(`the server of ${server.name} is killed`);
  storm.felt();
  storm.noteAct();
  server.kill();
}

/** The agent's process dies. Between calls only the next status starts another one, and that may rest. */
export function killAgent(storm: Storm): void {
  const { servers } = storm.cluster;
  const database = servers?.named(runningServer(storm)?.name);
  if (servers === undefined || database === undefined) return;
  storm.say(`the agent of ${database.server.name} is killed`);
  storm.felt();
  storm.noteUnwatched(IDLE_STATUS_INTERVAL * servers.scale);
  database.agent.end();
}

/** The disk refuses koi's probe and its marks. The server still has room in its log. */
export function fillDisk(storm: Storm): void {
  const server = runningServer(storm);
  if (server === undefined || server.troubles.disk !== undefined) return;
  act(storm, `fills the disk of ${server.name}`);
  server.troubles.disk = 'full';
  correctLater(storm, `frees space on ${server.name}`, () => {
    server.troubles.disk = undefined;
  });
}

/** New clients get no answer, and koi's probe is one of them. */
export function turnClientsAway(storm: Storm): void {
  const server = runningServer(storm);
  if (server === undefined || server.symptoms.silentTo !== undefined) return;
  act(storm, `makes new clients of ${server.name} wait`);
  const { symptoms } = server;
  symptoms.silentTo = 'new clients';
  correctLater(storm, `lets new clients of ${server.name} in`, () => {
    symptoms.silentTo = undefined;
  });
}
