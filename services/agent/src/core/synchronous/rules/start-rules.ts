// `start`: runs the server as a standby. Data that need a repair get it in the background, since it may take hours.
import { deepEqual } from '@koi/lib/base/deep-equal';
import { end, once, stepFailed } from '../../rules/rule-moves.ts';
import { isChangedByHand, lastOutcome, type Situation } from '../facts/agent-situation.ts';
import { type CommonMove, type CommonRule, NOTICE_CHANGES_BY_HAND } from './agent-rule.ts';

/** Whether this server was the last primary, and the next one has all its log. */
export function hasHandedOver({ invocation, data }: Situation): boolean {
  const { master, needed } = invocation;
  return master !== undefined && needed?.isLast === true && deepEqual(data.end, needed.position);
}

function askMaster(situation: Situation): CommonMove | undefined {
  return situation.invocation.master && once(situation, { kind: 'ask-master' });
}

function masterAcceptsWrites(situation: Situation): boolean {
  return lastOutcome(situation, 'ask-master')?.finding === 'follows';
}

/** Begins a repair if there is a master and this call has not begun one. Otherwise ends the call with success. */
function repair(situation: Situation): CommonMove {
  return (situation.invocation.master && once(situation, { kind: 'begin-repair' })) ?? end('ok');
}

/** Fails the start after any failed step except a flush, which only saves time. */
export const START_FAILED = stepFailed(({ kind }) => kind !== 'flush');

export const INSPECT_THE_HOST: CommonRule = {
  name: 'inspect-the-host',
  about: 'First koi finds the places of the server, and checks that it can work on this host.',
  move: (situation) => once(situation, { kind: 'inspect-host' }),
};

/** The rules of `start` that follow `INSPECT_THE_HOST`. */
export const START_RULES: readonly CommonRule[] = [
  {
    name: 'started',
    about: 'Once the server or a repair has started, the start succeeds.',
    move: (situation) => (situation.repair ?? lastOutcome(situation, 'start-server')) && end('ok'),
  },
  {
    name: 'prepare-the-first-data',
    about: 'Before the first primary, the first host creates or adopts data, and the others wait.',
    move: (situation) => {
      const { data, clusterIdentity, invocation } = situation;
      if (data.mark.state !== 'none' || clusterIdentity !== undefined) return undefined;
      if (invocation.host !== invocation.firstHost) return end('ok');
      if (!data.isThere && data.absence !== undefined) return end('failed', data.absence);
      return (
        once(situation, { kind: 'check-takeover' }) ??
        (data.isThere ? undefined : once(situation, { kind: 'create-data' })) ??
        once(situation, { kind: 'mark', mark: { state: 'first' } })
      );
    },
  },
  {
    // Without a mark, these data are never removed.
    name: 'disown-another-database',
    about: "Data of another database than the cluster's lose their mark.",
    move: (situation) => {
      const { data, clusterIdentity } = situation;
      if (
        clusterIdentity === undefined ||
        data.identity === undefined ||
        data.identity === clusterIdentity.database
      )
        return undefined;
      return data.mark.state === 'none'
        ? undefined
        : once(situation, { kind: 'mark', mark: { state: 'none' } });
    },
  },
  {
    // Such data come from the first primary, from a standby that it had before koi, or from a restored backup.
    name: 'adopt-the-same-database',
    about:
      "Unmarked data of the cluster's database become koi's, unless their server has to wait for a primary.",
    move: (situation) => {
      const { data, clusterIdentity, server } = situation;
      if (clusterIdentity === undefined || data.identity !== clusterIdentity.database)
        return undefined;
      const adopt = () =>
        once(situation, { kind: 'take-over' }) ??
        once(situation, { kind: 'mark', mark: { state: 'good' } });
      if (data.mark.state === 'first') return adopt();
      if (data.mark.state !== 'none') return undefined;
      if (masterAcceptsWrites(situation))
        return once(situation, { kind: 'check-takeover' }) ?? adopt();
      const staysOutside = `the server in ${data.directory} keeps running outside koi until koi has a primary`;
      return (
        askMaster(situation) ??
        (server.kind === 'stopped' && !data.isPresumed ? adopt() : end('ok', staysOutside))
      );
    },
  },
  {
    name: 'wait-for-the-first-promotion',
    about: 'The data of the first primary stay as they are until its promotion.',
    move: ({ data }) => (data.mark.state === 'first' ? end('ok') : undefined),
  },
  {
    name: 'keep-foreign-databases',
    about: "If a copy would replace a user's databases, the start fails.",
    move: ({ data, dbms, invocation }) => {
      if (data.mark.state !== 'none' || !data.hasDatabases) return undefined;
      const remedy = `move them elsewhere${dbms.adoption ? `. ${dbms.adoption} ${invocation.host}` : ''}`;
      return end(
        'failed',
        `${data.directory} already contains databases, which a copy of the primary would replace: ${remedy}`,
      );
    },
  },
  {
    name: 'copy-what-is-unusable',
    about: 'A host without usable data copies them as soon as there is a master.',
    move: (situation) =>
      ['none', 'broken'].includes(situation.data.mark.state) ? repair(situation) : undefined,
  },
  {
    name: 'notice-missing-data',
    about:
      'Data that are gone are marked as broken, unless their absence may be temporary: then the start fails.',
    move: (situation) => {
      const { data } = situation;
      if (data.isThere) return undefined;
      if (data.absence !== undefined) return end('failed', data.absence);
      return once(
        situation,
        { kind: 'mark', mark: { state: 'broken' } },
        `${data.directory} no longer exists`,
      );
    },
  },
  NOTICE_CHANGES_BY_HAND,
  {
    // Without a primary, the next one may still need these data.
    name: 'rewind-what-has-diverged',
    about: 'Diverged and outdated data are repaired if the master accepts writes.',
    move: (situation) => {
      const { state } = situation.data.mark;
      if (state !== 'diverged' && state !== 'outdated') return undefined;
      return masterAcceptsWrites(situation) ? repair(situation) : askMaster(situation);
    },
  },
  {
    name: 'runs-already',
    about: 'A standby that koi has started continues to run.',
    move: ({ server, isStartedByKoi }) =>
      server.kind === 'standby' && isStartedByKoi ? end('ok') : undefined,
  },
  {
    // A server that koi has not started has another configuration. Clients can read until most is on disk.
    name: 'stop-another-server',
    about: 'Any other server is stopped.',
    move: (situation) => {
      const { server, isStartedByKoi, invocation } = situation;
      if (server.kind === 'stopped' && !server.hasRemains) return undefined;
      const third = Math.floor(invocation.timeLimit / 3);
      const needsFlush = !isStartedByKoi && server.kind !== 'stopped';
      return (
        (needsFlush ? once(situation, { kind: 'flush', timeout: third }) : undefined) ??
        once(situation, { kind: 'stop-server', timeout: 2 * third, leavesRemains: false })
      );
    },
  },
  {
    // Other servers follow nobody until a status has checked that they may.
    name: 'start-as-a-standby',
    about: 'Otherwise the server starts as a standby.',
    move: (situation) => {
      const { master } = situation.invocation;
      const follows =
        master !== undefined && hasHandedOver(situation) && !isChangedByHand(situation);
      const source = follows ? { host: master.name, epoch: master.epoch } : undefined;
      return { kind: 'step', step: { kind: 'start-server', source } };
    },
  },
];
