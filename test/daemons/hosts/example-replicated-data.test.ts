// Tests the example of a service that replicates its data through the functions for scripts. No ticket may repeat.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { copyService } from '../cluster/copied-service.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import { missingNetwork } from '../cluster/test-network.ts';
import { type HostStage, hostNames, openHostStage } from './host-stage.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork(), missingProgram('python3'));

let stage: HostStage;
let last = 0;

/** Gives a host the example, with its data in the cluster's directory. */
function addServices(_: string, services: string): void {
  const service = join(services, '40-tickets');
  copyService(join(ROOT, 'examples/replicated-data/40-tickets'), service);
  const functions = join(service, 'functions');
  const text = readFileSync(functions, 'utf8');
  writeFileSync(functions, text.replace('/var/lib/tickets', join(services, '../tickets')));
}

anyTest.before('start', async () => {
  stage = await openHostStage({ addServices, times: { preset: 'virtual' }, patience: 90_000 });
});
anyTest.after.always('remove', () => stage?.close());

/** Takes three tickets from a host, and checks that each is higher than all earlier ones. */
async function takeTickets(t: ExecutionContext, host: string): Promise<void> {
  const line = 'exec 3<>/dev/tcp/127.0.0.1/7411 && echo next >&3 && cat <&3';
  const [program = '', ...words] = [...stage.network.enter(host), 'bash', '-c', line];
  for (let count = 0; count < 3; count += 1) {
    const ticket = await stage.cluster.untilTrue(`${host} hands out a ticket`, async () => {
      const { stdout } = await promisify(execFile)(program, words).catch(() => ({ stdout: '' }));
      return Number(stdout) || undefined;
    });
    t.true(ticket > last, `${ticket} follows ${last}`);
    last = ticket;
  }
}

async function untilInSync(hosts: readonly string[] = hostNames): Promise<string> {
  return (await stage.cluster.until(`${hosts} are in sync`, stayInSync(hosts))).master;
}

test('tickets continue after a switchover', async (t) => {
  const master = await untilInSync();
  await takeTickets(t, master);
  const [next = ''] = stage.cluster.others(master);
  await stage.cluster.admin.of(master).promoteRunner({ runner: next });
  await takeTickets(t, next);
});

test('a standby that has missed tickets leaves the hosts in sync, and is not promoted', async (t) => {
  const { cluster, network } = stage;
  const master = await untilInSync();
  const [behind = '', other = ''] = cluster.others(master);
  network.unplug(behind);
  await untilInSync([master, other]);
  await takeTickets(t, master);
  cluster.host(master).kill();
  network.plug(behind);
  await takeTickets(t, other);
  cluster.host(master).start();
  t.is(await untilInSync(), other);
  t.deepEqual(cluster.faults(), []);
});
