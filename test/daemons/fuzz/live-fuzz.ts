// Fuzzes real daemons with real TLS: a cluster of three hosts, hostile peers with certificates of every role,
// and invalid bytes with and without a certificate. The cluster must continue as if there were no such
// messages.
import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { IdentityRole } from '@koi/lib/base/identity';
import { shownOf } from '../attacks/attack-orders.ts';
import { dial } from '../attacks/raw-caller.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { DaemonMemory } from './daemon-memory.ts';
import { HostileTally } from './hostile-tally.ts';
import { callAdmins } from './live-admin.ts';
import { liveMessages } from './live-message.ts';
import { LiveSpeaker } from './live-speaker.ts';
import { type LiveStage, targetOf } from './live-stage.ts';
import { HOSTS, LiveWitness } from './live-witness.ts';
import { RAW_ATTACKS } from './raw-attack.ts';
import { withSmallHeap } from './small-heap.ts';

export type LiveTarget = 'elector' | 'runner' | 'admin';

/**
 * The limit of a run in milliseconds, even if too few messages were sent, because other tests wait for their
 * turn.
 */
const LASTS_MAX = 150_000;

/** Long times, because a late master on a busy machine proves nothing. In milliseconds. */
const PATIENT = { masterLease: 8_000, demoteGrace: 4_000 };

/** How many hostile peers send messages to each elector at a time. */
const SPEAKERS = 4;

/** A nice value for the daemons, so that the load of this machine does not decide the test. */
const DAEMONS_FIRST = -10;

/** The pause between two attacks with invalid bytes, and how long each is watched, in milliseconds. */
const ATTACK_EVERY = 250;
const ATTACK_LOOK = 100;

/**
 * The number of certificates for invalid bytes. Several are needed, because a caller with too many streams is
 * blocked for a while.
 */
const RAW_CALLERS = 6;

/** The result of a run. */
export interface LiveResult {
  readonly target: LiveTarget;
  readonly tally: HostileTally;
  readonly failure: readonly string[];
  /** Measurements for people. */
  readonly figures: readonly string[];
}

/** Sends messages to a cluster until there were enough. */
export async function fuzzLive(
  target: LiveTarget,
  messages: number,
  seed: number,
): Promise<LiveResult> {
  const tally = new HostileTally();
  const cluster = await withSmallHeap(() => TestCluster.start({ times: PATIENT }));
  const began = performance.now();
  try {
    const { pki } = cluster;
    if (pki === undefined) throw new Error('a cluster without certificates is not fuzzed');
    await cluster.untilSettled();
    const memory = new DaemonMemory(cluster.name, HOSTS);
    for (const id of memory.ids) prefer(id);
    const before = await cluster.untilSettled();
    const witness = new LiveWitness(cluster, before, memory, target === 'runner');
    const end = performance.now() + LASTS_MAX;
    const wanted = () =>
      tally.messages < messages && performance.now() < end && witness.offence === undefined;
    const stage = { cluster, pki, tally, wanted, witness, seed };
    const speakers =
      target === 'admin'
        ? []
        : await admitSpeakers(target === 'runner' ? 'runner' : 'elector', stage);
    await Promise.all([
      ...speakers.map((speaker) => speaker.speak()),
      ...(target === 'elector' ? [attackWithBytes(stage)] : []),
      ...(target === 'admin' ? [callAdmins(stage)] : []),
    ]);
    await witness.end();
    const failure =
      witness.offence === undefined
        ? []
        : [
            `FAILED: ${witness.offence}`,
            `  again: npm run fuzz -- --target ${target} --seed ${seed} --messages ${messages}`,
            ...speakers.map((speaker) => speaker.describe()),
          ];
    const seconds = ((performance.now() - began) / 1_000).toFixed(0);
    const sizes = memory
      .figures()
      .map(({ daemon, warm, end }) => `${daemon}: ${warm} MiB once warm, ${end} MiB in the end`);
    return { target, tally, failure, figures: [`for ${seconds} s`, ...sizes] };
  } finally {
    await cluster.close();
  }
}

/** Creates the speakers for every elector. Each has its own name, certificate and address. */
async function admitSpeakers(
  role: Extract<IdentityRole, 'elector' | 'runner'>,
  { cluster, pki, tally, wanted, witness, seed }: LiveStage,
): Promise<readonly LiveSpeaker[]> {
  const speakers: LiveSpeaker[] = [];
  for (let index = 1; index <= SPEAKERS; index += 1) {
    const name = role === 'elector' ? `z${index}` : `evil${index}`;
    const shown = shownOf(await pki.issue({ name, roles: [role] }));
    for (const [endpoint, host] of HOSTS.entries()) {
      speakers.push(
        new LiveSpeaker({
          kind: role === 'elector' ? 'election' : 'runner',
          cluster: cluster.name,
          name,
          session: `${name}.1`,
          target: { ...targetOf(cluster, host), localAddress: `127.0.67.${index}` },
          shown,
          messages: liveMessages(
            role === 'elector' ? 'election' : 'runner',
            seed * 1_000_003 + index * 1_009 + endpoint,
          ),
          tally,
          wanted,
          onOffence: (text) => witness.note(text),
        }),
      );
    }
  }
  return speakers;
}

/** Sends invalid HTTP/2 with a valid certificate, with an invalid one, without one, and without TLS, in turn. */
async function attackWithBytes({ cluster, pki, tally, wanted }: LiveStage): Promise<void> {
  const good = await Promise.all(
    Array.from({ length: RAW_CALLERS }, async (_, index) =>
      shownOf(await pki.issue({ name: `raw${index}`, roles: ['runner'] })),
    ),
  );
  const bad = shownOf(
    await pki.issue({ name: 'b', file: 'forged', roles: ['elector'], flaw: 'other-ca' }),
  );
  const { ca } = bad;
  const callers = [...good, bad, { ca }, undefined];
  for (let turn = 0; wanted(); turn += 1) {
    const attack = RAW_ATTACKS[turn % RAW_ATTACKS.length];
    // The lengths of the lists have no common divisor, so all combinations occur.
    const shown = callers[turn % callers.length];
    const host = HOSTS[turn % HOSTS.length] ?? 'a';
    const localAddress = `127.0.68.${(turn % 200) + 1}`;
    try {
      const socket = await dial({ ...targetOf(cluster, host), localAddress }, shown);
      socket.on('error', () => socket.destroy()).resume();
      for (const piece of attack?.pieces() ?? []) if (!socket.destroyed) socket.write(piece);
      await delay(ATTACK_LOOK);
      socket.destroy();
    } catch {
      // The connection was not even accepted.
    }
    tally.note(good.some((one) => one === shown) ? 'undecoded' : 'unproven');
    await delay(ATTACK_EVERY);
  }
}

function prefer(id: number): void {
  try {
    setPriority(id, DAEMONS_FIRST);
    // If the kernel groups processes by session, nice values only count within a group.
    writeFileSync(`/proc/${id}/autogroup`, String(DAEMONS_FIRST));
  } catch {
    // This needs root. Otherwise the daemons compete with other processes.
  }
}
