// Tests services that only have a koi-service.yaml, on three booted hosts: two hosts must never have the same
// thing at once, however the master loses its lease, and a restart of koi or systemd must not cause a failover.

import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { ADDRESS, AgentServices } from './agent-services.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster } from './guest-cluster.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let cluster: GuestCluster;
let agents: AgentServices;

test.before('install', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.openReady(trialPackage(), undefined, async (installed) => {
    agents = new AgentServices(installed);
    await agents.add();
  });
});
test.after.always('remove', async () => await cluster?.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(agents.faults(), []);
});

/** Waits until another host is master, and checks that the change was clean. Returns the new master. */
async function handsOver(t: ExecutionContext, master: string, since: number): Promise<string> {
  const handover = await agents.untilHandover(master);
  t.true(handover.whole, 'the unit was left its time to stop');
  await cluster.requireStepDown(handover, since);
  return handover.to;
}

/** The command that keeps systemd from restarting koi-runner, or permits it again. */
function setRestart(always: boolean): string {
  const file = '/run/systemd/system/koi-runner.service.d/trial.conf';
  const change = always
    ? `rm ${file}`
    : `mkdir -p $(dirname ${file}) && printf '[Service]\nRestart=no\n' >${file}`;
  return `${change} && systemctl daemon-reload`;
}

const signal = (name: string) => `systemctl kill --kill-whom=main --signal=${name} koi-runner`;

for (const [state, before, after] of [
  ['at work', 'true', 'true'],
  [
    'dead',
    `${setRestart(false)} && ${signal('KILL')}`,
    `${setRestart(true)} && systemctl start koi-runner`,
  ],
  ['stopped', signal('STOP'), signal('CONT')],
] as const) {
  here(`a host that is cut off is down in time, its koi-runner ${state}`, async (t) => {
    const { master } = await cluster.untilSettled();
    const guest = cluster.guest(master);
    await guest.type(before);
    cluster.network.unplug(master);
    const { gap } = await agents.untilHandover(master);
    t.true(gap > 0);
    t.log(`the unit ran nowhere for ${gap.toFixed()} ms`);
    cluster.network.plug(master);
    await guest.type(after);
    await cluster.untilSettled();
  });
}

here('a systemd that re-executes itself is no failure', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  // The unit's status is checked each second.
  const line = 'for _ in 1 2 3 4 5; do systemctl daemon-reexec; sleep 0.5; done';
  await cluster.guest(master).type(line);
  t.is((await cluster.untilSettled()).epoch, epoch);
});

here('a switchover waits for the unit, also where koi-runner is killed meanwhile', async (t) => {
  const { master } = await cluster.untilSettled();
  const guest = cluster.guest(master);
  const [next = '', neighbour = ''] = cluster.others(master).map(({ name }) => name);
  const { network } = cluster;
  const known = [ADDRESS, 'lladdr', network.macOf(master), 'dev', 'eth0', 'nud', 'reachable'];
  network.run(neighbour, 'ip', 'neigh', 'replace', ...known);
  const since = Date.now();
  // The host has lost leases before, so it needs --force.
  const switchover = cluster.guest(neighbour).type(`koi-admin promote --force ${next}`);
  await cluster.untilTrue('the unit is told to stop', async () => {
    return (await guest.property('slow', 'ActiveState')) === 'deactivating' || undefined;
  });
  await guest.type(signal('KILL'));
  await sleep(2_000);
  t.is(await guest.property('slow', 'ActiveState'), 'deactivating');
  t.is(await guest.property('koi-runner', 'ActiveState'), 'active', 'it waits for no unit');
  await switchover;
  t.is(await handsOver(t, master, since), next);
  await cluster.untilTrue('the neighbour knows where the address is', async () => {
    return network.neighbour(neighbour, ADDRESS) === network.macOf(next) || undefined;
  });
});

here('a host that shuts down leaves the unit its time to stop', async (t) => {
  const { master } = await cluster.untilSettled();
  const since = Date.now();
  await cluster.shutDown(master);
  await handsOver(t, master, since);
});
