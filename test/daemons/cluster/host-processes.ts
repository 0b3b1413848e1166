// Finds and kills all processes of a test host by their environment: it contains the names of the cluster and
// the host, and children inherit it even if they change their group or session. koi-deadman and waiting wrappers have
// no such environment, so they are found by the state directory (host-run.ts). Each test cluster has a unique name.
// Processes are killed only by their ids.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/** The environment of a host's daemons and all their children. */
export function hostEnvironment(cluster: string, host: string): NodeJS.ProcessEnv {
  return { KOI_CLUSTER: cluster, KOI_NODE: host };
}

/** The ids of all running processes of a cluster, or of one of its hosts. */
export function hostProcesses(cluster: string, host?: string): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((id) => {
      const words = wordsOf(id, 'cmdline').filter((word) => word.startsWith('/'));
      const own = host === undefined ? '/' : `/${host}/`;
      const folders = [`/${cluster}${own}`, `/${cluster}-run${own}`];
      if (words.some((word) => folders.some((folder) => `${word}/`.includes(folder)))) return true;
      const entries = wordsOf(id, 'environ');
      if (!entries.includes(`KOI_CLUSTER=${cluster}`)) return false;
      return host === undefined || entries.includes(`KOI_NODE=${host}`);
    });
}

/** A line for each process of a host, with its id, its user and its command. */
export function listProcesses(cluster: string, host: string): string {
  const ids = hostProcesses(cluster, host).join();
  return execFileSync('ps', ['-ww', '-o', 'pid=,user=,args=', '-p', ids], { encoding: 'utf8' });
}

/** The ids of a host's resident agents that run as this user. */
export function agentProcesses(cluster: string, host: string, user: string): readonly number[] {
  const agents = listProcesses(cluster, host).matchAll(/^ *(\d+) (\S+) .*\/koi-agent\.js /gm);
  return [...agents].filter(([, , owner]) => owner === user).map(([, id]) => Number(id));
}

function wordsOf(id: number, file: 'cmdline' | 'environ'): readonly string[] {
  try {
    // Zombies have an empty environment, so they are not found.
    return readFileSync(`/proc/${id}/${file}`, 'latin1').split('\0');
  } catch {
    return [];
  }
}

/** The processes can start others during the search. This many rounds are always enough. */
const killRoundsMax = 500;

/** Kills all processes of a cluster or of one host. Throws if one survives. */
export function killHostProcesses(cluster: string, host?: string): void {
  for (let round = 0; round < killRoundsMax; round += 1) {
    const ids = hostProcesses(cluster, host);
    if (ids.length === 0) return;
    for (const id of ids) signalProcess(id, 'SIGKILL');
  }
  throw new Error(`processes do not die: ${hostProcesses(cluster, host).join(' ')}`);
}

/** Sends a signal. A process that has already ended is not an error. */
export function signalProcess(id: number, signal: NodeJS.Signals): void {
  try {
    process.kill(id, signal);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}
