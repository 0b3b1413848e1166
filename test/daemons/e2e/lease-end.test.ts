// Tests the end of a lease while scripts hang or flood their output: promoted services must go down by their
// scripts, in order and in time, before another host is promoted.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { busyBodies, setBusy, writeBusyService } from '../cluster/busy-service.ts';
import { readKeptLease } from '../cluster/kept-lease.ts';
import { scriptsRunIn } from '../cluster/overlap.ts';
import type { LogLine } from '../cluster/promotion-log.ts';
import type { ServiceAction } from '../cluster/service-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** The default. */
const demoteGrace = 1_000;

let cluster: TestCluster;
const memories = new Map<string, string>();

test.before('start', async () => {
  cluster = await TestCluster.start({
    wires: true,
    web: false,
    times: { status: 500 },
    addServices: (host, _directory, folder) => {
      memories.set(host, folder.memory);
      writeBusyService(folder);
    },
  });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

const cases: readonly (readonly [string, ServiceAction, keyof typeof busyBodies])[] = [
  ['a status script floods the log', 'status', 'floods'],
  ['a status script hangs and ignores SIGTERM', 'status', 'ignoresTerm'],
  ['a promote script floods the log', 'promote', 'floods'],
];

for (const [what, action, body] of cases) {
  test.serial(`the lease ends while ${what}`, async (t) => {
    const before = await cluster.untilSettled();
    const [other = ''] = cluster.others(before.master);
    const host = action === 'promote' ? other : before.master;
    const memory = memories.get(host) ?? '';
    // A script logs its start before it reads this, so the log does not tell which one is busy.
    const mark = join(memory, `${action}-${body}`);
    setBusy(memory, action, `: >'${mark}'; ${busyBodies[body]}`);
    const since = Date.now();
    if (action === 'promote') await cluster.admin.of(host).promoteRunner({ runner: host });
    const isOwn = (line: LogLine, service: string, own: ServiceAction, kind: LogLine['kind']) =>
      line.kind === kind &&
      line.kind !== 'killed' &&
      line.host === host &&
      line.service === service &&
      line.action === own &&
      line.at >= since;
    await cluster.untilLog(`${action} is busy`, () => existsSync(mark));
    // By its time, the busy script may seem to begin after the cut: the log's times are finer than the test's.
    const { length: known } = cluster.log();
    const cutAt = cluster.cut(host);
    await cluster.untilLog('the store is demoted', (lines) =>
      lines.some((line) => isOwn(line, 'store', 'demote', 'end')),
    );
    const { end } = readKeptLease(cluster.host(host).stateDirectory);
    // The script was not ended before.
    t.false(
      cluster
        .log()
        .some((line) => isOwn(line, 'busy', action, 'end') && line.at < end && line.at > cutAt),
    );
    t.deepEqual(scriptsRunIn(cluster.log().slice(known), host, since).slice(0, 2), [
      'busy demote',
      'store demote',
    ]);
    const down = cluster.log().find((line) => isOwn(line, 'store', 'demote', 'end'))?.at ?? end;
    t.log(`down ${(down - end).toFixed(0)} ms after the end of the lease`);
    t.true(down - end < demoteGrace);
    setBusy(memories.get(host) ?? '', action, undefined);
    await cluster.untilLog('another host is promoted', (lines) =>
      lines.some((line) => {
        const promotes = line.kind === 'end' && line.action === 'promote' && line.at > cutAt;
        return promotes && line.host !== host && line.service === 'busy';
      }),
    );
    cluster.mend(host);
    const after = await cluster.untilSettled();
    t.not(after.master, host);
  });
}
