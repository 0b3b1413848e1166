// A primary wakes after another one has taken over, and its agent believes in its lease for longer than it needs to
// give up its standbys. Real daemons would end that lease first.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import type { ExecutionContext } from 'ava';
import { type Client, Writer } from '../../databases/common/writer.ts';
import type { Host, ReplicatedTrial, ServerFiles } from './replicated-trial.ts';
import type { Settled } from './shared-trial.ts';

/** Longer than the 5 s after which servers and agents give up a standby, and the leader's 1.5 s. */
const BELIEVES_FOR: Duration = 8_000;

const WRITERS = ['x', 'y', 'z'];

interface Trial extends ReplicatedTrial<ServerFiles> {
  write(host: Host, text: string): void;
  rows(host: Host): string;
}

/** A client of a's server. */
interface NearClient extends Pick<Client, 'command' | 'insert'> {
  /** How many commits wait for a standby there. */
  countWaiting(): number;
}

export async function wakeWithLease(
  t: ExecutionContext,
  { trial, a, b, c }: Settled<Trial>,
  client: NearClient,
): Promise<void> {
  const insert = (row: string) => `${client.insert(row)};`;
  const writer = new Writer(...WRITERS.map((name) => ({ ...client, name, insert })));
  t.teardown(() => writer.end());
  const haveAllWritten = () =>
    WRITERS.every((name) => writer.confirmed.filter((one) => one.client === name).length >= 3);
  await trial.until('all clients write', haveAllWritten, [a]);
  const paused = trial.pause(a);
  trial.mustPromote(b);
  await trial.untilInStep(b, c);
  trial.write(b, 'new');

  paused.wake();
  const until = performance.now() + BELIEVES_FOR;
  while (performance.now() < until) {
    t.is(paused.runStatus().code, 90);
    await sleep(500);
  }
  const waiting = client.countWaiting();
  trial.run(a, 'demote', { KOI_REASON: 'lost-lease', KOI_IS_PROMOTED: '1' });
  await sleep(200);
  writer.end();
  t.deepEqual(writer.missingIn(trial.rows(b).split(' ')), []);
  t.true(waiting > 0, 'the clients have tried to commit on the woken primary');
}
