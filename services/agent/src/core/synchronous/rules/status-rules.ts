// `status` and `master-changed`: each compares what is with what should be, corrects that, and reports the rest.
import type { Duration } from '@koi/lib/base/time';
import { elapsedBesideSteps } from '../../facts/call-memory.ts';
import { isMaster } from '../../facts/invocation.ts';
import type { End } from '../../facts/move.ts';
import { exitText } from '../../rules/disk-errors.ts';
import { end, once, waitUpTo } from '../../rules/rule-moves.ts';
import { isStandby, type Situation } from '../facts/agent-situation.ts';
import type { Silent } from '../facts/snapshot.ts';
import { type CommonRule, NOTICE_CHANGES_BY_HAND } from './agent-rule.ts';
import { STOP_FOR_REPAIR, undecidedMaster } from './follow-rules.ts';

/** A primary that answers nobody for so long has failed. */
const SILENCE_MAX: Duration = 10_000;

/**
 * Ends a status when no server runs and koi cannot start one now: `stopped` if koi has stopped the host, otherwise
 * `live`.
 */
function idle({ invocation }: Situation): End {
  return end(invocation.state === 'stopped' ? 'stopped' : 'live');
}

export const SILENT_STANDBY: CommonRule<Silent> = {
  name: 'silent-standby',
  about: 'A standby that does not answer koi cannot take over.',
  move: ({ invocation, server, data }) => {
    if (invocation.isPromoted) return undefined;
    const why = `the server is not responding to koi, so this host cannot take over: ${server.why}`;
    // Others may be writing to it, so koi has to demote it.
    return end(data.wereWritable && server.servesOthers ? 'promoted' : 'live', why);
  },
};

export const SILENT_PRIMARY_RULES: readonly CommonRule<Silent>[] = [
  {
    name: 'primary-that-serves-others',
    about: 'A primary that serves its clients keeps its role, even if it does not answer koi.',
    move: (situation) => {
      const { server, data, invocation } = situation;
      if (!server.servesOthers || !data.wereWritable) return undefined;
      const isAlone = isMaster(situation) && server.alone !== undefined;
      return end(
        'promoted',
        `the server is running, but is not responding to koi, so koi cannot check its standbys: ${server.why}`,
        isAlone ? { replicas: { commits: invocation.commits, hosts: [] } } : undefined,
      );
    },
  },
  {
    name: 'silent-primary',
    about: 'A primary that answers nobody for 10 s has failed.',
    move: (situation) => {
      const why = `the server has not responded for ${SILENCE_MAX / 1000} s: check ${situation.log}`;
      // T6: the time before this call counts. That of its steps does not: the server was answering then.
      const elapsed = Math.max(elapsedBesideSteps(situation), situation.server.silentFor ?? 0);
      return waitUpTo({ elapsed }, SILENCE_MAX) ?? end('failed', why);
    },
  },
];

/** The first rules of `status`, before those for each kind of server. */
export const STATUS_RULES: readonly CommonRule[] = [
  STOP_FOR_REPAIR,
  {
    name: 'under-repair',
    about: 'During a repair the host cannot take over.',
    move: (situation) => situation.repair && idle(situation),
  },
  {
    // The first primary may already run, as it did before koi.
    name: 'before-the-first-primary',
    about: 'Until there is a first primary, koi leaves the servers alone.',
    move: (situation) => {
      const { clusterIdentity, data, invocation } = situation;
      if (clusterIdentity !== undefined) return undefined;
      if (data.mark.state === 'first' && !invocation.isPromoted) return end('ok');
      if (data.mark.state !== 'none') return undefined;
      return invocation.host === invocation.firstHost ? end('stopped') : idle(situation);
    },
  },
  {
    name: 'no-server',
    about:
      'Without a server, a master has failed, and another host is started as soon as it can be.',
    move: (situation) => {
      const { data, server, invocation, log, memory } = situation;
      if (data.mark.state !== 'none' && server.kind !== 'stopped') return undefined;
      if (isMaster(situation)) return end('failed', exitText(situation));
      if (situation.isStartedByKoi && memory.outcomes.length === 0) {
        return once(
          situation,
          { kind: 'tell-errors' },
          `the server exited unexpectedly: see ${log} for the reason`,
        );
      }
      const needsCopy = data.mark.state === 'none' || data.mark.state === 'broken';
      return needsCopy && invocation.master === undefined ? idle(situation) : end('stopped');
    },
  },
  NOTICE_CHANGES_BY_HAND,
  {
    // It reads another configuration than koi's, so it would neither follow nor seal. `start` restarts it.
    name: 'standby-started-by-hand',
    about: 'A standby that koi has not started counts as stopped.',
    move: (situation) =>
      isStandby(situation) && !situation.isStartedByKoi ? end('stopped') : undefined,
  },
  {
    name: 'stop-following',
    about: 'A primary, and a standby that has to seal, stop following their source.',
    move: (situation) => {
      const { invocation, source, server } = situation;
      const isDue = source !== undefined && (invocation.isSealing || server.kind === 'primary');
      return isDue ? once(situation, { kind: 'follow', source: undefined }) : undefined;
    },
  },
  {
    name: 'do-the-chores',
    about: 'Each small correction that is due is tried once.',
    move: (situation) =>
      situation.chores.map((name) => once(situation, { kind: 'chore', name })).find(Boolean),
  },
];

/** The first rules of `master-changed`, before those by which a standby follows. */
export const MASTER_CHANGED_RULES: readonly CommonRule[] = [
  STOP_FOR_REPAIR,
  {
    name: 'nothing-to-follow-with',
    about: 'A host without usable data asks for a status.',
    move: ({ data, repair }) => {
      const isUsable = data.mark.state === 'good' || data.mark.state === 'rewound';
      return isUsable && repair === undefined
        ? undefined
        : end('ok', undefined, { asksStatus: true });
    },
  },
];

export const LEAVE_THE_REST: CommonRule = {
  name: 'leave-the-rest-to-the-status',
  about:
    'Otherwise the call ends, and asks for a status if the server does not follow the new master yet.',
  move: (situation) =>
    end('ok', undefined, { asksStatus: undecidedMaster(situation) !== undefined }),
};
