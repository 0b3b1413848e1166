// MariaDB's GTIDs, such as 0-2130706437-512: a domain, the server that has written the transaction, and a number that
// grows within the domain. A list has the last transaction of each server.
import { type GtidForm, highest } from './gtid-form.ts';

/** A primary's `server_id` is this number plus its epoch, so each transaction tells its epoch. */
const PRIMARY_IDS = 127 * 2 ** 24;

/** A standby's `server_id` is this number plus a digest of its host's name. */
export const STANDBY_IDS = 126 * 2 ** 24;

/** The GTID domain of anchors: the letters "koi!" as a number. Positions leave it out. */
export const ANCHOR_DOMAIN = 1_802_463_521;

export interface Gtid {
  readonly domain: number;
  readonly writer: number;
  readonly number: bigint;
}

/** Returns the `server_id` under which a MariaDB primary writes in this epoch. */
export function primaryId(epoch: number): number {
  return PRIMARY_IDS + (epoch % 2 ** 24);
}

/** Parses a list of GTIDs. Throws on any other text. */
function gtidsIn(list: string): readonly Gtid[] {
  const words = list.split(/[,\s]+/).filter((word) => word !== '');
  return words.map((word) => {
    const [, domain, writer, number] = /^(\d{1,10})-(\d{1,10})-(\d{1,20})$/.exec(word) ?? [];
    if (number === undefined) throw new Error('its position is not a list of GTIDs');
    return { domain: Number(domain), writer: Number(writer), number: BigInt(number) };
  });
}

/** Formats a GTID as MariaDB does: DOMAIN-SERVER-NUMBER. */
export function gtidText({ domain, writer, number }: Gtid): string {
  return `${domain}-${writer}-${number}`;
}

/** Returns the GTID with the highest number for each key. Of two equal numbers, the later one in the list counts. */
function latestBy(gtids: readonly Gtid[], keyOf: (gtid: Gtid) => string): readonly Gtid[] {
  const latest = new Map<string, Gtid>();
  for (const gtid of gtids) {
    const key = keyOf(gtid);
    if (gtid.number < (latest.get(key)?.number ?? 0n)) continue;
    latest.delete(key);
    latest.set(key, gtid);
  }
  return [...latest.values()];
}

function lastInDomains(gtids: readonly Gtid[]): readonly Gtid[] {
  return latestBy(gtids, ({ domain }) => `${domain}`);
}

/** Reduces a list of GTIDs to the last one of each domain, as `gtid_slave_pos` requires. */
export function positionList(list: string): string {
  return lastInDomains(gtidsIn(list)).map(gtidText).join();
}

/** Returns a test of whether the list has a given GTID, or a later one of the same domain and server. */
export function hasGtid(list: string): (gtid: Gtid) => boolean {
  const gtids = gtidsIn(list);
  return ({ domain, writer, number }) =>
    gtids.some((one) => one.domain === domain && one.writer === writer && one.number >= number);
}

/** Returns a test of whether the list has reached a GTID's number in that GTID's domain, whichever server wrote it. */
export function hasPassed(list: string): (gtid: Gtid) => boolean {
  const gtids = gtidsIn(list);
  return ({ domain, number }) => gtids.some((one) => one.domain === domain && one.number >= number);
}

/**
 * Whether the GTID list `list` has reached the number of each GTID of `part` in its domain, whichever server wrote it.
 */
export function hasPassedAll(list: string, part: string): boolean {
  return gtidsIn(part).every(hasPassed(list));
}

/**
 * Returns the GTIDs of `part` that `whole` lacks as a comma-separated list, which is empty if there are none. It
 * includes those that are not the last of their domain.
 */
export function lackedBy(whole: string, part: string): string {
  const has = hasGtid(whole);
  return gtidsIn(part)
    .filter((gtid) => !has(gtid))
    .map(gtidText)
    .join();
}

export const MARIADB_GTIDS: GtidForm = {
  merge(lists, local) {
    const all = lists.flatMap(gtidsIn).filter(({ writer }) => `${writer}` !== local?.writer);
    return latestBy(all, ({ domain, writer }) => `${domain}-${writer}`)
      .map(gtidText)
      .join();
  },

  positionOf(list) {
    const gtids = gtidsIn(list).filter(({ domain }) => domain !== ANCHOR_DOMAIN);
    const ofPrimaries = gtids.filter(({ writer }) => Math.floor(writer / 2 ** 24) === 127);
    return {
      history: Math.max(0, ...lastInDomains(ofPrimaries).map(({ writer }) => writer - PRIMARY_IDS)),
      offset: lastInDomains(gtids).reduce((sum, { number }) => sum + number, 0n),
    };
  },

  // A copy knows only the last transaction of each domain, so the earlier ones prove nothing.
  contains: (whole, part) => lackedBy(whole, positionList(part)) === '',

  lackedBy: ({ logged, applied }, primary) => lackedBy(primary.logged, `${logged},${applied}`),

  lastOf: (list, writer) =>
    highest(gtidsIn(list).flatMap((gtid) => (`${gtid.writer}` === writer ? [gtid.number] : []))),

  hasAnchor: (list) => gtidsIn(list).some(({ domain }) => domain === ANCHOR_DOMAIN),
};
