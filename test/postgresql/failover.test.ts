// Tests PostgreSQL on three hosts with koi, from nothing, and a client that writes all the time. After each failure
// of the primary, the client finds the next one, and every confirmed row is there.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { ExecutionContext } from 'ava';
import { koiAdmin } from '../cli/koi-admin.ts';
import { pauseHost } from '../cluster/host-pause.ts';
import { signalProcess } from '../cluster/host-processes.ts';
import { RowWriter } from '../cluster/row-writer.ts';
import { MarkedPage } from '../man/marked-page.ts';
import { test } from './namespaced-test.ts';
import { socketClient } from './socket-client.ts';
import {
  cluster,
  cutPower,
  files,
  hosts,
  missingRows,
  network,
  serverOf,
  sql,
  untilInSync,
  useWrittenCluster,
  writer,
} from './written-cluster.ts';

const patience = 60_000;
useWrittenCluster(patience);

/** Waits for a healthy cluster, causes a failure of the primary, and checks that every confirmed row is there. */
async function survive(t: ExecutionContext, happens: (master: string) => unknown): Promise<void> {
  await cluster.untilSettled();
  const { master } = await untilInSync();
  await writer.untilWrites(performance.now(), patience);
  const moment = performance.now();
  await happens(master);
  await cluster.until('another host is master', (now) => {
    return now.master !== '' && now.master !== master;
  });
  await writer.untilWrites(performance.now(), patience);
  t.log(`${Math.round(writer.gapSince(moment))} ms without a confirmed row`);
  const { master: next } = await cluster.until('it is promoted', (now) => {
    return now.runners.some(({ name, promoted }) => name === now.master && promoted);
  });
  t.deepEqual(missingRows(next), []);
  t.deepEqual(cluster.faults(), []);
}

test('a planned switchover', async (t) => {
  await survive(t, async (master) => {
    const [target = ''] = cluster.others(master);
    await cluster.admin.of(target).promoteRunner({ runner: target });
  });
});

test('the server is killed', async (t) => {
  await survive(t, (master) => {
    signalProcess(serverOf(master), 'SIGKILL');
  });
});

test('its host dies, and comes back', async (t) => {
  let dead = '';
  await survive(t, (master) => {
    dead = master;
    cluster.host(master).kill();
  });
  cluster.host(dead).start();
  await cluster.untilSettled();
});

/** Cuts the power of all hosts while the client writes. Returns the last master. */
async function cutAllPower(): Promise<string> {
  await cluster.untilSettled();
  const { master } = await untilInSync();
  await writer.untilWrites(performance.now(), patience);
  for (const host of hosts) cutPower(host);
  return master;
}

test('after a total outage koi waits for enough hosts, and then continues by itself', async (t) => {
  const last = await cutAllPower();
  for (const host of hosts) cluster.host(host).start(host === last);
  await cluster.until('koi waits for the other hosts', (now) => {
    return /postgresql waits for . and .: the last confirmed commits/.test(now.waiting);
  });
  for (const host of hosts) cluster.host(host).start();
  const { master } = await cluster.untilSettled();
  await writer.untilWrites(performance.now(), patience);
  t.deepEqual(missingRows(master), []);
});

test('the steps in the manual after a total outage make the last master master again', async (t) => {
  const last = await cutAllPower();
  const page = new MarkedPage('operation/troubleshooting.md');
  const [demote = '', events = ''] = page.lines('after-outage').map(({ line }) => line);
  const type = async (line: string) => {
    const elector = `unix:${cluster.socket('a', 'elector')}`;
    const [, ...filled] = line.split(' ').map((word) => (word === 'c' ? last : word));
    const { exit, out, err } = await koiAdmin(['--elector', elector, ...filled]);
    t.is(exit, 0, `${filled.join(' ')}: ${out}${err}`);
    return out;
  };
  for (const host of hosts) cluster.host(host).start(false);
  await cluster.until('an elector leads', () => true);
  await type(demote);
  const promotions = [...(await type(events)).matchAll(/all services of (\w) are promoted/g)];
  t.is(promotions.at(-1)?.[1], last);
  for (const host of hosts) cluster.host(host).start();
  await cluster.until('all hosts stand by', ({ runners }) => {
    return runners.every(({ state }) => state === RunnerState.STANDBY);
  });
  await type(page.line('last-master'));
  await cluster.untilSettled(last);
  await writer.untilWrites(performance.now(), patience);
  t.deepEqual(missingRows(last), []);
});

/** Longer than the server's own limit for a silent standby. */
const koiLate = 6_000;

/** These tests come last: a pause leaves two masters in the scripts' log. */
async function survivePause(t: ExecutionContext, isServerFirst: boolean): Promise<void> {
  await cluster.untilSettled();
  const { master } = await untilInSync();
  sql(master, 'drop table if exists deed; create table deed (text text)');
  const client = socketClient(join(files.folder, master, 'sockets'));
  const confirmed: string[] = [];
  const near = new RowWriter({
    command: client.command,
    reconnectAfter: patience,
    insert: (number) => client.insert(`${number}`),
    confirmed: (row) => confirmed.push(row),
  });
  t.teardown(() => near.end());
  await cluster.until('the client next to it writes', () => confirmed.length > 3);
  const paused = pauseHost(network, master);
  t.teardown(paused.wake);
  const { master: next } = await cluster.until('another host is promoted', (now) => {
    return (
      now.master !== master &&
      now.runners.some(({ name, promoted }) => name === now.master && promoted)
    );
  });
  if (isServerFirst) {
    paused.wakeServer();
    await sleep(koiLate);
    t.not(client.countWaiting(), 0);
  }
  paused.wake();
  await cluster.untilSettled(next);
  await writer.untilWrites(performance.now(), patience);
  const kept = sql(next, 'select text from deed').split('\n');
  t.deepEqual(
    confirmed.filter((row) => !kept.includes(row)),
    [],
  );
  t.deepEqual(missingRows(next), []);
}

test('I11: its host is paused, and wakes', (t) => survivePause(t, false));
test('I11: its server wakes before koi', (t) => survivePause(t, true));
