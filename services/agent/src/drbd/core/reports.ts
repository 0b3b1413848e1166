// What the agent `drbd` reports to koi: positions, the standby's progress, and checks.
import type { Duration } from '@koi/lib/base/time';
import { VOLUME_ROOM_CHECK } from '@koi/lib/protocol/service-health';
import { volumeStateOf } from '@koi/lib/services/drbd-volume';
import type { Repair } from '../../core/facts/check.ts';
import { adminCommand } from '../../core/facts/invocation.ts';
import type { Reports } from '../../core/facts/move.ts';
import { type CheckRule, evaluateChecks } from '../../core/rules/check-table.ts';
import { roomChecks } from '../../core/rules/disk-room.ts';
import { isAttached, isComparing, isPaired } from './device-state.ts';
import { type Doubt, doubtAbout, hasCompleteCopy, hasData, hasOutlastedPeer } from './doubts.ts';
import { invitationIn } from './invitation.ts';
import { ownerFault, rangeFault } from './owners.ts';
import { type DrbdSituation, hasCopy, isAlone, peerOf, positionOf } from './snapshot.ts';

/** Interruptions that are shorter than these limits are normal, and are not reported. */
const APART_MAX: Duration = 10_000;
const FROZEN_MAX: Duration = 5_000;
const READ_MAX: Duration = 10_000;

/** Returns why this host cannot be master, or undefined if it can. */
export function whyWithoutData(situation: DrbdSituation): string | undefined {
  const { volume, refusal } = situation;
  if (!hasCopy(situation)) return `the volume exists only on ${volume.hosts.join(' and ')}`;
  const fault = refusal ?? diskFault(situation);
  return fault ?? (hasData(situation) ? undefined : 'its copy of the volume is not complete');
}

/**
 * Explains why a copy can only take over after an accepted loss, and what the alternatives are. It applies while there
 * is no master.
 */
function describeDoubt(doubt: Doubt, situation: DrbdSituation): string {
  const { volume, invocation, failedAt } = situation;
  const peer = peerOf(situation).name;
  const accept = `run \`${adminCommand(invocation, `promote ${invocation.host} --accept-loss`)}\``;
  const choosing = adminCommand(invocation, 'promote --accept-loss');
  const wait = `Start ${peer}. If that host is lost for good, ${accept}`;
  switch (doubt) {
    case 'touched':
      return (
        `${volume.device} was mounted or changed without DRBD. Start ${peer}, whose copy will replace this one. ` +
        `To continue with this copy instead, ${accept}`
      );
    case 'failed':
      return hasOutlastedPeer(situation)
        ? `its disk failed at ${failedAt}, after the disk on ${peer}, so this is the newer copy. ` +
            `It may be missing the last write. To continue with it, ${accept}`
        : `its disk failed at ${failedAt}, so it may be missing writes that reached the disk on ${peer}. ` +
            `If that disk has failed too, \`${choosing}\` chooses the newer copy`;
    case 'growing':
      return (
        'it lost the master while the volume was growing. ' +
        `Its file system is complete, but may be out of date. ${wait}`
      );
    case 'outdated':
      return `somebody has disconnected it with drbdadm, so it may be missing writes. ${wait}`;
    case 'crashed':
      return (
        'it crashed while it was the standby, or its disk failed, ' +
        `so it may be missing the most recent writes. ${wait}`
      );
    case 'uncompared':
      return `its disk was not shut down cleanly, and has not been compared with the master's since. ${wait}`;
  }
}

function diskFault(situation: DrbdSituation): string | undefined {
  const { device, volume, memory, isCutOff, stamp, invocation, marks } = situation;
  if (isCutOff && device?.role === 'Primary')
    return (
      `something is still holding /dev/drbd${volume.minor} open, such as a loop device, ` +
      'an NFS export, a container or a hung disk: release the device, or reboot this host'
    );
  if (device === undefined || !isAttached(device))
    return (
      memory.attempts.attach?.failure ??
      `the disk ${volume.device} has failed: check the kernel log, and repair or replace the disk`
    );
  if (marks.includes('stale') && invocation.master === undefined)
    return (
      `its disk has failed or was found to differ, so the copy on ${peerOf(situation).name} is the better one. ` +
      `If that is lost for good, remove ${volumeStateOf(volume.volume)}/stale, and accept the loss`
    );
  const doubt = hasCompleteCopy(situation) ? doubtAbout(situation) : undefined;
  if (doubt !== undefined && invocation.master === undefined)
    return describeDoubt(doubt, situation);
  if (stamp.readFailure !== undefined)
    return `${volume.device} cannot be read: ${stamp.readFailure}`;
  return stamp.readPendingFor > READ_MAX
    ? `the disk ${volume.device} is not responding`
    : undefined;
}

function linkFault(situation: DrbdSituation): string | undefined {
  const { hasPassword, memory, now, volume } = situation;
  if (!hasPassword)
    return 'the file in password-file is missing or empty: copy it from the other host';
  const { connect, 'start-anew': anew } = memory.attempts;
  if (connect?.failure ?? anew?.failure) return connect?.failure ?? anew?.failure;
  if (now - (memory.apartSince ?? now) < APART_MAX) return undefined;
  return (
    `DRBD has no connection to ${peerOf(situation).name}. If that host and its disk work, ` +
    `open TCP port ${volume.port} between the two hosts, ` +
    'and make sure that both have the same password-file. The kernel log may show another cause'
  );
}

const HOW_TO_CHECK = 'see "Check the file system" in guides/drbd.md';

function writeFault(situation: DrbdSituation): string | undefined {
  const { memory, now, stamp, volume, fileSystemErrors } = situation;
  if (now - (memory.frozenSince ?? now) > FROZEN_MAX)
    return `all writes to ${volume.directory} are blocked because the standby is unreachable: check the kernel log`;
  const remedy = fileSystemErrors > 0 ? `. Its file system has errors: ${HOW_TO_CHECK}` : '';
  return stamp.failure && `koi cannot write to ${volume.directory}: ${stamp.failure}${remedy}`;
}

const isServing = ({ invocation, isMounted }: DrbdSituation) => invocation.isPromoted && isMounted;

const CHECKS: readonly CheckRule<DrbdSituation>[] = [
  { name: 'volume', failure: (situation) => situation.refusal ?? diskFault(situation) },
  { name: 'reaches-peer', failure: linkFault },
  { name: 'disk-takes-writes', applies: isServing, failure: writeFault },
  {
    name: 'same-data',
    applies: (situation) => isPaired(situation.device),
    isWarning: isServing,
    failure: ({ marks, memory, device }) =>
      marks.includes('unverified')
        ? // An attempt fails if the other host has just begun the comparison.
          ((device && isComparing(device) ? undefined : memory.attempts.compare?.failure) ??
          'its disk was not shut down cleanly, so koi is comparing the two disks. ' +
            'The standby can take over when that has finished')
        : undefined,
  },
  {
    name: 'file-system',
    isWarning: true,
    applies: isServing,
    failure: ({ fileSystemErrors, volume }) =>
      fileSystemErrors > 0
        ? `ext4 has found errors in the file system on ${volume.directory}, and both disks have them: ${HOW_TO_CHECK}`
        : undefined,
  },
  {
    name: 'same-owners',
    prevents: 'serving',
    result: (situation) => {
      const { surveyed, strangers, differingRanges, invocation, volume } = situation;
      const isWarning = isServing(situation);
      // Until the first survey has ended, the standby has nothing to compare.
      if (isWarning && surveyed === undefined && !invitationIn(invocation.value)?.owners.length)
        return {
          failure: `koi is finding out who owns the files in ${volume.directory}`,
          untried: true,
        };
      return {
        failure: ownerFault(strangers, isWarning) ?? rangeFault(differingRanges),
        isWarning,
      };
    },
  },
  {
    name: 'size',
    isWarning: true,
    failure: ({ memory: { attempts } }) =>
      attempts['grow-volume']?.failure ?? attempts['grow-file-system']?.failure,
  },
  {
    name: 'usage-count',
    isWarning: true,
    failure: ({ countsUsage }) =>
      countsUsage
        ? 'drbdadm sends usage reports about this host to the developers of DRBD: ' +
          'set `usage-count no;` in /etc/drbd.d/global_common.conf'
        : undefined,
  },
];

const NO_COPY: CheckRule<DrbdSituation> = {
  name: 'volume',
  isWarning: true,
  failure: ({ volume }) =>
    `only ${volume.hosts.join(' and ')} have a copy, so this host will never become ready. ` +
    "Remove the service's directory on this host, and list the service in runner.differs",
};

function checksOf(situation: DrbdSituation) {
  const { volumeRoom, notesRoom, now } = situation;
  if (!hasCopy(situation)) return evaluateChecks([NO_COPY], situation, now);
  return [
    // The other host has the same file system, so a full volume must not move the role.
    ...roomChecks(volumeRoom, now, { name: VOLUME_ROOM_CHECK }),
    ...evaluateChecks(CHECKS, situation, now),
    // The application writes on, whatever happens to the notes.
    ...roomChecks(notesRoom, now, { stopsWrites: false }),
  ];
}

/**
 * Returns what the master reports in a status. `keepsUp` says whether the standby may join the in-sync set, or stay in
 * it.
 */
export function masterReports(situation: DrbdSituation, keepsUp: boolean): Reports {
  const { name: host } = peerOf(situation);
  const position = positionOf(situation);
  const unflushed = BigInt(situation.device?.differingBytes ?? 0);
  return {
    ...(position && { data: position, durable: position }),
    replicas: { commits: 'available', hosts: keepsUp ? [host] : [] },
    // V2: koi-runner has withdrawn the permission to write alone before this call began.
    isSetInForce: situation.invocation.inSync !== undefined && (keepsUp || isAlone(situation)),
    lags: [{ host, unflushed, unreplayed: 0n }],
    checks: checksOf(situation),
  };
}

function progressOf(situation: DrbdSituation): Repair | undefined {
  const { device, volumeBytes: total } = situation;
  const { name } = peerOf(situation);
  if (device === undefined) return undefined;
  if (isComparing(device)) {
    const bytes = { done: total * (device.compared ?? 0), total };
    return {
      activity: `is comparing its disk with the disk on ${name}`,
      bytes,
      trouble: undefined,
    };
  }
  if (device.disk !== 'Inconsistent' || device.peerDisk !== 'UpToDate') return undefined;
  const bytes = { done: Math.max(0, total - device.differingBytes), total };
  return { activity: `is copying the data from ${name}`, bytes, trouble: undefined };
}

/**
 * Returns the position by which koi chooses a copy after an accepted loss. Both disks can fail between two stamps, so
 * the one that failed later counts one stamp more.
 */
function positionAfterLoss(situation: DrbdSituation): string | undefined {
  const { stamp, marks } = situation;
  if (!stamp.last || !marks.includes('failed') || !hasOutlastedPeer(situation))
    return positionOf(situation);
  return `${stamp.last.epoch}.${stamp.last.count + 1}`;
}

export function standbyReports(situation: DrbdSituation): Reports {
  const { invocation, device } = situation;
  const position = hasData(situation) ? positionOf(situation) : '0';
  const data = hasCompleteCopy(situation) ? positionAfterLoss(situation) : '0';
  const progress = progressOf(situation);
  // With two hosts, this disk has every confirmed write whenever the connection ends. So the standby can seal while it
  // is still connected, and disconnects only when it is promoted.
  return {
    ...(data && { data }),
    ...(position && invocation.isSealing && { position }),
    ...(position &&
      position !== '0' &&
      isPaired(device) &&
      !invocation.isSealing && { durable: position }),
    ...(progress && { progress }),
    checks: checksOf(situation),
  };
}
