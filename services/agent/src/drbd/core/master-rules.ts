// The rules by which a host becomes master, serves, and hands over.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import { end, once, stepFailed, waitUpTo } from '../../core/rules/rule-moves.ts';
import { isMirroring, isPaired } from './device-state.ts';
import { hasData } from './doubts.ts';
import { type Invitation, invitationIn, invitationText } from './invitation.ts';
import { masterReports, whyWithoutData } from './reports.ts';
import {
  atMostEvery,
  attempt,
  COMPARE,
  connectAs,
  GROW_VOLUME,
  isLinkedToPeer,
  LEAVE_FORMER_PEER,
} from './shared-rules.ts';
import {
  type DrbdRule,
  type DrbdSituation,
  hasCopy,
  isAlone,
  peerOf,
  positionOf,
} from './snapshot.ts';

/** A little less than the interval between the agent's observations. */
const STAMPS_EVERY: Duration = 900;

/** How long a promotion waits for the electors to record that this host is alone. */
const RECORDED_WITHIN: Duration = 15_000;

/** How long the handler may take to thaw the writes before DRBD has to call it again. */
const THAWS_WITHIN: Duration = 3_000;

/** After this time a disk that does not answer counts as failed. */
const DISK_ANSWERS_WITHIN: Duration = 30_000;

/** Whether this host can become primary while it stays connected to its peer. */
function hasIdlePeer(situation: DrbdSituation): boolean {
  const hasFailed = lastOutcome(situation, 'become-primary')?.failure !== undefined;
  const { device } = situation;
  return isPaired(device) && device?.peerRole === 'Secondary' && !hasFailed && !isAlone(situation);
}

export const PROMOTE_RULES: readonly DrbdRule[] = [
  {
    name: 'no-data',
    about: 'A host without a whole and current copy declines.',
    move: (situation) => {
      const why = whyWithoutData(situation);
      return why === undefined ? undefined : end('declined', why);
    },
  },
  stepFailed((step) => step.kind === 'mount'),
  {
    name: 'mount',
    about: 'A primary mounts the volume.',
    move: (situation) => {
      if (situation.device?.role !== 'Primary') return undefined;
      if (situation.isMounted) return end('ok', undefined, { asksStatus: true });
      return once(situation, { kind: 'mount' }) ?? end('failed', 'the volume is not mounted');
    },
  },
  {
    name: 'set-back',
    about: 'A disk with an older stamp than that of the other host declines.',
    move: (situation) => {
      const { stamp, invocation } = situation;
      const { needed } = invocation;
      // One stamp may have been in transit.
      if (stamp.last && BigInt(stamp.last.count + 1) >= (needed?.position.offset ?? 0n))
        return undefined;
      const why = stamp.last
        ? `its disk is older than the disk on ${needed?.host}, perhaps because it was restored from a snapshot`
        : `${situation.volume.device} is not responding`;
      return waitUpTo(situation, 2_000) ?? end('declined', why);
    },
  },
  {
    name: 'take-over-in-pair',
    about:
      'If the other host is connected and idle, this one becomes primary, and both stay in sync.',
    move: (situation) =>
      hasIdlePeer(situation)
        ? once(situation, { kind: 'become-primary', isForced: false })
        : undefined,
  },
  {
    name: 'leave-the-peer',
    about: 'Otherwise it disconnects, so that an old master can confirm nothing more.',
    move: (situation) =>
      situation.device?.connection === 'StandAlone'
        ? undefined
        : once(situation, { kind: 'disconnect' }),
  },
  stepFailed((step) => step.kind === 'disconnect'),
  {
    name: 'take-over-alone',
    about: 'It becomes primary when the electors have recorded that it is alone in sync.',
    move: (situation) => {
      if (!situation.mayWriteAlone) return undefined;
      const failure = lastOutcome(situation, 'become-primary')?.failure;
      const isForced = ['Outdated', 'Inconsistent'].includes(situation.device?.disk ?? '');
      return once(situation, { kind: 'become-primary', isForced }) ?? end('declined', failure);
    },
  },
  {
    name: 'ask-to-be-alone',
    about: 'It asks for that, and declines if no leader answers.',
    move: (situation) => {
      const requests = situation.memory.outcomes.filter(({ step }) => step.kind === 'stall');
      const isDue = requests.length <= situation.elapsed / 1_000;
      if (isDue && situation.elapsed < RECORDED_WITHIN)
        return { kind: 'step', step: { kind: 'stall' } };
      const why = `the leader has not allowed it to write without ${peerOf(situation).name}: upgrade koi on all hosts`;
      return waitUpTo(situation, RECORDED_WITHIN) ?? end('declined', why);
    },
  },
];

/** Returns the invitation that the master should store for its disk. Undefined until the stamp has been found. */
function wantedInvitation(situation: DrbdSituation): Invitation | undefined {
  const { generation, stamp, invocation } = situation;
  if (generation === undefined || stamp.last === undefined || stamp.block === undefined)
    return undefined;
  const stored = invitationIn(invocation.value);
  const count = stored?.current === generation.current ? stored.count : stamp.last.count;
  const { owners = [], ranges = [] } = situation.surveyed ?? stored ?? {};
  return { ...generation, epoch: invocation.epoch, count, block: stamp.block, owners, ranges };
}

/** Whether the cluster has an invitation for the present generation of the data. */
function hasInvited({ invocation, generation }: DrbdSituation): boolean {
  return invocation.isKept && invitationIn(invocation.value)?.current === generation?.current;
}

/**
 * Whether the standby may count as in sync: it is paired, and the stored invitation is current, so it would not be
 * misled if it reconnected. V6: this disk must also have been verified, or DRBD may not know all blocks in which the
 * two differ.
 */
function keepsUp(situation: DrbdSituation): boolean {
  const { device, generation, invocation } = situation;
  const stored = invitationIn(invocation.value);
  return (
    isPaired(device) &&
    !situation.marks.includes('unverified') &&
    isLinkedToPeer(situation) &&
    stored?.current === generation?.current &&
    stored?.base === generation?.base
  );
}

/** The rules of a status while this host is primary and counts as promoted. */
export const MASTER_RULES: readonly DrbdRule[] = [
  {
    name: 'disk-failed',
    about: 'A master whose disk has failed or hangs, or whose volume is no longer mounted, fails.',
    move: (situation) => {
      const { volume, stamp, isMounted } = situation;
      if (!hasCopy(situation))
        return end('failed', 'this host is no longer listed in the `hosts` setting');
      if (!hasData(situation)) return end('failed', `the disk ${volume.device} has failed`);
      if (stamp.readPendingFor > DISK_ANSWERS_WITHIN)
        return end('failed', `the disk ${volume.device} is not responding`);
      return isMounted
        ? undefined
        : end('failed', `${volume.directory} was unmounted outside of koi`);
    },
  },
  {
    name: 'call-the-handler',
    about: 'If writes stay frozen although this host may write alone, DRBD has to ask again.',
    move: (situation) => {
      const { memory, now, device } = situation;
      const isStuck = isAlone(situation) && now - (memory.frozenSince ?? now) > THAWS_WITHIN;
      if (!isStuck || device?.connection !== 'WFConnection') return undefined;
      return atMostEvery(THAWS_WITHIN, situation, { kind: 'disconnect' });
    },
  },
  LEAVE_FORMER_PEER,
  {
    name: 'new-generation',
    about: 'After it has written alone, the master lets nobody connect on the terms of before.',
    move: (situation) => {
      const { device, generation, invocation } = situation;
      if (generation === undefined || device?.connection === 'StandAlone') return undefined;
      const isInvited = invitationIn(invocation.value)?.current === generation.current;
      return isInvited ? undefined : attempt(situation, { kind: 'disconnect' });
    },
  },
  {
    name: 'disks-differ',
    about:
      'If a comparison has found differences, the master disconnects, so that they are copied.',
    move: (situation) => {
      const { device } = situation;
      if (device === undefined || !isMirroring(device) || isPaired(device)) return undefined;
      const say = `the disk on ${peerOf(situation).name} differs from this one, so it will be copied again`;
      return attempt(situation, { kind: 'disconnect' }, say);
    },
  },
  {
    name: 'find-the-stamp',
    about: 'The master finds the block of the stamp, and creates its file if necessary.',
    move: (situation) =>
      situation.stamp.block !== undefined || situation.stamp.isWriting
        ? undefined
        : atMostEvery(STAMPS_EVERY, situation, { kind: 'find-stamp' }),
  },
  {
    name: 'invite',
    about: 'When the cluster has the invitation, the master waits for the standby.',
    move: (situation) =>
      situation.generation && hasInvited(situation)
        ? connectAs(situation, situation.generation.current)
        : undefined,
  },
  {
    name: 'raise-the-stamp',
    about: 'It raises the stamp each second, except while a new generation has no invitation.',
    move: (situation) => {
      const { stamp, device } = situation;
      if (stamp.block === undefined || stamp.isWriting || device?.isFrozen) return undefined;
      if (!hasInvited(situation)) return undefined;
      return atMostEvery(STAMPS_EVERY, situation, { kind: 'raise-stamp' });
    },
  },
  COMPARE,
  GROW_VOLUME,
  {
    name: 'grow-file-system',
    about: 'The file system grows with the volume.',
    move: (situation) =>
      situation.hasVolumeGrown && isPaired(situation.device)
        ? attempt(situation, { kind: 'grow-file-system' })
        : undefined,
  },
  {
    name: 'serves',
    about: 'The master reports whether the standby keeps up, and stores its invitation.',
    move: (situation) => {
      const wanted = wantedInvitation(situation);
      const keep = wanted && invitationText(wanted);
      const isStored = keep === undefined || keep === situation.invocation.value;
      const reports = masterReports(situation, keepsUp(situation));
      return end(
        'promoted',
        undefined,
        isStored ? reports : { ...reports, keep, asksStatus: true },
      );
    },
  },
];

export const BEFORE_DEMOTE_RULES: readonly DrbdRule[] = [
  {
    name: 'thaw',
    about: 'A file system that a backup has frozen is thawed, or the applications could not end.',
    move: (situation) => (situation.isMounted ? once(situation, { kind: 'thaw' }) : undefined),
  },
  {
    name: 'no-switchover',
    about: 'Only a switchover needs further preparation.',
    move: ({ successor }) => (successor === '' ? end('ok') : undefined),
  },
  {
    name: 'not-paired',
    about: 'A switchover is declined unless the other disk is equal.',
    move: (situation) =>
      isPaired(situation.device)
        ? undefined
        : end(
            'declined',
            `the disk on ${peerOf(situation).name} is not keeping up with the master`,
          ),
  },
  {
    name: 'prove-the-link',
    about:
      'A write shows whether the link still works, since DRBD notices a cut only after seconds.',
    move: (situation) => {
      const { stamp } = situation;
      // The disk may just be slow. If the link is down, DRBD notices that within this time.
      if (stamp.isWriting) return waitUpTo(situation, 4_000);
      return stamp.block === undefined ? undefined : once(situation, { kind: 'raise-stamp' });
    },
  },
  { name: 'prepared', about: 'The switchover may begin.', move: () => end('ok') },
];

export const DEMOTE_RULES: readonly DrbdRule[] = [
  {
    name: 'unmount',
    about: 'The volume is unmounted, or cut off from its disks if that takes too long.',
    move: (situation) => once(situation, { kind: 'take-down', action: 'demote' }),
  },
  stepFailed(() => true),
  {
    name: 'demoted',
    about: 'If the hosts are still paired, the other one has everything, and nobody needs to seal.',
    move: (situation) => {
      const { device } = situation;
      const position = isPaired(device) && device?.role === 'Secondary' && positionOf(situation);
      return end('ok', undefined, position ? { position } : undefined);
    },
  },
];
