// Runs `koi-setup rebuild-standby` on a test cluster. Only ssh is replaced: the hosts' steps and koi-admin are the real
// programs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Executor } from '../../../services/setup/src/hosts/host-work.ts';
import { REAL_CLOCK } from '../../../services/setup/src/hosts/setup-steps.ts';
import type { ShellResult } from '../../../services/setup/src/hosts/shell-host.ts';
import { orderWords } from '../../../services/setup/src/own-host/admin-orders.ts';
import { rebuildingWith } from '../../programs/setup/rebuilding/typed-rebuild.ts';
import { type DatabaseCluster, HOSTS } from './database-cluster.ts';

const SERVICES = join(import.meta.dirname, '../../../services');
const SETUP = join(SERVICES, 'setup/dist/koi-setup.js');
const ADMIN = join(SERVICES, 'admin-cli/dist/koi-admin.js');

/** Runs the command with --yes, and returns its output. `beforeOrder` may throw, as an interruption would. */
export function rebuildStandby(
  { koi, network }: DatabaseCluster,
  standby: string,
  beforeOrder: (kind: string) => void = () => {},
): Promise<string> {
  const run = async (host: string, bundle: string, words: readonly string[]) => {
    const config = join(dirname(koi.servicesOf(host)), 'runner.yaml');
    const [program = '', ...rest] = [...network.enter(host), process.execPath, bundle, ...words];
    const child = spawn(program, rest, { env: { ...process.env, KOI_CONFIG: config } });
    const [out, errors, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ]);
    return { succeeded: code === 0, code, out, errors } satisfies ShellResult;
  };
  const deadline = performance.now() + 120_000;
  const hosts: Pick<Executor, 'clock' | 'cluster' | 'request' | 'order'> = {
    clock: REAL_CLOCK,
    async cluster() {
      if (performance.now() > deadline) throw new Error(`the rebuild hangs\n${koi.tell()}`);
      return await koi.until('an elector leads', () => true);
    },
    request: ({ host, command, body }) => run(host.name, SETUP, [...command, JSON.stringify(body)]),
    order(host, order) {
      beforeOrder(order.kind);
      return run(host.name, ADMIN, orderWords(order).slice(1));
    },
  };
  return rebuildingWith(hosts, HOSTS, [standby], { yes: true });
}
