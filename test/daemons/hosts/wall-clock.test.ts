// Tests a host whose wall clock jumps by an hour in either direction, or runs too fast: that must have no
// effect. Its daemons get another time from libfaketime (Debian: faketime). The machine's own clock does not
// change, and the scripts and their log use it.

import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { hostProcesses } from '../cluster/host-processes.ts';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { missingNetwork } from '../cluster/test-network.ts';
import { type HostStage, hostNames, openHostStage } from './host-stage.ts';

/** Longer than the lease and grace together. */
const holdFor = 4_000;
const hour = 3_600_000;

const test = skipIfMissing(anyTest.serial, missingNetwork(), missingProgram('faketime'));

const directory = mkdtempSync(join(tmpdir(), 'koi-test-'));
let stage: HostStage | undefined;

/** Debian installs it in a directory named after the processor architecture. */
function findLibrary(): string {
  for (const folder of readdirSync('/usr/lib')) {
    const file = join('/usr/lib', folder, 'faketime/libfaketime.so.1');
    if (existsSync(file)) return file;
  }
  throw new Error('there is no libfaketime here: install Debian\'s package "faketime"');
}

/** Sets a host's wall clock: `+3600`, or `+0 x1.1` for one that runs too fast. */
function setClock(host: string, clock: string): void {
  writeFileSync(join(directory, host), `${clock}\n`);
}

anyTest.before('start', async () => {
  const library = findLibrary();
  for (const host of hostNames) setClock(host, '+0');
  stage = await openHostStage({
    environmentOf: (host) => ({
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: join(directory, host),
      // The file with the time is read again each second.
      FAKETIME_CACHE_DURATION: '1',
      // Leases use the monotonic clock, and files keep their real times.
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    }),
  });
});

anyTest.after.always('remove', async () => {
  const ids = stage === undefined ? [] : hostProcesses(stage.cluster.name);
  await stage?.close();
  rmSync(directory, { recursive: true });
  // Killed processes leave these files.
  for (const name of ids.flatMap((id) => [`faketime_shm_${id}`, `sem.faketime_sem_${id}`])) {
    rmSync(join('/dev/shm', name), { force: true });
  }
});

/** How far the wall clock of a host's elector is ahead of the machine's, according to its log. */
async function aheadOf({ cluster }: HostStage, host: string): Promise<number> {
  const elector = cluster.host(host);
  const before = elector.lines('elector').length;
  const now = elector.signal('elector', 'SIGHUP');
  await cluster.untilLog('the elector says that it was told to reload', () => {
    return elector.lines('elector').length > before;
  });
  const { time } = JSON.parse(elector.lines('elector')[before] ?? '{}');
  return Date.parse(time) - now;
}

async function disturb(t: ExecutionContext, clock: string, who: 'leader' | 'master') {
  if (stage === undefined) throw new Error('nothing has started');
  const { cluster } = stage;
  const settled = await cluster.untilSettled();
  const [other = ''] = cluster.others(settled.leader);
  await cluster.admin.of(settled.leader).promoteRunner({ runner: other });
  const before = await cluster.untilSettled(other);
  const since = Date.now();
  setClock(before[who], clock);
  t.teardown(() => setClock(before[who], '+0'));
  await sleep(holdFor);
  const ahead = await aheadOf(stage, before[who]);
  const after = await cluster.untilSettled();
  const { leader, term, master, epoch } = before;
  t.like(after, { leader, term, master, epoch });
  for (const host of hostNames) t.deepEqual(scriptsRunIn(cluster.log(), host, since), []);
  t.deepEqual(cluster.faults(), []);
  return ahead;
}

for (const who of ['leader', 'master'] as const) {
  test(`the clock of the ${who}'s host is an hour ahead: nothing happens`, async (t) => {
    t.true((await disturb(t, '+3600', who)) > 0.99 * hour);
  });

  test(`the clock of the ${who}'s host is an hour behind: nothing happens`, async (t) => {
    t.true((await disturb(t, '-3600', who)) < -0.99 * hour);
  });

  test(`the clock of the ${who}'s host runs a tenth too fast: nothing happens`, async (t) => {
    t.true((await disturb(t, '+0 x1.1', who)) > 0.09 * holdFor);
  });
}
