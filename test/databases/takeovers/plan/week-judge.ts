// Judges the ordinary week: each incident is harm, unless the work explains it or the control has it too.
import { explainsAlarm, type Work } from './week-alarms.ts';

export const INCIDENT_KINDS = [
  'failed-statement',
  'ended-session',
  'restart',
  'full-copy',
  'master-change',
  'alarm',
  'failed-work',
  'wrong-data',
  'growth',
  'unfinished',
] as const;

export interface Incident {
  readonly kind: (typeof INCIDENT_KINDS)[number];
  /** Absent if it concerns no single host. */
  readonly host?: string;
  readonly text: string;
}

export interface Snapshot {
  readonly master: string;
  readonly epoch: bigint;
  readonly servers: readonly {
    readonly host: string;
    readonly process: number | undefined;
    /** Changes with each full copy. */
    readonly copyMark: number;
  }[];
}

export interface Verdict {
  readonly harm: readonly Incident[];
  readonly explained: readonly Incident[];
  /** What has happened in maintenance too. */
  readonly native: readonly Incident[];
}

export function changesBetween(before: Snapshot, after: Snapshot): readonly Incident[] {
  const found: Incident[] = [];
  for (const { host, process, copyMark } of before.servers) {
    const now = after.servers.find((one) => one.host === host);
    if (now?.process !== process)
      found.push({ kind: 'restart', host, text: "the server's process has ended" });
    if (now?.copyMark !== copyMark)
      found.push({ kind: 'full-copy', host, text: 'its data were replaced' });
  }
  // Only the last election has a host, so a switchover explains no more than one.
  for (let epoch = before.epoch + 1n; epoch <= after.epoch; epoch += 1n) {
    const winner = epoch === after.epoch && { host: after.master };
    found.push({ kind: 'master-change', ...winner, text: `epoch ${epoch}` });
  }
  return found;
}

function explains(work: Work, { kind, host, text }: Incident): boolean {
  if (kind === 'alarm') return explainsAlarm(work, text);
  const { database, name, primary, standby } = work;
  const hitsClient = kind === 'failed-statement' || kind === 'ended-session';
  switch (name) {
    case 'reboot':
    case 'import-during-reboot':
      // The import exceeds Redis' repl-backlog-size.
      if (kind === 'full-copy')
        return database === 'redis' && name !== 'reboot' && host === standby;
      return host === standby && (hitsClient || kind === 'restart');
    case 'switchover':
    case 'switchover-after-import':
      if (kind === 'master-change') return host === standby;
      // PostgreSQL cannot become a standby while it runs.
      if (kind === 'restart') return database === 'postgresql' && host === primary;
      return hitsClient && (host === primary || host === standby);
    case 'switch-away':
      // A suspended primary continues in a new epoch.
      return kind === 'master-change' && host === primary;
    case 'standbys-stop':
      return host !== primary && (hitsClient || kind === 'restart');
    default:
      return false;
  }
}

/** The other kinds are koi's own acts, or can never be accepted. */
const NATIVE_KINDS: readonly Incident['kind'][] = [
  'failed-statement',
  'ended-session',
  'failed-work',
];

export function mayBeNative({ kind }: Incident): boolean {
  return NATIVE_KINDS.includes(kind);
}

/** The same for incidents that differ only in numbers, such as times and ids. */
export function likenessOf({ kind, host, text }: Incident): string {
  return `${kind} ${host} ${text.replaceAll(/\d+(\.\d+)?/g, 'N')}`;
}

/** `control` has the incidents of the same work in maintenance. */
export function judgeWork(
  work: Work,
  incidents: readonly Incident[],
  control: readonly Incident[] = [],
): Verdict {
  const repeated = new Set(control.filter(mayBeNative).map(likenessOf));
  const {
    harm = [],
    explained = [],
    native = [],
  } = Object.groupBy(incidents, (one): keyof Verdict => {
    if (explains(work, one)) return 'explained';
    return repeated.has(likenessOf(one)) ? 'native' : 'harm';
  });
  return { harm, explained, native };
}

const QUOTE_MAX = 200;

/** Names the first line in which a host's dump differs from the primary's. */
export function compareDumps(host: string, dump: string, ofPrimary: string): readonly Incident[] {
  if (ofPrimary.trim() === '') return [{ kind: 'wrong-data', text: "the primary's dump is empty" }];
  if (dump === ofPrimary) return [];
  const [own, wanted] = [dump.split('\n'), ofPrimary.split('\n')];
  const at = [...wanted, undefined].findIndex((line, index) => line !== own[index]);
  const quote = (lines: readonly string[]) => lines[at]?.slice(0, QUOTE_MAX) ?? 'missing';
  const text = `line ${at + 1} of its dump is "${quote(own)}", and the primary's is "${quote(wanted)}"`;
  return [{ kind: 'wrong-data', host, text }];
}
