// The rules by which a host attaches its disk, and follows the master.
import { end } from '../../core/rules/rule-moves.ts';
import { isAttached, isComplete } from './device-state.ts';
import { hasCompleteCopy, hasOutlastedPeer } from './doubts.ts';
import { answerTo } from './invitation.ts';
import { isUncomparedStandby } from './marks.ts';
import { standbyReports } from './reports.ts';
import {
  atMostEvery,
  attempt,
  COMPARE,
  connectAs,
  GROW_VOLUME,
  LEAVE_FORMER_PEER,
} from './shared-rules.ts';
import { type DrbdRule, hasCopy, isAlone, presentInvitation } from './snapshot.ts';

export const ATTACH: DrbdRule = {
  name: 'attach',
  about: "A host attaches its disk if that has the volume's label, and again after a failure.",
  move: (situation) => {
    const { device, refusal, isCutOff, marks } = situation;
    if (!hasCopy(situation) || refusal !== undefined || device?.role === 'Primary')
      return undefined;
    if (device !== undefined && isAttached(device) && !isCutOff) return undefined;
    // A disk that fails again and again would cost the master a pause each time.
    return marks.includes('stale')
      ? atMostEvery(15_000, situation, { kind: 'attach' })
      : attempt(situation, { kind: 'attach' });
  },
};

/** The rules of a status while this host does not serve. */
export const STANDBY_RULES: readonly DrbdRule[] = [
  {
    name: 'free-the-device',
    about: 'A device that was cut off becomes secondary as soon as its last user has let go.',
    move: (situation) =>
      situation.device?.role === 'Primary'
        ? atMostEvery(3_000, situation, { kind: 'take-down', action: 'demote' })
        : undefined,
  },
  ATTACH,
  {
    name: 'disk-is-back',
    about:
      "Without a master, a disk that works again may take over if it was the master's and has outlasted " +
      'the other one. Otherwise an administrator may choose it.',
    move: (situation) => {
      const { device, generation, marks, failedAt, invocation } = situation;
      if (
        !marks.includes('stale') ||
        failedAt === '' ||
        !device ||
        !isComplete(device) ||
        !generation
      )
        return undefined;
      // From here on, only an accepted loss can leave this host alone in sync.
      if (!invocation.isSealing || isAlone(situation)) return undefined;
      const isCurrent = hasOutlastedPeer(situation) && !isUncomparedStandby(marks);
      return attempt(situation, { kind: isCurrent ? 'unmark-stale' : 'mark-failed' });
    },
  },
  {
    name: 'note-the-disk',
    about: 'Whenever a disk comes to rest, koi notes its first block.',
    move: (situation) => {
      const { atRestSince, attempts } = situation.memory;
      const last = attempts['note-rest'];
      if (atRestSince === undefined) return undefined;
      const isNoted = last !== undefined && last.at >= atRestSince && last.failure === undefined;
      return isNoted ? undefined : attempt(situation, { kind: 'note-rest' });
    },
  },
  LEAVE_FORMER_PEER,
  {
    name: 'differs',
    about: 'A copy in which the comparison has found differences is stale.',
    move: (situation) => {
      const { device, memory, marks } = situation;
      const differs = device?.disk === 'UpToDate' && device.differingBytes > 0;
      if (!differs || marks.includes('stale') || memory.comparesOn === undefined) return undefined;
      return attempt(situation, { kind: 'mark-stale' });
    },
  },
  {
    name: 'follow-the-master',
    about:
      "A standby answers the master's invitation. If its disk does not fit that, it gets a new copy.",
    move: (situation) => {
      const { device, generation, stamp, marks, invocation } = situation;
      const invitation = hasCopy(situation) && presentInvitation(situation);
      if (!invitation || !device || !generation || !stamp.last || invocation.isSealing)
        return undefined;
      if (device.connection !== 'StandAlone')
        return marks.includes('stale')
          ? attempt(situation, { kind: 'disconnect' })
          : connectAs(situation, invitation.current);
      const answer = answerTo(invitation, { device, generation, stamp: stamp.last, marks });
      if (answer === 'wait') return undefined;
      if (answer === 'connect')
        return marks.includes('unverified') && !marks.includes('was-standby')
          ? attempt(situation, { kind: 'mark-standby' })
          : connectAs(situation, invitation.current);
      // A copy that the electors still count on is never given up.
      const { members = [invocation.host], next = [] } = invocation.inSync ?? {};
      if ([...members, ...next].includes(invocation.host)) return undefined;
      const say = `this host is getting a new copy from ${invocation.master?.name}: ${answer.whyFullCopy}`;
      return attempt(situation, { kind: 'start-anew' }, say);
    },
  },
  COMPARE,
  GROW_VOLUME,
  {
    name: 'no-whole-copy',
    about: 'A host without a whole copy cannot take over, not even after an accepted loss.',
    move: (situation) =>
      hasCompleteCopy(situation) && situation.refusal === undefined
        ? undefined
        : end('live', undefined, standbyReports(situation)),
  },
  {
    name: 'standby',
    about: 'Otherwise the electors know whether its copy is current.',
    move: (situation) => end('standby', undefined, standbyReports(situation)),
  },
];
