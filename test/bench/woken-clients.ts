// Measures how soon after a takeover many clients without timeouts have their error, which all wait for an answer
// through the virtual address.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { addVirtualAddress, VIRTUAL_ADDRESS } from '../daemons/cluster/agent-folder.ts';
import { ApplicationSite } from '../databases/applications/application-site.ts';
import { nodeClient } from '../databases/applications/client-libraries.ts';
import { ClientProcess } from '../databases/applications/client-process.ts';
import { QUIET_AFTER } from '../databases/applications/power-cut.ts';
import { missingFor, SERVED_POSTGRESQL } from '../databases/applications/served-databases.ts';
import { CLIENT_HOST } from '../databases/common/database.ts';
import type { PostgresServers } from '../databases/common/postgresql.ts';
import { type Figure, median, worst } from './figure.ts';

const CONNECTIONS = 500;
const ERRORS_WITHIN: Duration = 300;
/** A client that waits longer counts with this time. */
const PATIENCE: Duration = 30_000;

/**
 * Unlike a real host, a network namespace keeps its closing sockets through a power cut. When it is master again, they
 * would answer a new connection from the same port, instead of a reset.
 */
function useFreshPorts({ network }: ApplicationSite, round: number): void {
  const first = 10_000 + (round % 25) * 2_000;
  network.run(CLIENT_HOST, 'sysctl', `net.ipv4.ip_local_port_range=${first} ${first + 1_999}`);
}

/** From the next master's first confirmed row to the last client's error. */
async function playRound(site: ApplicationSite): Promise<Duration> {
  const { master } = await site.untilSettled();
  const { port, write, longStatement, countWaiting } = site.database;
  const process = new ClientProcess([
    ...site.network.enter(CLIENT_HOST),
    ...nodeClient('pg').command,
  ]);
  try {
    const target = { host: VIRTUAL_ADDRESS, port, settings: [] };
    const names = Array.from({ length: CONNECTIONS }, (_, index) => `${index}`);
    for (const name of names) await process.run(name, write(randomUUID()), target);
    const errors = Promise.all(names.map((name) => process.run(name, longStatement, target)));
    const waiting = () => countWaiting((statement) => site.servers.ask(master, statement));
    await site.koi.until('all clients wait', () => waiting() === CONNECTIONS);
    await sleep(QUIET_AFTER);
    site.cutPower(master);
    const first = site.writer.untilRow(({ host }) => host !== master);
    await Promise.race([errors, sleep(PATIENCE, undefined, { ref: false })]);
    const lastError = performance.now();
    const { at } = await first;
    site.boot(master);
    return lastError - at;
  } finally {
    process.end();
  }
}

export const wokenClientsFigure: Figure = {
  name: 'woken-clients',
  rounds: 5,
  async measure(rounds, note) {
    const missing = missingFor(SERVED_POSTGRESQL);
    if (missing !== undefined) {
      console.log(`woken clients are not measured: ${missing}`);
      return [];
    }
    const site = await ApplicationSite.open(SERVED_POSTGRESQL, {
      addServices: addVirtualAddress,
      furnish: (host, servers) =>
        (servers as PostgresServers).configure(host, `max_connections = ${CONNECTIONS + 50}`),
    });
    try {
      site.writer.add(
        ...site.servers.clients(site.members).filter(({ name }) => name !== CLIENT_HOST),
      );
      const delays: Duration[] = [];
      for (let round = 0; round < rounds; round += 1) {
        useFreshPorts(site, round);
        delays.push(await playRound(site));
        note(`${delays.at(-1)?.toFixed(0)} ms`);
      }
      const what = `${CONNECTIONS} waiting clients have their error after the takeover, worst`;
      const remark = `median ${median(delays).toFixed(0)} ms`;
      return [{ what, value: worst(delays), bound: ERRORS_WITHIN, remark }];
    } finally {
      await site.close();
    }
  },
};
