// Notices that a standby may have run as a primary while koi did not look. Started without standby.signal, it writes
// into the primary's own timeline, so its position shows nothing. But the file has to be made again afterwards.
import { statSync } from 'node:fs';
import { writtenAt } from '../../io/owned-files.ts';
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
export function mayHaveWritten(instance: Instance): boolean {
  const [before, present] = [comparedSignal(instance), signalledAt(instance)];
  if (before === undefined || before === present) return false;
  // The first start after a rewind or a restore renames the label. If the signal is older, that start had it.
  return (
    present > changedAt(instance, 'backup_label.old') &&
    present <= writtenAt(instance.inData('postmaster.opts'))
  );
}

/** Records that the master has all that is here. */
export function noteComparison(instance: Instance): void {
  const { run, data, places } = instance;
  run.setFlags({ compared: { data, version: places.version, signalledAt: signalledAt(instance) } });
}

/** Call this before koi itself replaces standby.signal. */
export function forgetComparison({ run }: Instance): void {
  if (run.flags.compared !== undefined) run.setFlags({ compared: undefined });
}
