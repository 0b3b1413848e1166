// Interrupts a major upgrade on booted hosts at an exact moment, and types the command again.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { UPGRADE_FILE, type UpgradeStep } from '@koi/lib/services/major-upgrade';
import type { ExecutionContext } from 'ava';
import type { UpgradeCluster } from './upgrade-cluster.ts';

/** When a host has taken a step and not yet answered, or earlier, as soon as a process with `during` runs there. */
export interface Moment {
  readonly step: UpgradeStep;
  readonly during?: string;
}

/** While a server runs that pg_upgrade has started. */
const IN_CONVERSION: Moment = { step: 'convert', during: '^[^ ]*/postgres .* -b ' };

const MOMENTS: readonly Moment[] = [
  IN_CONVERSION,
  { step: 'prepare' },
  { step: 'hold' },
  { step: 'stop' },
  { step: 'convert' },
  { step: 'link' },
  { step: 'note' },
  { step: 'open' },
  { step: 'keep' },
];

const VICTIMS = ['command', 'primary', 'standby', 'way back'] as const;

export interface Interruption {
  readonly moment: Moment;
  readonly victim: (typeof VICTIMS)[number];
  readonly typedOn: 'primary' | 'standby';
}

/** The one that hosts in memory can show least well: it leaves pg_upgrade's files half written. */
export const POWER_CUT_IN_CONVERSION: Interruption = {
  moment: IN_CONVERSION,
  victim: 'primary',
  typedOn: 'standby',
};

export const INTERRUPTIONS = MOMENTS.flatMap((moment, index) =>
  VICTIMS.map((victim, place): Interruption & { readonly title: string } => {
    const what = victim === 'command' ? 'the command is killed' : `the ${victim} loses power`;
    const title = `${what} ${moment.during === undefined ? 'after' : 'during'} the step ${moment.step}`;
    return { title, moment, victim, typedOn: (index + place) % 2 === 0 ? 'primary' : 'standby' };
  }),
);

/** Comes before koi-setup in the PATH. */
const GATE = '/usr/local/bin/koi-setup';

/** It creates the file `reached` at the moment, and withholds the step's answer while the file `closed` exists. */
function gateScript({ step, during }: Moment, reached: string, closed: string): string {
  const look = `while [ -e ${closed} ]; do pgrep -f '${during}' && exec touch ${reached}; sleep 0.05; done`;
  return `#!/bin/sh
case $* in *'"step":"${step}"'*) ;; *) exec /usr/bin/koi-setup "$@" ;; esac
${during === undefined ? '' : `(${look}) >/dev/null 2>&1 &`}
/usr/bin/koi-setup "$@" || exit
${during === undefined ? `touch ${reached}` : ''}
while [ -e ${closed} ]; do sleep 0.05; done`;
}

/**
 * Types a command on a host. At the moment, `victim` loses its power, or without one the command is killed. Resolves
 * with its output when it has ended and all hosts run.
 */
export async function interrupt(
  { guests }: UpgradeCluster,
  { host, command }: { readonly host: string; readonly command: string },
  moment: Moment,
  victim?: string,
): Promise<string> {
  const log = join(guests.shared, 'upgrade.log');
  const reached = join(guests.shared, 'gate-reached');
  const closed = join(guests.shared, 'gate-closed');
  rmSync(reached, { force: true });
  for (const file of [log, closed]) writeFileSync(file, '');
  const script = gateScript(moment, reached, closed);
  await guests.typeEverywhere(() => `install -m 755 /dev/stdin ${GATE} <<'END'\n${script}\nEND`);
  let hasEnded = false;
  const running = guests
    .guest(host)
    .attempt(`setsid --wait sh -c 'echo $$ >/run/upgrade.pid; exec ${command}' >>${log} 2>&1`)
    .finally(() => {
      hasEnded = true;
    });
  await guests.untilTrue(
    `a host is at the step ${moment.step}`,
    async () => existsSync(reached) || hasEnded || undefined,
  );
  if (hasEnded)
    throw new Error(`the command has ended before ${moment.step}:\n${readFileSync(log, 'utf8')}`);
  if (victim === undefined)
    await guests.guest(host).type('kill -s KILL -- -$(cat /run/upgrade.pid)');
  else await guests.cutPower(victim);
  rmSync(closed);
  if (victim !== undefined) {
    // The host is away for longer than the cluster waits for it.
    await Promise.race([running, sleep(15_000, undefined, { ref: false })]);
    await guests.switchOn(victim);
  }
  await running;
  await guests.typeEverywhere(() => `rm ${GATE}`);
  await guests.until('all hosts are heard', ({ electors, runners }) => {
    return (
      electors.every(({ heard }) => heard) &&
      runners.every(({ reportAge }) => (reportAge?.seconds ?? 9n) < 3n)
    );
  });
  return readFileSync(log, 'utf8');
}

/** A host that was away may still have the end of an earlier upgrade. */
async function hasGoneBack({ guests }: UpgradeCluster): Promise<boolean> {
  const standings = await Promise.all(
    guests.running.map(async (guest) => {
      const stored = await guest.type(`[ ! -e ${UPGRADE_FILE} ] || cat ${UPGRADE_FILE}`);
      const { number = 0, stage = 'gone-back' } = JSON.parse(stored || '{}');
      return `${number} ${stage}`;
    }),
  );
  return standings.every((one) => one === standings[0] && one.endsWith('gone-back'));
}

/**
 * Interrupts an upgrade of the three running hosts, and types it again on another one. Checks that it has either gone
 * back or continued, without a loss. Resolves with which, and with the hosts of the interruption.
 */
export async function upgradeWith(
  t: ExecutionContext,
  cluster: UpgradeCluster,
  { moment, victim: role, typedOn }: Interruption,
) {
  const names = cluster.guests.running.map(({ name }) => name);
  const primary = await cluster.untilInSync(names);
  const [standby = '', wayBack = ''] = names.filter((name) => name !== primary);
  const victim = { command: undefined, primary, standby, 'way back': wayBack }[role];
  const host = { primary, standby }[typedOn];
  const since = performance.now();
  await cluster.writer.untilWrites(since, 60_000);
  const command = `${cluster.command('upgrade')} --way-back ${wayBack}`;
  let log = await interrupt(cluster, { host, command }, moment, victim);
  if (!(await hasGoneBack(cluster))) {
    const { code, out, err } = await cluster.attempt('upgrade', wayBack);
    log += `--- typed again\n${out}${err}`;
    t.true(code === 0 || err.includes('the interrupted upgrade has been rolled back'), log);
  }
  const isBack = await hasGoneBack(cluster);
  t.log(isBack ? 'it has gone back' : 'it has continued');
  const hosts = names.filter((name) => isBack || name !== wayBack);
  await cluster.assertNoLoss(t, hosts, { since, log });
  const version = isBack ? Number(cluster.packaged) : cluster.version;
  for (const name of hosts) t.is(await cluster.versionOn(name), version, log);
  return { isBack, host, victim };
}
