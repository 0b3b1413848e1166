// Translates the first message of a call into the agent's own types. It throws at anything that it does not know.
import {
  Reason,
  type Setting,
  type Assignment as WireInvocation,
} from '@koi/gen/koi/agent/v1/agent_service_pb';
import type { DataPoint } from '@koi/gen/koi/cluster/v1/service_pb';
import { agentAction, takedownReason } from '@koi/lib/protocol/wire-agent';
import { commitPolicy, runnerState } from '@koi/lib/protocol/wire-report';
import { durationFromWire } from '@koi/lib/rpc/wire-value';
import { propertyOf, type SettingValue } from '@koi/lib/settings/setting';
import * as v from 'valibot';
import type { Invocation, Member, Needed } from '../core/facts/invocation.ts';
import { POSTGRESQL_SETTINGS } from './agent-settings.ts';
import { type CallSettings, type SettingValues, settingsOf } from './call-settings.ts';

/** The schema of the settings that the rules read. Databases other than PostgreSQL have only some of them. */
const RULE_SETTINGS = v.partial(
  v.pick(POSTGRESQL_SETTINGS, [
    'synchronous',
    'firstHost',
    'acceptLoss',
    'readReplicas',
    'delayedReplicas',
    'delay',
  ]),
);

/** The lists of the agent `files`, whose entries may contain spaces. */
const LISTS_OF_PATHS = ['directory', 'exclude'];

/**
 * Converts a call's first message and its settings to the `Invocation` that the rules read. A dry run gets the action
 * `status`.
 */
export function invocationIn(wire: WireInvocation, values: SettingValues): Invocation {
  const { host, master, inSync } = wire;
  const action = agentAction.fromWire(wire.action, 'action');
  const settings = settingsOf(RULE_SETTINGS, values);
  const { readReplicas = [], delayedReplicas = [], delay = 0 } = settings;
  const promotedIn = Number(wire.masterPromotedIn);
  const isOtherMaster = master !== undefined && master.address !== '' && master.name !== host;
  return {
    action: action === 'dry-run' ? 'status' : action,
    host,
    ...(wire.group !== '' && { group: wire.group }),
    members: wire.members.map((member) => withSources(memberIn(member), wire.memberSources)),
    electors: wire.electors.map(memberIn),
    clientAddresses: wire.clientAddresses,
    ...(wire.groupAddresses.length > 0 && { groupAddresses: wire.groupAddresses }),
    state: runnerState.fromWire(wire.state, 'state'),
    isPromoted: wire.promoted,
    epoch: Number(wire.epoch),
    master: isOtherMaster
      ? {
          ...memberIn(master),
          epoch: Number(wire.masterEpoch),
          ...(promotedIn > 0 && { promotedIn }),
        }
      : undefined,
    reason:
      wire.reason === Reason.UNSPECIFIED ? '' : takedownReason.fromWire(wire.reason, 'reason'),
    timeLimit: durationFromWire(wire.timeLimit, 'time_limit'),
    isTimeFixed: wire.timeFixed,
    isSealing: wire.seal,
    ...(wire.beginsMaintenance && { beginsMaintenance: true }),
    ...(wire.lastPromotion > 0n && { lastPromotion: Number(wire.lastPromotion) }),
    inSync: inSync && {
      commits: commitPolicy.fromWire(inSync.commits, 'in_sync.commits'),
      members: inSync.members,
      next: inSync.next,
    },
    needed: wire.needed && neededIn(wire.needed),
    value: wire.value,
    isKept: wire.valueKept,
    commits: settings.synchronous ?? 'available',
    firstHost: settings.firstHost ?? '',
    acceptedLoss: settings.acceptLoss,
    readReplicas: [...new Set([...readReplicas, ...delayedReplicas])],
    delay: delayedReplicas.includes(host) ? delay : 0,
  };
}

/** Extracts the service's settings, and the cluster facts that are not in `Invocation`, from a call's first message. */
export function callSettingsIn(wire: WireInvocation, password: string): CallSettings {
  const { master, needed } = wire;
  const values = Object.entries(wire.settings).map(
    ([name, setting]) => [propertyOf({ name }), valueIn(setting, name)] as const,
  );
  return {
    values: Object.fromEntries(values),
    password,
    master: master && { ...memberIn(master), epoch: Number(wire.masterEpoch || wire.epoch) },
    masterPromoted: wire.masterPromoted,
    successor: wire.successor,
    mayStepDown: wire.mayStepDown,
    needed: needed && { data: needed.data, host: needed.host },
  };
}

function withSources(member: Member, all: readonly Member[]): Member {
  const sources = all.filter(({ name }) => name === member.name).map(({ address }) => address);
  return sources.length === 0 ? member : { ...member, sources };
}

function memberIn({ name, address }: Member): Member {
  return { name, address };
}

/**
 * Parses the position that a new master must have reached. Returns undefined for a position in another form, such as
 * the 0 after an accepted loss.
 */
function neededIn({ data, host }: DataPoint): Needed | undefined {
  const [, history, offset, isLast] = /^(\d{1,15})\.(\d{1,20})(\.1)?$/.exec(data) ?? [];
  if (offset === undefined) return undefined;
  return {
    host,
    position: { history: Number(history), offset: BigInt(offset) },
    isLast: isLast !== undefined,
  };
}

/** Converts a protobuf setting to a plain value. Throws if its type is unknown. */
function valueIn({ value }: Setting, name: string): SettingValue {
  switch (value.case) {
    case undefined:
      throw new Error(`the setting ${name} has a type that this agent does not support`);
    case 'duration':
      return durationFromWire(value.value, name);
    case 'list':
      return value.value.values.flatMap((one) => wordsOf(valueIn(one, name), name));
    default:
      return value.value;
  }
}

/**
 * Splits a list entry at whitespace. All list settings of the databases hold names, and users may write several in one
 * entry: `read-replicas: d e`.
 */
function wordsOf(entry: SettingValue, setting: string): readonly SettingValue[] {
  if (LISTS_OF_PATHS.includes(setting)) return [entry];
  return typeof entry === 'string' ? entry.split(/\s+/).filter((word) => word !== '') : [entry];
}
