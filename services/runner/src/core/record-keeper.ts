// M6: finds out what has to be stored for the next process after a step: the lease, the record, or both.
// D16: also finds out when the list of services that may write alone has changed.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Effect, LeaseUpdate } from './facts/effect.ts';
import type { RunnerRecord } from './facts/record.ts';
import type { RunnerParts } from './runner-parts.ts';

export class RecordKeeper {
  #keptLease: LeaseUpdate | undefined;
  #keptRecord: RunnerRecord | undefined;
  #keptAlone: readonly string[] | undefined;

  /** Returns the effects that store the changes since the last call. */
  changes(parts: RunnerParts): readonly Effect[] {
    const { ownLease, recovery, supervision, lostRecord, lostLease, maintenance } = parts;
    const { demoteAt, record: lease } = ownLease;
    const { epoch, demoteGrace } = lease;
    const terms = { epoch, end: demoteAt, demoteGrace, maintenance };
    const update = lostLease.isDown ? { ...terms, isDown: true } : terms;
    const record = {
      lease: { ...lease },
      recovery: recovery.record,
      ...supervision.record,
      ...lostRecord.record,
    };
    // The end of the lease is stored by an effect of its own, since it changes with each renewal.
    const lasting = { ...record, lease: { ...lease, leaseEnd: 0 } };
    const kept = [...this.#aloneChanges(parts)];
    // The lease comes before the record, so that no stored promotion is without its lease.
    if (!deepEqual(update, this.#keptLease) && epoch > 0) kept.push({ kind: 'lease', ...update });
    if (!deepEqual(lasting, this.#keptRecord)) kept.push({ kind: 'record', record });
    this.#keptLease = update;
    this.#keptRecord = lasting;
    return kept;
  }

  /**
   * D16: returns the effect that updates the files `alone`, if needed. They stay as they are until the first bulletin.
   */
  #aloneChanges({ subscriber, servicesAlone: services }: RunnerParts): readonly Effect[] {
    if (subscriber.bulletin === undefined || deepEqual(services, this.#keptAlone)) return [];
    this.#keptAlone = services;
    return [{ kind: 'alone', services }];
  }
}
