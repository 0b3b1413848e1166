// Runs one attack on a real cluster, and measures its cost. The attacker is a separate process with its own
// address, on another processor, and everything is measured outside the attacked elector.
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import { hostProcesses } from '../cluster/host-processes.ts';
import { scriptsRunIn } from '../cluster/overlap.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { TestPki } from '../cluster/test-pki.ts';
import type { AttackCounts, AttackOrders } from './attack-orders.ts';
import { HonestProbe, type Lateness, PROBE } from './honest-probe.ts';

export const ATTACKS = [
  'connection-flood',
  'handshake-flood',
  'stream-flood',
  'slow-reader',
  'message-flood',
] as const;

export type AttackName = (typeof ATTACKS)[number];

/** The program of each attack. */
const PROGRAMS: Readonly<Record<AttackName, URL>> = {
  'connection-flood': new URL('./connection-flood.ts', import.meta.url),
  'handshake-flood': new URL('./handshake-flood.ts', import.meta.url),
  'stream-flood': new URL('./stream-flood.ts', import.meta.url),
  'slow-reader': new URL('./slow-reader.ts', import.meta.url),
  'message-flood': new URL('./message-flood.ts', import.meta.url),
};

/** The attacker's address on loopback, which nothing else uses. */
const ATTACKER = '127.0.0.66';

/** The processor for the attacked host, and the one for the other hosts and the attacker. */
const CORES = { attacked: '0', others: '1' } as const;

/** How often the memory of the attacked elector is read. */
const LOOK_EVERY: Duration = 100;

/** How long after its end an attacker may still run. A busy machine needs time to start it. */
const GRACE: Duration = 20_000;

/** The cost of an attack. */
export interface Cost {
  /** The delays of the attacked elector. */
  readonly lateness: Lateness;
  /** The number of new terms, and of new epochs. */
  readonly leaderChanges: number;
  readonly leasesLost: number;
  /** The scripts that ran on any host, except status. */
  readonly scripts: readonly string[];
  /** The memory of the attacked elector in MiB: before the attack, at most, and some time after it. */
  readonly memory: { readonly before: number; readonly most: number; readonly after: number };
  readonly counts: AttackCounts;
}

/** Issues certificates for the attacker and the probe, once for each cluster. */
export async function admitStrangers(pki: TestPki): Promise<void> {
  await pki.issue({ name: PROBE, roles: ['runner'] });
  await pki.issue({ name: 'mallory', file: 'mallory-runner', roles: ['runner'] });
  await pki.issue({ name: 'mallory', file: 'mallory-admin', roles: ['admin'] });
}

/**
 * Gives the attacked host one processor, and moves the other hosts to the attacker's, where their priority lets them
 * run first. On one processor with a busy leader they would wait up to 100 ms each time they wake up.
 */
function pinHosts(cluster: TestCluster, attacked: string): void {
  if (availableParallelism() < 2) return;
  const own = hostProcesses(cluster.name, attacked);
  for (const id of hostProcesses(cluster.name)) {
    const core = own.includes(id) ? CORES.attacked : CORES.others;
    // This fails for a script that has ended meanwhile.
    spawnSync('taskset', ['-acp', core, String(id)], { stdio: 'ignore' });
    prefer(id);
  }
  prefer(process.pid);
}

/**
 * Raises the priority of a process, but not of its children, so that other work on this machine does not
 * disturb the measurement. It is that of an elector: with less, the daemons of other clusters would come first.
 * Without root nothing changes.
 */
function prefer(id: number): void {
  const parameters = ['--all-tasks', '--reset-on-fork', '--rr', '--pid', '4', String(id)];
  spawnSync('chrt', parameters, { stdio: 'ignore' });
}

/**
 * Attacks the leader. If the name is `undefined`, there is no attack, for comparison. `onStart` is called after the
 * preparations, which can block this process for longer than an elector waits for a handshake.
 */
export async function runAttack(
  cluster: TestCluster,
  name: AttackName | undefined,
  lasts: Duration,
  onStart = () => {},
): Promise<Cost> {
  const { pki } = cluster;
  if (pki === undefined) throw new Error('a cluster without certificates is not attacked');
  const before = await cluster.untilSettled();
  pinHosts(cluster, before.leader);
  const [host = '', port = ''] = cluster.address(before.leader).split(':');
  const probe = await startProbe(cluster, pki, before.leader);
  const memory = new MemoryWatch(electorProcess(cluster, before.leader));
  const since = Date.now();
  try {
    probe.begin();
    onStart();
    const counts = await runProgram(name, {
      cluster: cluster.name,
      target: { host, port: Number(port), localAddress: ATTACKER },
      lasts,
      runner: pki.tlsOf('mallory-runner'),
      admin: pki.tlsOf('mallory-admin'),
    });
    const lateness = probe.read();
    const after = await cluster.until('somebody leads', () => true);
    return {
      lateness,
      ...changes(before, after),
      scripts: ['a', 'b', 'c'].flatMap((one) => scriptsRunIn(cluster.log(), one, since)),
      memory: memory.read(),
      counts,
    };
  } finally {
    memory.stop();
    await probe.stop();
  }
}

function changes(before: Cluster, after: Cluster): Pick<Cost, 'leaderChanges' | 'leasesLost'> {
  return {
    leaderChanges: Number(after.term - before.term),
    leasesLost: Number(after.epoch - before.epoch) + (after.master === before.master ? 0 : 1),
  };
}

async function startProbe(
  cluster: TestCluster,
  pki: TestPki,
  elector: string,
): Promise<HonestProbe> {
  const material = readTlsMaterial(pki.tlsOf(PROBE), cluster.name);
  const probe = new HonestProbe({
    cluster: cluster.name,
    address: cluster.address(elector),
    tls: {
      cluster: cluster.name,
      material: () => material,
      expected: { role: 'elector', name: elector },
    },
  });
  await probe.start();
  return probe;
}

/** Starts the attacker's program. Resolves to its counts. */
async function runProgram(
  name: AttackName | undefined,
  orders: AttackOrders,
): Promise<AttackCounts> {
  if (name === undefined) {
    await new Promise((resolve) => setTimeout(resolve, orders.lasts));
    return {};
  }
  const program = fileURLToPath(PROGRAMS[name]);
  const pinned = availableParallelism() < 2 ? [] : ['taskset', '-c', CORES.others];
  const words = [...pinned, process.execPath, program, JSON.stringify(orders)];
  const [command = '', ...parameters] = words;
  const child = spawn(command, parameters, {
    stdio: ['ignore', 'pipe', 'inherit'],
    detached: true,
  });
  let said = '';
  child.stdout.on('data', (data) => {
    said += data;
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), orders.lasts + GRACE);
  const code = await new Promise((resolve) => child.once('close', resolve));
  clearTimeout(timer);
  if (code !== 0) throw new Error(`${name} ended with ${code}`);
  return JSON.parse(said);
}

export function electorProcess(cluster: TestCluster, host: string): number {
  const found = hostProcesses(cluster.name, host).find((id) =>
    readFileSync(`/proc/${id}/cmdline`, 'utf8').includes('elector'),
  );
  if (found === undefined) throw new Error(`the elector of ${host} does not run`);
  return found;
}

/** Watches the memory of a process. */
class MemoryWatch {
  readonly #id: number;
  readonly #timer: NodeJS.Timeout;
  readonly #before: number;
  #most: number;

  constructor(id: number) {
    this.#id = id;
    this.#before = residentOf(id);
    this.#most = this.#before;
    this.#timer = setInterval(() => {
      this.#most = Math.max(this.#most, residentOf(id));
    }, LOOK_EVERY);
  }

  read(): Cost['memory'] {
    return { before: this.#before, most: this.#most, after: residentOf(this.#id) };
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/** In MiB. 0 if there is no such process. */
function residentOf(id: number): number {
  try {
    const text = readFileSync(`/proc/${id}/status`, 'utf8');
    return Number(/^VmRSS:\s+(\d+) kB$/m.exec(text)?.[1] ?? 0) / 1_024;
  } catch {
    return 0;
  }
}
