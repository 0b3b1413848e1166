// The third chapter: faults of daemons and hosts with the shipped systemd units. Daemons are killed, hang or fail at
// each start; hosts lose power and reboot. There must never be two masters, and no confirmed row may be lost.
import type { ExecutionContext } from 'ava';
import { REBOOTED } from '../guest.ts';
import { cluster, here, recovers, serverStart } from './story-hosts.ts';

/** Sends a signal to a unit's main process, and waits until another one is ready. */
async function untilReplaced(name: string, unit: string, signal: string): Promise<void> {
  const guest = cluster.guest(name);
  const before = await guest.property(unit, 'MainPID');
  await guest.type(`kill -${signal} ${before}`);
  await cluster.untilTrue(`${unit} of ${name} is replaced`, async () => {
    const now = await guest.property(unit, 'MainPID');
    const state = await guest.property(unit, 'ActiveState');
    return state === 'active' && now !== '0' && now !== before ? true : undefined;
  });
}

/** Waits until another host is master, and checks that the change was clean. */
async function handsOver(t: ExecutionContext, master: string, since: number): Promise<void> {
  const handover = await cluster.untilHandover(since);
  t.is(handover.from, master);
  await cluster.requireStepDown(handover, since);
}

/** The scripts that demote both services of a guest. */
function demotion(name: string): readonly string[] {
  return [`${name} web demote`, `${name} store demote`];
}

here('a daemon that is killed is back within the lease, and no service notices', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  const web = await cluster.webProcess(master);
  t.not(web, '');
  const server = await serverStart(master);
  for (const unit of ['koi-runner', 'koi-elector']) {
    const since = Date.now();
    await untilReplaced(master, unit, 'KILL');
    const after = await cluster.untilSettled();
    t.is(after.epoch, epoch);
    t.deepEqual(cluster.scriptsSince(since), [], unit);
  }
  t.is(await cluster.webProcess(master), web);
  t.is(await serverStart(master), server);
  await recovers(t);
});

here('a daemon that hangs is replaced by the watchdog', async (t) => {
  const before = await cluster.untilSettled();
  const since = Date.now();
  // First the leader, which does not affect the master. Then the master, whose services koi-deadman demotes.
  const elector = untilReplaced(before.leader, 'koi-elector', 'STOP');
  await cluster.until('another one leads', ({ leader }) => leader !== before.leader);
  t.deepEqual(cluster.scriptsSince(since), []);
  const runner = untilReplaced(before.master, 'koi-runner', 'STOP');
  t.is((await cluster.untilHandover(since)).from, before.master);
  t.deepEqual(cluster.scriptsSince(since, before.master), demotion(before.master));
  await Promise.all([elector, runner]);
  for (const [name, unit] of [
    [before.leader, 'koi-elector'],
    [before.master, 'koi-runner'],
  ] as const) {
    t.regex(await cluster.guest(name).journal(unit, since), /Watchdog timeout \(limit 20s\)/);
  }
  await recovers(t);
});

here(
  'a runner that dies at each start is given up, and its services are demoted in time',
  async (t) => {
    const { master } = await cluster.untilSettled();
    const guest = cluster.guest(master);
    const program = '/usr/lib/koi/koi-runner.js';
    await guest.type(`cp ${program} /root/good.js && echo 'process.exit(70)' >${program}`);
    const since = Date.now();
    await guest.type('kill -KILL $(systemctl show --value --property=MainPID koi-runner)');
    t.is((await cluster.untilHandover(since)).from, master);
    const result = await cluster.untilTrue('the runner is given up', async () => {
      const failed = (await guest.property('koi-runner', 'ActiveState')) === 'failed';
      return failed ? await guest.journal('koi-runner', since) : undefined;
    });
    t.regex(result, /Start request repeated too quickly/);
    t.deepEqual(cluster.scriptsSince(since, master), demotion(master));
    t.is(await cluster.webProcess(master), '');
    await guest.type(
      `cp /root/good.js ${program} && systemctl reset-failed koi-runner && systemctl start koi-runner`,
    );
    await recovers(t);
  },
);

here('systemctl stop of the master hands over', async (t) => {
  const { master } = await cluster.untilSettled();
  const since = Date.now();
  await cluster.guest(master).type('systemctl stop koi-runner koi-elector');
  await handsOver(t, master, since);
  // The process that resets the priority of services checks once more whether any are left.
  await cluster.untilTrue(`no process of koi is left on ${master}`, async () => {
    return (await cluster.guest(master).type('pgrep -c koi- || true')) === '0\n' || undefined;
  });
  await cluster.guest(master).type('systemctl start koi-elector koi-runner');
  await recovers(t);
});

here('a host that reboots hands over, and comes back by itself', async (t) => {
  const { master } = await cluster.untilSettled();
  const since = Date.now();
  const { ended } = cluster.guest(master);
  await cluster.guest(master).attempt('systemctl reboot');
  t.is(await ended, REBOOTED);
  await handsOver(t, master, since);
  await cluster.switchOn(master);
  await recovers(t);
});

here('a host that loses its power is replaced, and stands by when it is back', async (t) => {
  const { master } = await cluster.untilSettled();
  const since = await cluster.cutPower(master);
  const { from, gap } = await cluster.untilHandover(since);
  t.is(from, master);
  t.log(`nobody was master for ${gap.toFixed()} ms`);
  const after = await cluster.untilSettled();
  await cluster.switchOn(master);
  t.is(await recovers(t), after.master);
});
