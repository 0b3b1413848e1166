// Notices that a standby may have run as a primary, or was restored, while koi did not look. Its position shows neither
// its own writes in the primary's timeline, nor the confirmed commits that it has lost. But standby.signal is new.
import { statSync } from 'node:fs';
import { textOf, writtenAt } from '../../io/owned-files.ts';
import type { Instance } from './instance.ts';

/** Returns when a file in the data directory was made, moved or changed, or 0 if it does not exist. */
function changedAt(instance: Instance, name: string): number {
  return statSync(instance.inData(name), { throwIfNoEntry: false })?.ctimeMs ?? 0;
}

export function signalledAt(instance: Instance): number {
  return changedAt(instance, 'standby.signal');
}

/** The same at the last comparison with the master. Undefined if these data have had none since the boot. */
function comparedSignal({ run, data, places }: Instance): number | undefined {
  const { compared } = run.flags;
  return compared?.data === data && compared.version === places.version
    ? compared.signalledAt
    : undefined;
}

/** Whether the server has been a standby ever since its last comparison. */
export function hasStayedStandby(instance: Instance): boolean {
  return comparedSignal(instance) === signalledAt(instance);
}

/** Whether somebody else has replaced standby.signal since the last comparison, and a server has started since. */
export function isInDoubt(instance: Instance): boolean {
  const [before, present] = [comparedSignal(instance), signalledAt(instance)];
  if (before === undefined || before === present) return false;
  // A rewind brings all commits. The next start renames its label: if the signal is older, that start had it.
  const isRewound =
    /^BACKUP METHOD: pg_rewind$/m.test(textOf(instance.inData('backup_label.old')) ?? '') &&
    present <= changedAt(instance, 'backup_label.old');
  return !isRewound && present > 0 && present <= writtenAt(instance.inData('postmaster.opts'));
}

/**
 * Records that the master has all that is here. Data in doubt stay so until they have `received` what the master had
 * `flushed` at their first comparison: this host may have confirmed any of that.
 */
export function noteComparison(instance: Instance, received: bigint, flushed: bigint): void {
  const { run, data, places } = instance;
  const { compared } = run.flags;
  const signal = signalledAt(instance);
  const owed =
    compared?.owed?.signalledAt === signal
      ? compared.owed
      : { signalledAt: signal, offset: `${flushed}` };
  const isBehind = received < flushed && received < BigInt(owed.offset);
  if (compared && isBehind && isInDoubt(instance))
    run.setFlags({ compared: { ...compared, owed } });
  else run.setFlags({ compared: { data, version: places.version, signalledAt: signal } });
}

/** Call this when koi itself replaces standby.signal or the data. */
export function forgetComparison({ run }: Instance): void {
  if (run.flags.compared !== undefined) run.setFlags({ compared: undefined });
}
