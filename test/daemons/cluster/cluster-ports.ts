// Chooses the ports of a test cluster, and the addresses at which tests reach the daemons.
import { join } from 'node:path';
import type { ClusterOptions } from './cluster-options.ts';
import { freePorts } from './free-port.ts';

export async function drawPorts(
  names: readonly string[],
  directory: string,
  { http, network }: ClusterOptions,
) {
  const [webPort = 0, ...drawn] = await freePorts(2 * names.length + 1);
  const ports = new Map(names.map((name, index) => [name, drawn[index] ?? 0]));
  const pages = names.map((name, index): [string, string] => {
    const address = network?.addressOf(name) ?? '127.0.0.1';
    return [name, `${address}:${drawn[names.length + index]}`];
  });
  return {
    webPort,
    /** The ports of the electors, by host. */
    ports,
    /**
     * The addresses of the electors for tests. If the hosts have their own network, tests use the socket files,
     * which are reachable from everywhere.
     */
    targets: new Map(
      [...ports].map(([name, port]) => {
        const socket = `unix:${join(directory, name, 'elector.sock')}`;
        return [name, network ? socket : `127.0.0.1:${port}`];
      }),
    ),
    /** The address of each host for HTTP requests, as host:port. */
    http: new Map(http === true ? pages : []),
  };
}

/** Returns the host whose web service answers on a port. Undefined if none does. */
export async function whoAnswers(port: number | undefined): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(1_000);
    const response = await fetch(`http://127.0.0.1:${port}/`, { signal });
    return (await response.text()).trim();
  } catch {
    return undefined;
  }
}
