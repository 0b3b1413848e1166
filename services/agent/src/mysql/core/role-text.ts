// The text of koi.role, the mark of MariaDB and MySQL. Its first line, such as "9d6e… standby a", has the cluster's
// name, the role, and the host that the data have last followed. The files of 05514e2 have only that line.
import type { Mark } from '../../core/facts/mark.ts';

const ROLES = ['standby', 'primary', 'copied', 'broken'] as const;

/** The contents of the file koi.role. */
export interface Role {
  readonly cluster: string;
  /** `copied`: no server has run with these data yet. `broken`: only a new copy helps. */
  readonly role: (typeof ROLES)[number];
  /**
   * The host that the data have last followed. Empty if they have followed none since they were a primary's, or copied.
   */
  readonly source: string;
  /** Why a standby needs a copy although its server can run: it has diverged, or somebody has written to it. */
  readonly divergence: 'diverged' | 'by-hand' | undefined;
  /** The last transaction that the server had written itself when it became a standby. */
  readonly own: bigint | undefined;
  /** The server's own transactions after `own`, up to this number, have changed no data. */
  readonly harmless: bigint;
}

/** Returns the contents of a new koi.role, with no replication source and no divergence. */
export function newRole(cluster: string, role: Role['role']): Role {
  return { cluster, role, source: '', divergence: undefined, own: undefined, harmless: 0n };
}

/** Parses the text of koi.role. Returns undefined if it is missing or invalid: the data are then not koi's. */
export function roleIn(text: string | undefined): Role | undefined {
  const [first = '', second = ''] = (text ?? '').split('\n');
  const [cluster = '', word, source = ''] = first.split(' ');
  const role = ROLES.find((one) => one === word);
  // The name becomes part of statements.
  if (role === undefined || !/^[A-Za-z0-9-]+$/.test(cluster)) return undefined;
  const [, divergence, own, harmless = '0'] =
    /^(\S+) (?:(\d{1,20})|-) (\d{1,20})$/.exec(second) ?? [];
  return {
    cluster,
    role,
    source,
    divergence: divergence === 'diverged' || divergence === 'by-hand' ? divergence : undefined,
    own: own === undefined ? undefined : BigInt(own),
    harmless: BigInt(harmless),
  };
}

/** Formats the two lines of the file koi.role. */
export function roleText({ cluster, role, source, divergence, own, harmless }: Role): string {
  return `${cluster} ${role} ${source}\n${divergence ?? '-'} ${own ?? '-'} ${harmless}\n`;
}

/** Converts the contents of MySQL's koi.role to the `Mark` (state and role of the data) that the common rules use. */
export function markOf({ role, divergence }: Role): Mark {
  if (role === 'broken') return { state: 'broken' };
  if (divergence !== undefined)
    return { state: 'diverged', ...(divergence === 'by-hand' && { role: divergence }) };
  return { state: 'good', ...(role !== 'copied' && { role }) };
}

/** Returns the contents of koi.role, updated to record the mark's state and role. */
export function withMark(before: Role, { state, role }: Mark): Role {
  if (state === 'broken') return { ...before, role: 'broken' };
  if (state === 'diverged')
    return { ...before, divergence: role === 'by-hand' ? role : 'diverged' };
  return { ...before, role: role === 'primary' ? role : 'standby', divergence: undefined };
}
