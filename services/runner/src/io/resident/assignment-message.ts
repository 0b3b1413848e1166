// Makes the assignment for a resident agent from the environment that its script would get. So a call of koi-runner and
// one of a script cannot differ. The settings get their types from agent.yaml.
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  type AssignmentSchema,
  type PasswordSchema,
  Reason,
  type SettingSchema,
} from '@koi/gen/koi/agent/v1/agent_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { type AgentAction, agentAction, takedownReason } from '@koi/lib/protocol/wire-agent';
import { commitPolicy, runnerState } from '@koi/lib/protocol/wire-report';
import { durationToWire } from '@koi/lib/rpc/wire-value';
import { type Setting, type SettingValue, valueOfSetting } from '@koi/lib/settings/setting';
import type { AgentDirectory } from './agent-directory.ts';
import { declaredSettings } from './declared-settings.ts';
import { FileReadings } from './file-readings.ts';

/** The environment variables of a script. */
export type Variables = Readonly<Record<string, string | undefined>>;

export type AssignmentMessage = MessageInitShape<typeof AssignmentSchema>;

type SettingMessage = MessageInitShape<typeof SettingSchema>;

/** The time limit without KOI_TIME, as for a script that somebody runs by hand. */
const DEFAULT_TIME: Duration = 30_000;

const passwords = new FileReadings(passwordIn);

/**
 * Builds the message that asks a resident agent to run an action, from the environment that its script would get, its
 * agent.yaml and the password file. Rejects if a variable or agent.yaml is invalid.
 */
export async function assignmentOf(
  action: AgentAction,
  variables: Variables,
  directory: AgentDirectory,
): Promise<AssignmentMessage> {
  const text = (name: string) => variables[name] ?? '';
  const words = (name: string) => text(name).split(' ').filter(Boolean);
  const hosts = (name: string) => words(name).map(hostIn);
  const passwordFile = text('KOI_SET_PASSWORD_FILE');
  const [settings, password, programReplaced] = await Promise.all([
    declaredSettings(text('KOI_AGENT'), directory),
    passwordFile === '' ? undefined : passwords.of(passwordFile),
    directory.isProgramReplaced(text('KOI_AGENT')),
  ]);
  return {
    action: agentAction.toWire(action),
    cluster: text('KOI_CLUSTER'),
    host: text('KOI_NODE'),
    service: text('KOI_SERVICE'),
    group: text('KOI_GROUP'),
    clientAddresses: words('KOI_CLIENT_ADDRESSES'),
    groupAddresses: words('KOI_GROUP_ADDRESSES'),
    settings: settingMessages(settings, variables),
    password,
    state: runnerState.fromWord(text('KOI_STATE'), 'KOI_STATE'),
    promoted: text('KOI_IS_PROMOTED') === '1',
    epoch: BigInt(text('KOI_EPOCH')),
    master:
      text('KOI_MASTER') === ''
        ? undefined
        : { name: text('KOI_MASTER'), address: text('KOI_MASTER_ADDRESS') },
    masterEpoch: BigInt(text('KOI_MASTER_EPOCH')),
    masterPromotedIn: BigInt(text('KOI_MASTER_PROMOTED_IN')),
    masterPromoted: text('KOI_MASTER_PROMOTED').split('\n').filter(Boolean),
    members: hosts('KOI_MEMBERS'),
    memberSources: hosts('KOI_MEMBER_SOURCES'),
    electors: hosts('KOI_ELECTORS'),
    reason:
      text('KOI_REASON') === ''
        ? Reason.UNSPECIFIED
        : takedownReason.fromWord(text('KOI_REASON'), 'KOI_REASON'),
    successor: text('KOI_SUCCESSOR'),
    mayStepDown: text('KOI_MAY_STEP_DOWN') === '1',
    beginsMaintenance: text('KOI_BEGINS_MAINTENANCE') === '1',
    timeLimit: durationToWire(Number(text('KOI_TIME') || DEFAULT_TIME)),
    timeFixed: text('KOI_TIME_SET') === '1',
    value: text('KOI_VALUE'),
    valueKept: text('KOI_KEPT') === '1',
    seal: text('KOI_SEAL') === '1',
    lastPromotion: BigInt(text('KOI_LAST_PROMOTION')),
    inSync:
      text('KOI_IN_SYNC_NUMBER') === ''
        ? undefined
        : {
            number: BigInt(text('KOI_IN_SYNC_NUMBER')),
            members: words('KOI_IN_SYNC'),
            next: words('KOI_IN_SYNC_NEXT'),
            commits: commitPolicy.fromWord(text('KOI_IN_SYNC_COMMITS'), 'KOI_IN_SYNC_COMMITS'),
          },
    needed:
      text('KOI_DATA_NEEDED') === ''
        ? undefined
        : { data: text('KOI_DATA_NEEDED'), host: text('KOI_DATA_HOST') },
    programReplaced,
  };
}

/** Parses a host such as "a=192.0.2.1". */
function hostIn(word: string) {
  const [name = '', address = ''] = word.split('=');
  return { name, address };
}

function settingMessages(settings: readonly Setting[], variables: Variables) {
  const messages: Record<string, SettingMessage> = {};
  for (const setting of settings) {
    const value = valueOfSetting(setting, variables);
    if (value !== undefined) messages[setting.name] = settingMessage(value, setting);
  }
  return messages;
}

function settingMessage(value: SettingValue, setting: Setting): SettingMessage {
  if (typeof value === 'string') return { value: { case: 'text', value } };
  if (typeof value === 'boolean') return { value: { case: 'boolean', value } };
  if (typeof value !== 'number') {
    const values = value.map((one) => settingMessage(one, setting));
    return { value: { case: 'list', value: { values } } };
  }
  return setting.type === 'duration'
    ? { value: { case: 'duration', value: durationToWire(value) } }
    : { value: { case: 'number', value } };
}

/**
 * Reads the first line of a password file. If that fails, the message has no text: the agent itself reports what it
 * cannot do without a password.
 */
function passwordIn(file: string): MessageInitShape<typeof PasswordSchema> {
  try {
    using path = new GuardedPath(file);
    return { text: path.read().bytes.toString().split('\n', 1).join() };
  } catch (error) {
    return { behindForeignLink: error instanceof ForeignLinkError };
  }
}
