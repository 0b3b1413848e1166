// The rules that a master and a standby have in common: the connection, the comparison of the disks, and growth.
import type { Duration } from '@koi/lib/base/time';
import type { Move } from '../../core/facts/move.ts';
import { once } from '../../core/rules/rule-moves.ts';
import { isComparing, isMirroring, isPaired } from './device-state.ts';
import { type DrbdRule, type DrbdSituation, type DrbdStep, hasCopy, peerOf } from './snapshot.ts';

/** How long koi waits before it retries a step that has failed. */
const RETRIES_AFTER: Duration = 5_000;

/** Returns a move that takes a step, unless this call has taken it, or its last attempt is more recent than `pause`. */
export function atMostEvery(
  pause: Duration,
  situation: DrbdSituation,
  step: DrbdStep,
  say?: string,
): Move<DrbdStep> | undefined {
  const last = situation.memory.attempts[step.kind];
  return last !== undefined && situation.now - last.at < pause
    ? undefined
    : once(situation, step, say);
}

/** Returns a move that takes a step, unless this call has taken it, or it has failed a moment ago. */
export function attempt(situation: DrbdSituation, step: DrbdStep, say?: string) {
  const hasFailed = situation.memory.attempts[step.kind]?.failure !== undefined;
  return atMostEvery(hasFailed ? RETRIES_AFTER : 0, situation, step, say);
}

/** Whether DRBD's connection is the one between the two hosts that the settings name now. */
export function isLinkedToPeer(situation: DrbdSituation): boolean {
  return hasCopy(situation) && situation.connectsTo === peerOf(situation).name;
}

/**
 * Returns the next move towards a connection that uses this generation's secret, or undefined if there is nothing to
 * do.
 */
export function connectAs(situation: DrbdSituation, generation: string) {
  const { device, connectsAs, hasPassword } = situation;
  if (device?.connection === 'WFConnection' && connectsAs !== generation)
    return attempt(situation, { kind: 'disconnect' });
  if (device?.connection !== 'StandAlone' || !hasPassword || peerOf(situation).address === '')
    return undefined;
  return attempt(situation, { kind: 'connect', generation });
}

export const LEAVE_FORMER_PEER: DrbdRule = {
  name: 'leave-a-stranger',
  about: 'After a change of the setting hosts, a connection to the former host ends.',
  move: (situation) =>
    situation.device === undefined ||
    situation.device.connection === 'StandAlone' ||
    isLinkedToPeer(situation)
      ? undefined
      : attempt(situation, { kind: 'disconnect' }),
};

export const COMPARE: DrbdRule = {
  name: 'compare',
  about:
    'A disk that was not detached in order is compared with the other, since koi cannot tell what has happened to it.',
  move: (situation) => {
    const { device, marks, link, memory } = situation;
    if (
      !marks.includes('unverified') ||
      device === undefined ||
      !isPaired(device) ||
      isComparing(device)
    )
      return undefined;
    if (link !== '' && memory.comparesOn === link)
      return attempt(situation, { kind: 'mark-verified' }, 'both disks are identical');
    return attempt(situation, { kind: 'compare' });
  },
};

export const GROW_VOLUME: DrbdRule = {
  name: 'grow-volume',
  about: 'DRBD learns that the device under it has grown. The volume grows when both devices have.',
  move: (situation) => {
    const { device, hasDeviceGrown } = situation;
    if (!hasDeviceGrown || device === undefined) return undefined;
    // DRBD refuses to resize during a resync or a comparison, and if neither host is primary.
    const isQuiet = isMirroring(device) ? !isComparing(device) : device.peerRole === 'Unknown';
    const hasPrimary = device.role === 'Primary' || device.peerRole === 'Primary';
    if (!isQuiet || !hasPrimary) return undefined;
    return attempt(situation, { kind: 'grow-volume' }, `${situation.volume.device} has grown`);
  },
};
