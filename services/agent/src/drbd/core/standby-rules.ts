// The rules by which a host attaches its disk, and follows the master.
import { end } from '../../core/rules/rule-moves.ts';
import { isAttached } from './device-state.ts';
import { answerTo } from './invitation.ts';
import { standbyReports } from './reports.ts';
import {
  atMostEvery,
  attempt,
  COMPARE,
  connectAs,
  GROW_VOLUME,
  LEAVE_A_STRANGER,
} from './shared-rules.ts';
import { type DrbdRule, hasCopy, hasWholeCopy, presentInvitation } from './snapshot.ts';

export const ATTACH: DrbdRule = {
  name: 'attach',
  about: "A host attaches its disk if that has the volume's label, and again after a failure.",
  move: (situation) => {
    const { device, refusal, isCutOff, isStale } = situation;
    if (!hasCopy(situation) || refusal !== undefined || device?.role === 'Primary')
      return undefined;
    if (device !== undefined && isAttached(device) && !isCutOff) return undefined;
    // A disk that fails again and again would cost the master a pause each time.
    return isStale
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
  LEAVE_A_STRANGER,
  {
    name: 'differs',
    about: 'A copy in which the comparison has found differences is stale.',
    move: (situation) => {
      const { device, memory, isUnverified, isStale } = situation;
      const differs = device?.disk === 'UpToDate' && device.differingBytes > 0;
      if (!differs || !isUnverified || isStale || memory.comparesOn === undefined) return undefined;
      return attempt(situation, { kind: 'mark-stale' });
    },
  },
  {
    name: 'follow-the-master',
    about:
      "A standby answers the master's invitation. If its disk does not fit that, it gets a new copy.",
    move: (situation) => {
      const { device, generation, stamp, isStale, invocation } = situation;
      const invitation = hasCopy(situation) && presentInvitation(situation);
      if (!invitation || !device || !generation || !stamp.last || invocation.isSealing)
        return undefined;
      if (device.connection !== 'StandAlone')
        return isStale
          ? attempt(situation, { kind: 'disconnect' })
          : connectAs(situation, invitation.current);
      const answer = answerTo(invitation, { device, generation, stamp: stamp.last, isStale });
      if (answer === 'wait') return undefined;
      if (answer === 'connect') return connectAs(situation, invitation.current);
      // A copy that the electors still count on is never given up.
      const { members = [invocation.host], next = [] } = invocation.inSync ?? {};
      if ([...members, ...next].includes(invocation.host)) return undefined;
      const say = `this host is getting a new copy from ${invocation.master?.name}: ${answer.whyAnew}`;
      return attempt(situation, { kind: 'start-anew' }, say);
    },
  },
  COMPARE,
  GROW_VOLUME,
  {
    name: 'no-whole-copy',
    about: 'A host without a whole copy cannot take over, not even after an accepted loss.',
    move: (situation) =>
      hasWholeCopy(situation) && situation.refusal === undefined
        ? undefined
        : end('live', undefined, standbyReports(situation)),
  },
  {
    name: 'standby',
    about: 'Otherwise the electors know whether its copy is current.',
    move: (situation) => end('standby', undefined, standbyReports(situation)),
  },
];
