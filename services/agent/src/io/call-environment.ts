// Reads the assignment from the environment of koi-service(7). What is not as described there counts as absent.
import type { Action } from '@koi/lib/base/service-action';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Assignment, Member, Needed } from '../core/facts/agent-assignment.ts';
import type { Environment } from './stub-link.ts';

const DEFAULT_TIME = 30_000;

export function wordsIn(text: string | undefined): readonly string[] {
  return (text ?? '').split(/\s+/).filter((word) => word !== '');
}

/** Hosts as in "a=192.0.2.1 b=". */
export function membersIn(text: string | undefined): readonly Member[] {
  return wordsIn(text).map((word) => {
    const [name = '', address = ''] = word.split('=');
    return { name, address };
  });
}

function numberIn(text: string | undefined): number | undefined {
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined;
}

function policyIn(text: string | undefined): CommitPolicy {
  return text === 'off' || text === 'strict' ? text : 'available';
}

function neededIn(text: string | undefined, host: string): Needed | undefined {
  const [, history, offset, isLast] = /^(\d{1,15})\.(\d{1,20})(\.1)?$/.exec(text ?? '') ?? [];
  if (offset === undefined) return undefined;
  return {
    host,
    position: { history: Number(history), offset: BigInt(offset) },
    isLast: isLast !== undefined,
  };
}

export function assignmentIn(action: Action, environment: Environment): Assignment {
  const text = (name: string): string => environment[name] ?? '';
  const host = text('KOI_NODE');
  const master = {
    name: text('KOI_MASTER'),
    address: text('KOI_MASTER_ADDRESS'),
    epoch: numberIn(text('KOI_MASTER_EPOCH')) ?? 0,
  };
  const delayed = wordsIn(text('KOI_SET_DELAYED_REPLICAS'));
  const inSync = {
    commits: policyIn(text('KOI_IN_SYNC_COMMITS')),
    members: wordsIn(text('KOI_IN_SYNC')),
    next: wordsIn(text('KOI_IN_SYNC_NEXT')),
  };
  return {
    action,
    host,
    members: membersIn(text('KOI_MEMBERS')),
    state: text('KOI_STATE'),
    isPromoted: text('KOI_IS_PROMOTED') === '1',
    epoch: numberIn(text('KOI_EPOCH')) ?? 0,
    master: master.address === '' || master.name === host ? undefined : master,
    reason: text('KOI_REASON'),
    timeLimit: numberIn(text('KOI_TIME')) ?? DEFAULT_TIME,
    isTimeFixed: text('KOI_TIME_SET') === '1',
    isSealing: text('KOI_SEAL') === '1',
    inSync: text('KOI_IN_SYNC_NUMBER') === '' ? undefined : inSync,
    needed: neededIn(text('KOI_DATA_NEEDED'), text('KOI_DATA_HOST')),
    value: text('KOI_VALUE'),
    isKept: text('KOI_KEPT') === '1',
    commits: policyIn(text('KOI_SET_SYNCHRONOUS')),
    firstHost: text('KOI_SET_FIRST_HOST'),
    acceptedLoss: numberIn(text('KOI_SET_ACCEPT_LOSS')),
    readReplicas: [...new Set([...wordsIn(text('KOI_SET_READ_REPLICAS')), ...delayed])],
    delay: delayed.includes(host) ? (numberIn(text('KOI_SET_DELAY')) ?? 0) : 0,
  };
}
