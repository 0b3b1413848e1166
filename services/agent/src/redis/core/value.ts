// The text that a master stores in the cluster, such as "7 + a b -c": its epoch; + if it has data and saves them to its
// disk; its name; the hosts that keep up with it, and, each after a -, the known hosts that do not. "-c:500" and
// "-:1700000000" may follow, for `passedOver` and `aloneAt`.
//
// While the leader keeps no in-sync set, only this list of hosts shows who has the data.
import type { Invocation } from '../../core/facts/invocation.ts';
import type { Reports } from '../../core/facts/move.ts';
import { type DiskPoint, pointIn, pointText } from './disk-data.ts';

/** A host that did not answer when a master continued with the data from its disk, at this offset; -1 without data. */
export interface PassedOver {
  readonly host: string;
  readonly offset: bigint;
}

/** What an agent notes on its host before it promotes the server, since the result of a call can be lost (A6). */
export interface Promotion {
  readonly epoch: number;
  readonly passedOver: readonly PassedOver[];
}

export interface RedisValue {
  readonly epoch: number;
  readonly isOnDisk: boolean;
  readonly master: string;
  readonly followers: readonly string[];
  readonly behind: readonly string[];
  readonly passedOver: readonly PassedOver[];
  /** How recent the master's data were when its last standby fell behind; undefined while it has one. */
  readonly aloneAt: DiskPoint | undefined;
}

function passedOverIn(words: readonly string[]): readonly PassedOver[] {
  return words.flatMap((word) => {
    const [, host, offset = ''] = /^-([^:]+):(-1|\d{1,19})$/.exec(word) ?? [];
    return host === undefined ? [] : [{ host, offset: BigInt(offset) }];
  });
}

function wordOf({ host, offset }: PassedOver): string {
  return `-${host}:${offset}`;
}

/** Parses the record of a promotion, such as "7 -c:500". Undefined if the text does not start with an epoch. */
export function promotionIn(text: string): Promotion | undefined {
  const [epoch = '', ...words] = text.split(' ');
  if (!/^\d{1,15}$/.test(epoch)) return undefined;
  return { epoch: Number(epoch), passedOver: passedOverIn(words) };
}

/** Formats a promotion for its run file: the epoch and the hosts that were passed over, as in "7 -c:500". */
export function promotionText({ epoch, passedOver }: Promotion): string {
  return [epoch, ...passedOver.map(wordOf)].join(' ');
}

/**
 * Parses the value that the last Redis master has stored in the cluster. Undefined if it is empty: there has been no
 * master yet.
 */
export function redisValueIn(text: string): RedisValue | undefined {
  if (text === '') return undefined;
  const [epoch = '', disk, master = '', ...words] = text.trim().split(/\s+/);
  const hosts = words.filter((word) => !word.includes(':'));
  return {
    epoch: /^\d{1,15}$/.test(epoch) ? Number(epoch) : 0,
    isOnDisk: disk === '+',
    master,
    followers: hosts.filter((host) => !host.startsWith('-')),
    behind: hosts.filter((host) => host.startsWith('-')).map((host) => host.slice(1)),
    passedOver: passedOverIn(words),
    aloneAt: pointIn(words.find((word) => word.startsWith('-:'))?.slice(2) ?? ''),
  };
}

/**
 * Formats the value that a Redis master stores in the cluster, such as "7 + a b -c". `members` gives the order of the
 * hosts.
 */
export function redisValueText(value: RedisValue, members: readonly string[]): string {
  const hosts = members.flatMap((host) => {
    if (value.followers.includes(host)) return [host];
    return value.behind.includes(host) ? [`-${host}`] : [];
  });
  const notes = value.passedOver.map(wordOf);
  if (value.aloneAt !== undefined) notes.push(`-:${pointText(value.aloneAt)}`);
  return [value.epoch, value.isOnDisk ? '+' : '.', value.master, ...hosts, ...notes].join(' ');
}

/** Whether the host has had the cluster's data: the stored value lists it as master, as follower, or as behind. */
export function hasHadData(value: RedisValue | undefined, host: string): boolean {
  return value !== undefined && [value.master, ...value.followers, ...value.behind].includes(host);
}

/** Whether the stored value lists the host as the master, or as a replica that keeps up. */
export function isListedInSync(value: RedisValue | undefined, host: string): boolean {
  return value !== undefined && [value.master, ...value.followers].includes(host);
}

/**
 * Returns the stored list of hosts as a `replicas` report, or an empty object if the leader has an in-sync set. A
 * replica that seals passes the list on to the leader in this way.
 */
export function listedHosts(
  { master, followers }: Pick<RedisValue, 'master' | 'followers'>,
  { inSync }: Pick<Invocation, 'inSync'>,
): Pick<Reports, 'replicas'> {
  if (inSync !== undefined) return {};
  return { replicas: { commits: 'off', hosts: [master, ...followers] } };
}
