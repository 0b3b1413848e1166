// What services/setup/src/own-host/upgrade-watcher.ts does on a host in memory. The decision is the product's own.
import type { Duration } from '@koi/lib/base/time';
import { numberAndStageOf } from '@koi/lib/services/major-upgrade';
import { dutyOf, SILENCE_MAX } from '../../../../services/setup/src/own-host/watcher-duty.ts';
import type { DatabaseCluster } from './database-cluster.ts';
import type { DatabaseHost } from './database-host.ts';
import { StepError, takeStep } from './host-steps.ts';

export function tickWatcher(cluster: DatabaseCluster, host: DatabaseHost, now: Duration): void {
  const { watcher, name, stored } = host;
  if (watcher === undefined) return;
  if (host.hasPulse()) watcher.heardAt = now;
  const { watch, heardAt, taken } = watcher;
  if (now - heardAt < SILENCE_MAX) return;
  const { epoch, manual, master, runners, isLed } = cluster;
  const heard = runners.filter(({ isOn }) => isOn).map((one) => one.name);
  const group = isLed
    ? { epoch: `${epoch}`, manual, master: master?.name ?? '', heard }
    : undefined;
  const duty = dutyOf(watch, {
    host: name,
    votes: true,
    silentFor: now - heardAt,
    stored,
    taken,
    group,
  });
  const { candidate, acceptsLoss } = watch;
  if (duty.kind === 'end') host.watcher = undefined;
  if (duty.kind === 'elect') cluster.obey({ kind: 'elect' });
  if (duty.kind === 'promote')
    cluster.obey({ kind: 'force-promote', name: candidate, acceptsLoss });
  if (duty.kind !== 'step' || host.isBusy) return;
  try {
    Array.from(takeStep(host, duty.request, { now: () => now, hasPatch: () => false }));
    watcher.taken = numberAndStageOf(duty.request.upgrade);
    cluster.obey({ kind: 'reconfigure', name });
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
  }
}
