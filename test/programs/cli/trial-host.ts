// Creates a host with services for tests of `koi-admin try`. The scripts run a real process; a fault replaces a part
// of the working script.
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { hostProcesses, killHostProcesses } from '../../daemons/cluster/host-processes.ts';

/** A working service, in one executable. */
const GOOD = `#!/bin/sh
pid=MEMORY/pid role=MEMORY/role
runs() { read -r id <$pid && grep -q '^State:.[^Z]' /proc/$id/status; } 2>/dev/null
case $1 in
  start)
    runs || { sleep 600 >/dev/null 2>&1 & echo $! >$pid; }
    rm -f $role ;;
  promote) runs && echo $KOI_EPOCH >$role ;;
  demote) rm -f $role ;;
  stop)
    if runs; then kill $id; while runs; do sleep 0.02; done; fi
    rm -f $pid $role ;;
  status)
    runs || exit 92
    [ ! -e $role ] || exit 90
    exit 91 ;;
esac
`;

/** A part of the working script, and its replacement. */
export type Fault = readonly [part: string, instead: string];

/** The script of a service that keeps its files in a directory. */
export function serviceText(memory: string, ...faults: readonly Fault[]): string {
  let text = GOOD;
  for (const [part, instead] of faults) {
    if (!text.includes(part)) throw new Error(`the good service has no ${part}`);
    text = text.replace(part, () => instead);
  }
  return text.replaceAll('MEMORY', memory);
}

/** Writes an executable file. */
export function writeExecutable(file: string, text: string, mode = 0o755): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  chmodSync(file, mode);
}

/** A host on which koi-runner does not run. */
export class TrialHost {
  readonly folder = mkdtempSync(join(tmpdir(), 'koi-try-test-'));
  readonly config = join(this.folder, 'koi.yaml');

  constructor(t: Pick<ExecutionContext, 'teardown'>) {
    // A unique name identifies the processes of this host.
    const cluster = basename(this.folder);
    t.teardown(() => {
      killHostProcesses(cluster);
      rmSync(this.folder, { recursive: true });
      for (const name of readdirSync('/run')) {
        if (name.startsWith(`koi-${cluster}-`)) rmSync(join('/run', name));
      }
    });
    mkdirSync(join(this.folder, 'services'));
    const places = ['stateDirectory: state', 'socket: runner.sock', 'servicesDirectory: services'];
    writeFileSync(
      this.config,
      `cluster: ${cluster}\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n` +
        `runner: { ${places.join(', ')} }\ntiming: { demoteGrace: 3s }\n`,
    );
  }

  /** Writes a file in the services directory. */
  write(name: string, text: string, mode?: number): void {
    writeExecutable(join(this.folder, 'services', name), text, mode);
  }

  /** Writes the working service with these faults. */
  serve(name: string, ...faults: readonly Fault[]): void {
    this.write(name, serviceText(this.folder, ...faults));
  }

  /** The running processes of its services. */
  get processes(): readonly number[] {
    return hostProcesses(basename(this.folder));
  }
}
