// Turns reports into the lines that make the stub call the functions of koi-service.sh.
import type { Instant } from '@koi/lib/base/time';
import type { Reports } from '../core/facts/move.ts';

export function reportLines(reports: Reports, now: Instant): readonly (readonly string[])[] {
  const { data, durable, position, replicas, keep, pending, progress, rest, takeover } = reports;
  const lines: (readonly string[])[] = [];
  if (data !== undefined) lines.push(['data', data]);
  if (durable !== undefined) lines.push(['durable', durable]);
  if (position !== undefined) lines.push(['position', position]);
  if (replicas !== undefined) lines.push(['replicas', replicas.commits, ...replicas.hosts]);
  if (reports.isSetInForce) lines.push(['in-force']);
  if (reports.acceptsLoss) lines.push(['accept-loss']);
  if (reports.readReplica !== undefined) lines.push(['read-replica', reports.readReplica]);
  if (keep !== undefined) lines.push(['keep', keep]);
  if (pending !== undefined && pending.length > 0) lines.push(['pending', pending.join(', ')]);
  for (const { host, unflushed, unreplayed } of reports.lags ?? []) {
    lines.push(['lag', host, `${unflushed}`, `${unreplayed}`]);
  }
  if (takeover !== undefined) {
    const times = [takeover.backlog, takeover.promotion].map((time) => `${Math.ceil(time)}`);
    lines.push(['takeover', ...times, takeover.text ?? '']);
  }
  for (const { name, result, triedAt, text } of reports.checks ?? []) {
    lines.push(['check', name, result, `${Math.max(0, Math.round(now - triedAt))}`, text]);
  }
  if (progress !== undefined) {
    const { activity, bytes } = progress;
    lines.push(['progress', activity, `${bytes?.done ?? ''}`, `${bytes?.total ?? ''}`]);
  }
  if (rest !== undefined) lines.push(['rest', `${rest}`]);
  if (reports.asksStatus) lines.push(['ask-status']);
  return lines;
}

/** The same for two statuses of which koi need not hear the second one early. */
export function gistOf(reports: Reports): string {
  const {
    durable,
    position,
    replicas,
    isSetInForce,
    keep,
    pending,
    progress,
    takeover,
    checks = [],
  } = reports;
  const results = checks.map(({ name, result }) => `${name} ${result}`);
  return JSON.stringify([
    durable,
    position,
    replicas,
    isSetInForce,
    keep,
    pending,
    reports.readReplica,
    progress?.activity,
    takeover && Math.round((takeover.backlog + takeover.promotion) / 1_000),
    results,
  ]);
}
