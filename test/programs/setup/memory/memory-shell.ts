// The connections of one action to hosts in memory. Each effect that goes through them is a moment of interruption.
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Action } from '../../../../services/setup/src/hosts/host-work.ts';
import type { Host } from '../../../../services/setup/src/hosts/shell-host.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import type { MemoryHost } from './memory-host.ts';

/** How long `koi-admin --wait` waits here. */
const WAIT_MAX: Duration = 10_000;

/** Each throws a `Failure` if its line would fail. */
export type Twins = {
  readonly [Kind in Action['kind']]?: (
    shell: MemoryShell,
    action: Action & { kind: Kind },
  ) => void | Promise<void>;
};

export type Archive = Readonly<Record<string, string>>;

export class ConnectionLost extends Error {}

export function machineAt(world: MemoryCluster, { destination }: Host): MemoryHost {
  return destination === '' && world.typedOn ? world.typedOn : world.host(destination);
}

export function isReachable(world: MemoryCluster, machine: MemoryHost): boolean {
  return machine.isOn && (machine.hasSsh || machine === world.typedOn);
}

export class MemoryShell {
  readonly world: MemoryCluster;
  /** The host on which the action works. */
  readonly machine: MemoryHost;

  constructor(world: MemoryCluster, host: Host) {
    this.world = world;
    this.machine = machineAt(world, host);
  }

  /** Throws as ssh fails, if a host cannot be reached. */
  reach(machine = this.machine): MemoryHost {
    this.world.moments.requireAlive();
    if (isReachable(this.world, machine)) return machine;
    throw new ConnectionLost(`ssh: the connection to ${machine.name} has failed`);
  }

  /** One change that cannot be divided. */
  effect(what: string, change: () => unknown): void {
    this.world.moments.effect(`${what} on ${this.reach().name}`, () => {
      this.reach();
      change();
    });
  }

  /** Whether the other end of a pipe still sends. */
  receivesFrom(from: Host): boolean {
    return isReachable(this.world, machineAt(this.world, from));
  }

  /** The other end of a pipe. */
  source(from: Host): MemoryHost {
    return this.reach(machineAt(this.world, from));
  }

  async until(goal: string, isReached: () => boolean): Promise<void> {
    const deadline = this.world.now + WAIT_MAX;
    while (!isReached()) {
      if (this.world.now > deadline) throw refused(`waited in vain until ${goal}`);
      await this.world.moments.sleep(300);
      this.reach();
    }
  }
}

export function sync(shell: MemoryShell): void {
  shell.effect('sync', () => shell.machine.disk.sync());
}

export function putInPlace(shell: MemoryShell, path: string): void {
  sync(shell);
  shell.effect(`renaming ${path}.new`, () => shell.machine.disk.move(`${path}.new`, path));
}

export function unpack(shell: MemoryShell, archive: Archive): void {
  for (const [path, text] of Object.entries(archive))
    shell.effect(`writing ${path}`, () => shell.machine.disk.write(path, text));
}
