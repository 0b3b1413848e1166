// Pauses a whole test host, as a hypervisor does: its processes stop, and its kernel answers no packet. Its clock
// counts the pause.
import { readFileSync } from 'node:fs';
import { signalProcess } from './host-processes.ts';
import type { TestNetwork } from './test-network.ts';

/** The servers of the databases, and the clients that tests run next to them. */
const DATABASE_PROGRAMS = /^(postgres|psql|mariadbd?|mysqld?)$/;

/** Processes can start others while they are being stopped. */
const ROUNDS_MAX = 100;

export interface PausedHost {
  /** Only the network and the database continue, and koi sleeps on. */
  wakeServer(): void;
  wake(): void;
}

export function pauseHost(network: TestNetwork, host: string): PausedHost {
  const stopped = new Set<number>();
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const running = network.processesOf(host).filter((id) => !stopped.has(id));
    if (running.length === 0) break;
    for (const id of running) {
      signalProcess(id, 'SIGSTOP');
      stopped.add(id);
    }
  }
  network.unplug(host);
  const resume = (ids: readonly number[]) => {
    if (ids.length === 0) return;
    network.plug(host);
    for (const id of ids) {
      signalProcess(id, 'SIGCONT');
      stopped.delete(id);
    }
  };
  return {
    wakeServer: () => resume([...stopped].filter((id) => DATABASE_PROGRAMS.test(nameOf(id)))),
    wake: () => resume([...stopped]),
  };
}

/** Empty for a process that has ended. */
function nameOf(id: number): string {
  try {
    return readFileSync(`/proc/${id}/comm`, 'utf8').trim();
  } catch {
    return '';
  }
}
