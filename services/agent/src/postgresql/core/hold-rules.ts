// While koi-setup holds the data for a major upgrade, their server stays down, and the host cannot be master. A hold
// outlasts a boot. It does not concern a primary until koi has demoted that.
import type { Duration } from '@koi/lib/base/time';
import { checkOf } from '../../core/facts/check.ts';
import { end, once, waitUpTo } from '../../core/rules/rule-moves.ts';
import { stopStep } from '../../core/synchronous/rules/agent-rule.ts';
import type { PostgresRule } from './situation.ts';

/**
 * How long after the data were replaced a start fails. By then koi-runner has read the settings that name the new data.
 */
const REPLACED_MAX: Duration = 30_000;

/** The pause in each start until koi-runner has those settings. Meanwhile starts and status calls alternate. */
const START_EVERY: Duration = 200;

export const HELD_AT_START: PostgresRule = {
  name: 'held',
  about: 'Held data are not started.',
  move: (situation) => {
    const { hold } = situation.data;
    if (hold === undefined) return undefined;
    if (hold.replacedFor === undefined) return end('ok', hold.text);
    return hold.replacedFor > REPLACED_MAX
      ? end('failed', hold.text)
      : (waitUpTo(situation, START_EVERY) ?? end('ok'));
  },
};

export const HELD_AT_STATUS: PostgresRule = {
  name: 'held',
  about:
    'The server of held data is stopped, unless it is promoted, and the host cannot take over.',
  move: (situation) => {
    const { data, server, invocation, isStartedByKoi, now } = situation;
    if (data.hold === undefined || invocation.isPromoted) return undefined;
    // A start may have been under way when the hold came.
    const isRunning = isStartedByKoi && server.kind !== 'stopped';
    const stop = isRunning ? once(situation, stopStep(situation)) : undefined;
    if (stop !== undefined) return stop;
    // Only a service that has stopped gets the settings that need a restart.
    const isStopped = data.hold.replacedFor !== undefined || invocation.state === 'stopped';
    const check = checkOf('upgrade', 'warning', data.hold.text, now, 'use');
    return end(isStopped ? 'stopped' : 'live', undefined, { checks: [check] });
  },
};

export const HELD_AT_PROMOTE: PostgresRule = {
  name: 'held',
  about: 'A host with held data declines.',
  move: ({ data }) => data.hold && end('declined', data.hold.text),
};
