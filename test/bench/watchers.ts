// Measures what watchers cost the leader in a switchover of ten services, and how late the last of them learns of the
// new master. Each watcher has a connection of its own, as the instances of an application have.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fromBinary } from '@bufbuild/protobuf';
import { WatchClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { type Duration, NEVER, type WallTime } from '@koi/lib/base/time';
import { WAIT_MAX } from '@koi/lib/base/until.fixture';
import { STREAMS_PER_CALLER_MAX } from '@koi/lib/rpc/limits';
import { wallFromWire } from '@koi/lib/rpc/wire-value';
import { shownOf } from '../daemons/attacks/attack-orders.ts';
import { electorProcess } from '../daemons/attacks/attack-trial.ts';
import { dial } from '../daemons/attacks/raw-caller.ts';
import { grpcMessage } from '../daemons/attacks/raw-frame.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { ownCpuOf } from './host-cost.ts';

const COUNTS = [1, 30, 200] as const;
const SERVICES = 10;

/** The leader's CPU time is counted for at least this long after the command. */
const COUNTED_FOR: Duration = 4_000;

/** A message of gRPC starts with a flag and its length. */
const PREFIX_BYTES = 5;

type Watcher = Awaited<ReturnType<typeof openWatcher>>;

export const watchersFigure: Figure = {
  name: 'watchers',
  rounds: 5,
  places: COUNTS.length,
  async measure(rounds, note) {
    const cluster = await TestCluster.start({ web: false, lookEvery: 500, addServices });
    const watchers: Watcher[] = [];
    const results: Result[] = [];
    try {
      for (const count of COUNTS) {
        const { leader } = await cluster.untilSettled();
        while (watchers.length < count)
          watchers.push(await openWatcher(cluster, leader, watchers.length));
        const measured = [];
        for (let round = 0; round < rounds; round += 1) {
          const one = await switchOver(cluster, watchers);
          measured.push(one);
          note(
            `${count} watchers: ${one.cpu.toFixed(0)} ms of CPU time, seen after ${one.late} ms`,
          );
        }
        const cpu = measured.map((one) => one.cpu);
        const late = measured.map((one) => one.late);
        results.push(
          worstOf(`${count} watchers: the leader's CPU time for a switchover`, cpu, 1_000),
          worstOf(`${count} watchers: from the choice of a master until all see it`, late, 300),
        );
      }
      return results;
    } finally {
      for (const { session } of watchers) session.destroy();
      await cluster.close();
    }
  },
};

function worstOf(what: string, values: readonly Duration[], bound: Duration): Result {
  return { what, value: worst(values), bound, remark: `median ${median(values).toFixed(0)}` };
}

function addServices(_host: string, directory: string): void {
  // The store service of the cluster is the first one.
  for (let index = 1; index < SERVICES; index += 1) {
    writeFileSync(join(directory, `${10 + index}-part${index}`), '#!/bin/sh\n', { mode: 0o755 });
  }
}

async function switchOver(cluster: TestCluster, watchers: readonly Watcher[]) {
  const { leader, master, term, epoch } = await cluster.untilSettled();
  const [next = ''] = cluster.others(master);
  const id = electorProcess(cluster, leader);
  const before = ownCpuOf(id);
  await cluster.admin.of(leader).promoteRunner({ runner: next });
  await delay(COUNTED_FOR);
  const after = await cluster.untilSettled(next);
  const cpu = 1_000 * (ownCpuOf(id) - before);
  if (after.term !== term || after.epoch !== epoch + 1n) {
    throw new Error(`a lease was lost\n${cluster.tell()}`);
  }
  const { events } = await cluster.admin.of(leader).listEvents({});
  const chosenAt = wallFromWire(events.find((event) => event.epoch === after.epoch)?.eventTime);
  const showsNext = ({ bytes }: Watcher['messages'][number]) => {
    const seen = fromBinary(WatchClusterResponseSchema, bytes).cluster;
    return seen?.master === next && seen.epoch === after.epoch;
  };
  const seenAt = watchers.map(({ messages }) => messages.splice(0).find(showsNext)?.at ?? NEVER);
  return { cpu, late: Math.round(worst(seenAt) - chosenAt) };
}

/** Only notes when each message arrives. Decoding all of them in one process would make the last ones late. */
async function openWatcher(cluster: TestCluster, elector: string, number: number) {
  const { pki } = cluster;
  if (pki === undefined) throw new Error('the cluster has no certificates');
  const program = Math.floor(number / STREAMS_PER_CALLER_MAX);
  const name = `watcher${program}`;
  if (number % STREAMS_PER_CALLER_MAX === 0) await pki.issue({ name, roles: ['admin'] });
  const [host = '', port] = cluster.address(elector).split(':');
  const target = { host, port: Number(port), localAddress: `127.0.0.${100 + program}` };
  const socket = await dial(target, shownOf(pki.tlsOf(name)));
  // A watcher whose connection breaks never sees the new master, and the result shows that.
  const session = connect(`https://${host}`, { createConnection: () => socket }).on(
    'error',
    () => {},
  );
  const stream = session.request({
    ':method': 'POST',
    ':path': '/koi.admin.v1.AdminService/WatchCluster',
    'content-type': 'application/grpc',
  });
  const messages: { at: WallTime; bytes: Buffer }[] = [];
  let rest = Buffer.alloc(0);
  stream.on('error', () => {}).end(grpcMessage(new Uint8Array()));
  stream.on('data', (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + rest.readUInt32BE(1);
      if (rest.length < end) return;
      messages.push({ at: Date.now(), bytes: rest.subarray(PREFIX_BYTES, end) });
      rest = rest.subarray(end);
    }
  });
  await once(stream, 'data', { signal: AbortSignal.timeout(WAIT_MAX) });
  return { session, messages };
}
