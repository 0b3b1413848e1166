// The facts, the memory and the steps that the rules of the agent `drbd` work with.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { CallFacts, CallMemory, Outcome } from '../../core/facts/call-memory.ts';
import type { Room } from '../../core/facts/check.ts';
import type { Member } from '../../core/facts/invocation.ts';
import type { Rule } from '../../core/rules/rule-table.ts';
import type { DeviceState, Generation } from './device-state.ts';
import { type Invitation, invitationIn, type Stamp } from './invitation.ts';
import type { Mark } from './marks.ts';
import type { Owner, OwnerRange } from './owners.ts';

export interface Volume {
  readonly volume: string;
  readonly device: string;
  readonly directory: string;
  readonly hosts: readonly string[];
  readonly port: number;
  readonly minor: number;
}

export interface StampFacts {
  /** The stamp as last read from this host's disk. Undefined if it has not been read since the disk was attached. */
  readonly last: Stamp | undefined;
  /** How long the current read has been waiting for the disk. */
  readonly readPendingFor: Duration;
  /** The block in which the master has found the stamp's file. */
  readonly block: number | undefined;
  readonly isWriting: boolean;
  /** Why the last write failed. `readFailure` is the same for the last read. */
  readonly failure: string | undefined;
  readonly readFailure?: string | undefined;
}

export interface DrbdSnapshot {
  readonly volume: Volume;
  readonly isStarted: boolean;
  /** Why this host cannot use the volume with these settings, and the remedy. */
  readonly refusal: string | undefined;
  /** Undefined: the service has no device in the kernel. */
  readonly device: DeviceState | undefined;
  readonly generation: Generation | undefined;
  readonly isMounted: boolean;
  /** D16: koi-runner has noted that only this host is in sync. Unlike the invocation, this changes within a call. */
  readonly mayWriteAlone: boolean;
  /** V7: a demotion has cut the device off from its disks. */
  readonly isCutOff: boolean;
  readonly stamp: StampFacts;
  readonly marks: readonly Mark[];
  /** V3: the time at which the disk failed, by this host's clock. Empty if no mark records a failure. */
  readonly failedAt: string;
  /** Identifies the TCP connections to the peer. Only known while the disk is unverified. */
  readonly link: string;
  /** The generation whose secret DRBD uses to connect. Empty if the addresses or the password have changed since. */
  readonly connectsAs: string;
  /** The host for which that connection was configured. */
  readonly connectsTo: string;
  /** V11: on the master, the owners of the files. Undefined: they are not known yet. */
  readonly surveyed: Pick<Invitation, 'owners' | 'ranges'> | undefined;
  /** V11: the files' owners that are missing on this host, or have a different ID here. */
  readonly strangers: readonly Owner[];
  /** V11: on a standby, the stored ranges in which its accounts differ. */
  readonly differingRanges: readonly OwnerRange[];
  readonly hasPassword: boolean;
  readonly volumeBytes: number;
  /** The device under DRBD is larger than DRBD knows. */
  readonly hasDeviceGrown: boolean;
  /** DRBD's device may be larger than the file system. */
  readonly hasVolumeGrown: boolean;
  /** How many errors ext4 has recorded. Only known while the volume is mounted. */
  readonly fileSystemErrors: number;
  /** The room on the volume while it is mounted, and on the disk of koi's notes. Absent: not measured. */
  readonly volumeRoom?: Room | undefined;
  readonly notesRoom?: Room | undefined;
  /** DRBD's global configuration allows its tools to send usage reports to their developers. */
  readonly countsUsage: boolean;
  /** In `before-demote`: the host that will take over, or empty. */
  readonly successor: string;
}

export type DrbdStep =
  | { readonly kind: 'start' | 'attach' | 'disconnect' | 'mount' | 'stall' | 'thaw' }
  | { readonly kind: 'connect'; readonly generation: string }
  | { readonly kind: 'become-primary'; readonly isForced: boolean }
  | { readonly kind: 'take-down'; readonly action: 'demote' | 'stop' }
  | { readonly kind: 'find-stamp' | 'raise-stamp' }
  | { readonly kind: 'compare' | 'start-anew' | 'note-rest' }
  | {
      readonly kind:
        | 'mark-verified'
        | 'mark-stale'
        | 'mark-standby'
        | 'mark-failed'
        | 'unmark-stale';
    }
  | { readonly kind: 'grow-volume' | 'grow-file-system' };

export interface Attempt {
  readonly at: Instant;
  readonly failure: string | undefined;
}

export interface DrbdMemory extends CallMemory<Outcome<DrbdStep>> {
  /** The last attempt at each step, even if it was in a previous call. */
  readonly attempts: Readonly<Partial<Record<DrbdStep['kind'], Attempt>>>;
  readonly frozenSince?: Instant | undefined;
  /** Since when a standby has had a master, but no connection. */
  readonly apartSince?: Instant | undefined;
  /** V12: since when nothing has been able to write to the disk. */
  readonly atRestSince?: Instant | undefined;
  /** The connection on which a comparison began. The comparison is aborted if that connection ends. */
  readonly comparesOn?: string | undefined;
}

export type DrbdSituation = DrbdSnapshot & CallFacts<DrbdMemory>;

export type DrbdRule = Rule<DrbdSituation, DrbdStep>;

/** Whether this is one of the two hosts with a copy. */
export function hasCopy({ volume, invocation }: DrbdSituation): boolean {
  return volume.hosts.includes(invocation.host);
}

/** Returns the other host with a copy. Its address is empty while koi does not know it. */
export function peerOf({
  volume,
  invocation,
}: Pick<DrbdSituation, 'volume' | 'invocation'>): Member {
  const name = volume.hosts.find((host) => host !== invocation.host) ?? '';
  return invocation.members.find((one) => one.name === name) ?? { name, address: '' };
}

/** Whether the electors have recorded that only this host is in sync, and have proposed no other. */
export function isAlone({ invocation: { inSync, host } }: DrbdSituation): boolean {
  return inSync?.next.length === 0 && inSync.members.length === 1 && inSync.members[0] === host;
}

/** Returns the stored invitation if the present master has written it. */
export function presentInvitation({ invocation }: DrbdSituation): Invitation | undefined {
  const { isPromoted, epoch, master, value } = invocation;
  const invitation = invitationIn(value);
  return invitation?.epoch === (isPromoted ? epoch : master?.epoch) ? invitation : undefined;
}

/** Returns the stamp as a position. A complete disk never has the position 0, which would mean that it has no data. */
export function positionOf({ stamp: { last } }: DrbdSituation): string | undefined {
  return last && `${last.epoch}.${Math.max(1, last.count)}`;
}
