// Finds the standbys whose hosts have died or are cut off. The primary keeps their connections for seconds, and commits
// wait meanwhile. Its kernel knows sooner: a host that is only slow still acknowledges packets.
import type { Duration, Instant } from '@koi/lib/base/time';
import { textOf } from '../io/owned-files.ts';
import { unansweredPorts } from '../io/tcp-table.ts';
import { now } from '../io/waiting.ts';
import type { ServerStatus } from './server/questions.ts';

/** How long a standby must make no progress before the kernel's TCP tables are read. They are long on a busy host. */
const STALL_MIN: Duration = 500;

export class LinkWatch {
  /** By WAL sender: since when its standby has had unconfirmed WAL without making progress. */
  #owed = new Map<number, { readonly flushed: bigint; readonly since: Instant }>();

  /** The ids of the WAL senders whose packets get no answer. */
  cutOffSenders({ senders }: ServerStatus, serverPort: number): readonly number[] {
    const at = now();
    this.#owed = new Map(
      senders.flatMap(({ id, sent, flushed }) => {
        if (sent === null || flushed === null || flushed >= sent) return [];
        const before = this.#owed.get(id);
        return [[id, before?.flushed === flushed ? before : { flushed, since: at }]];
      }),
    );
    const still = senders.filter(({ id }) => at - (this.#owed.get(id)?.since ?? at) >= STALL_MIN);
    if (still.length === 0) return [];
    const table = ['tcp', 'tcp6'].map((name) => textOf(`/proc/net/${name}`) ?? '').join('');
    const ports = unansweredPorts(table, serverPort);
    return still.filter(({ port }) => port !== null && ports.has(port)).map(({ id }) => id);
  }
}
