// Reads the koi-service.yaml of a service: the agent whose scripts it uses, that agent's settings, the rules for its
// status and its failures, timeouts, and what must be the same on all hosts.

import { dirname } from 'node:path';
import * as v from 'valibot';
import type { SameSetting } from '../base/service-action.ts';
import {
  ACTIONS,
  type Action,
  CHECKED_ROLES,
  type FailurePolicy,
  type StatusRule,
} from '../base/service-action.ts';
import type { Duration } from '../base/time.ts';
import { ConfigError } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import {
  duration,
  flag,
  integer,
  nearest,
  optionalSection,
  section,
} from '../config/config-value.ts';
import { type Agent, readAgent } from './agent-file.ts';
import {
  type AgentFolders,
  type AgentPlace,
  findAgents,
  LOCAL_PREFIX,
  localAgentVariables,
} from './agent-folders.ts';
import { type AgentTraits, readTraits } from './agent-traits.ts';
import { checkSetting } from './check-setting.ts';
import { hashOfAgent, localActionsIn } from './local-agent.ts';
import { readRanges } from './number-ranges.ts';
import { sameSetting } from './same-setting.ts';
import { notAChoice, valueSchema, variableOf } from './setting.ts';
import { digestOf } from './setting-digests.ts';
import { hasRole } from './shipped-agents.ts';
import { defaultPostgresCluster, leavesClusterOpen } from './usual-cluster.ts';

/** The name of this file in a service's directory. */
export const SERVICE_FILE = 'koi-service.yaml';

/** How many bytes all settings of a service can have: each script gets them, and koi-runner's record contains them. */
const TEXTS_MAX = 8_192;

/** The limit of `status.fall` and `status.rise`. More results in a row would make no sense. */
const ANSWERS_MAX = 1_000;

/** The limit of `failed.restarts`. These restarts follow each other without a pause. */
const RESTARTS_MAX = 100;

export interface ServiceSettings {
  /** The directory of its agent; empty: the service uses only the scripts in its own directory. */
  readonly agent: string;
  /** Absent: koi ships the agent. */
  readonly isLocalAgent?: boolean;
  /** The scripts that a local agent had when these settings were read. */
  readonly localActions?: readonly Action[];
  /** Environment variables of the scripts, by name: `KOI_SET_…`, and two more for a local agent. */
  readonly variables: Readonly<Record<string, string>>;
  /** The settings that a running service keeps until its restart: their variables, by their names. */
  readonly restart?: Readonly<Record<string, string>>;
  /** Whether nothing runs on a standby, so that the settings in `restart` need no restart there. */
  readonly isIdleStandby?: boolean;
  /** S1: its agent's part in a suspension. Absent: it is unknown, as for every local agent. */
  readonly suspension?: NonNullable<AgentTraits['suspension']>;
  /** Words `NAME=DIGEST` by which hosts compare their settings. */
  readonly digests?: string;
  readonly status: StatusRule;
  /** The keys `failed.restarts` and `failed.failover`. Absent: the file has neither. */
  readonly onFailure?: FailurePolicy;
  /** Absent: it names no package and no path. */
  readonly same?: SameSetting;
  /** The timeouts of scripts. For the other scripts, those of koi.yaml are used. */
  readonly timeouts: Readonly<Partial<Record<Action, Duration>>>;
}

const timeout = v.optional(duration(1));
const answers = v.optional(integer(1, ANSWERS_MAX));
const limit = optionalSection({ timeout });

/** Keys that any service can have. */
const COMMON = {
  agent: v.optional(v.unknown()),
  status: optionalSection({
    every: v.optional(duration(100)),
    fall: answers,
    rise: answers,
    master: v.optional(checkSetting),
    standby: v.optional(checkSetting),
    timeout,
  }),
  start: limit,
  stop: limit,
  promote: limit,
  demote: limit,
  failed: optionalSection({
    restarts: v.optional(integer(0, RESTARTS_MAX)),
    failover: v.optional(flag),
    timeout,
  }),
  'before-demote': limit,
  'master-changed': limit,
  'before-switchover': limit,
  'master-promoted': limit,
} satisfies Record<Action | 'agent', v.GenericSchema>;

type Common = { readonly [Key in Action]: v.InferOutput<(typeof COMMON)[Key]> };

/** Reads and checks a koi-service.yaml. Rejects with a `ConfigError` that lists its problems, or those of its agent. */
export async function readServiceFile(
  file: string,
  agents: AgentFolders,
): Promise<ServiceSettings> {
  return parseServiceFile(await readConfigText(file, { regularFileOnly: true }), file, agents);
}

/**
 * Parses the text of a koi-service.yaml, checks it against its agent's files, and returns the service's settings.
 * Rejects with a `ConfigError` that lists its problems, or those of its agent.
 */
export async function parseServiceFile(
  written: string,
  file: string,
  agents: AgentFolders,
): Promise<ServiceSettings> {
  const source = new ConfigSource(written, file);
  // Some editors empty a file before they save it. The settings must not disappear in that moment.
  if (source.content === null) {
    throw new ConfigError([source.atKey([], 'is empty: delete the file, or write {} in it')]);
  }
  const place = await agentIn(source, agents);
  if (place === undefined) checkAgentNotMissing(source);
  const agent = place && { ...(await readAgent(place.folder)), name: place.name };
  const { settings = [] } = agent ?? {};
  const folder = dirname(file);
  const traits = agent && (await readTraits(agent.folder, settings));
  checkRefusals(source, settings, traits?.refuses);
  const ranges = agent && (await readRanges(agent.folder, settings));
  const own = settings.map((setting) => {
    const schema = valueSchema({ ...setting, range: ranges?.get(setting.name) }, folder);
    return [setting.name, setting.required ? v.optional(schema, '') : v.optional(schema)] as const;
  });
  // A local agent may have had a setting `same` before koi had that key.
  const schema = section({ same: v.nullish(sameSetting), ...Object.fromEntries(own), ...COMMON });
  const hint =
    agent === undefined ? '. If it is a setting of an agent, add the line `agent: NAME`' : '';
  const content: Readonly<Record<string, unknown>> = checkedContent(source, schema, hint);
  const isOpen = agent?.name === 'postgresql' && leavesClusterOpen(content);
  const found: typeof content = isOpen
    ? { ...content, cluster: await defaultPostgresCluster() }
    : content;
  const variables = Object.fromEntries(
    settings.map((one) => [variableOf(one), String(found[one.name] ?? one.unset)]),
  );
  const size = Buffer.byteLength(Object.values(variables).join(''));
  if (size > TEXTS_MAX) {
    const text = `has ${size} bytes of settings, but at most ${TEXTS_MAX} are allowed: move some into a separate file`;
    throw new ConfigError([source.atKey([], text)]);
  }
  // Settings can have any other name, which hides the types of these keys.
  const common = found as Common;
  const { timeout: _, ...status } = common.status;
  const { timeout: __, ...onFailure } = common.failed;
  checkPolicy(source, agent?.name ?? '', onFailure, status);
  const timeouts = ACTIONS.map((action) => [action, common[action].timeout] as const);
  const service = {
    agent: agent?.folder ?? '',
    variables,
    ...(agent && traits && traitsOf(agent, traits, variables)),
    // The protocol relies on what koi's own agents do in a suspension, so a local agent cannot claim a part.
    ...(traits?.suspension && !place?.isLocal && { suspension: traits.suspension }),
    status,
    ...(Object.keys(onFailure).length > 0 && { onFailure }),
    ...sameIn(found),
    timeouts: Object.fromEntries(timeouts.filter(([, time]) => time !== undefined)),
  };
  return withCheckDigests(place?.isLocal ? await withLocalAgent(service) : service);
}

/** Returns the key `same`, unless it names nothing, or is the setting of an agent, which is a text. */
function sameIn(content: Readonly<Record<string, unknown>>): Pick<ServiceSettings, 'same'> {
  const { packages = [], paths = [] }: Partial<SameSetting> = Object(content['same']);
  return packages.length + paths.length === 0 ? {} : { same: { packages, paths } };
}

/** Adds the checks and the key `same` to the settings that hosts compare. */
function withCheckDigests(service: ServiceSettings): ServiceSettings {
  const { status, same, digests = '' } = service;
  const words = CHECKED_ROLES.filter((role) => status[role]).map(
    (role) => `status.${role}=${digestOf(JSON.stringify(status[role]))}`,
  );
  if (same !== undefined) words.push(`same=${digestOf(JSON.stringify(same))}`);
  return words.length === 0
    ? service
    : { ...service, digests: [digests, ...words].join(' ').trim() };
}

async function withLocalAgent(service: ServiceSettings): Promise<ServiceSettings> {
  const { agent, variables, digests } = service;
  return {
    ...service,
    isLocalAgent: true,
    localActions: await localActionsIn(agent),
    variables: { ...variables, ...localAgentVariables() },
    digests: `${digests} agent-files=${digestOf(await hashOfAgent(agent))}`,
  };
}

/** F3, K1: refuses the keys for failures and checks if the agent replicates data. */
function checkPolicy(
  source: ConfigSource,
  agent: string,
  policy: FailurePolicy,
  status: StatusRule,
): void {
  if (!hasRole(agent, 'database', 'files', 'volume')) return;
  const text =
    `cannot be used with the agent ${agent}, ` +
    "because koi must compare the hosts' data after a failure: remove this key";
  const problems = Object.keys(policy).map((key) => source.atKey(['failed', key], text));
  const misplaced = `cannot be used with the agent ${agent}: move this key to the application's service`;
  for (const role of CHECKED_ROLES)
    if (status[role]) problems.push(source.atKey(['status', role], misplaced));
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Throws if the file has settings that the agent's traits refuse. A setting with its default counts as not set. */
function checkRefusals(
  source: ConfigSource,
  known: Agent['settings'],
  refusals: AgentTraits['refuses'] = [],
): void {
  const written: Readonly<Record<string, unknown>> = Object(source.content);
  const isSet = (name: string) => {
    if (written[name] === undefined) return false;
    const setting = known.find((one) => one.name === name);
    return (
      !setting || v.safeParse(valueSchema(setting, '/'), written[name]).output !== setting.unset
    );
  };
  const problems = refusals
    .filter(({ settings }) => settings.every(isSet))
    .map(({ settings: [name = '', ...others], why }) => {
      const together = others.length === 0 ? '' : ` with ${others.join(' and ')}`;
      return source.atKey([name], `cannot be used${together}: ${why}`);
    });
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Returns the settings that need a restart, whether a standby is idle, and the digests that hosts compare. */
function traitsOf(agent: Agent, traits: AgentTraits, variables: ServiceSettings['variables']) {
  const textOf = (name: string) => variables[variableOf({ name })] ?? '';
  const { restart, 'idle-standby': idle } = traits;
  const given = agent.settings.filter(({ name, unset }) => textOf(name) !== unset);
  const digests = given.map(({ name }) => `${name}=${digestOf(textOf(name))}`);
  const kept = agent.settings.filter(({ name }) => restart.includes(name));
  return {
    restart: Object.fromEntries(kept.map((one) => [one.name, variableOf(one)])),
    isIdleStandby:
      idle !== undefined && Object.entries(idle).every(([name, text]) => textOf(name) === text),
    digests: [`agent=${digestOf(agent.name)}`, ...digests].join(' '),
  };
}

/** The agent that a file names. Its settings are unknown without it, so a wrong name is refused at once. */
async function agentIn(
  source: ConfigSource,
  agents: AgentFolders,
): Promise<AgentPlace | undefined> {
  const { agent }: { readonly agent?: unknown } = Object(source.content);
  if (agent === undefined) return undefined;
  const places = await findAgents(agents);
  const place = places.find(({ name }) => name === agent);
  if (place !== undefined) return place;
  const names = places.map(({ name }) => name);
  throw new ConfigError([source.atValue(['agent'], whyNoAgent(agent, names, agents))]);
}

/**
 * Throws if a file without an agent seems to have an agent's settings. Those are single values or lists, whereas the
 * common keys are sections. A misspelt section is left to the schema, which suggests the right key.
 */
function checkAgentNotMissing(source: ConfigSource): void {
  if (typeof source.content !== 'object' || Array.isArray(source.content)) return;
  const unknown = Object.entries(Object(source.content)).filter(
    ([key]) => key !== 'same' && !Object.hasOwn(COMMON, key),
  );
  const misspelt = unknown.find(([key]) => nearest(key, ['agent']) !== undefined);
  if (misspelt !== undefined) {
    throw new ConfigError([
      source.atKey([misspelt[0]], 'is not a known key: did you mean "agent"?'),
    ]);
  }
  const setting = unknown.find(([, value]) => typeof value !== 'object' || Array.isArray(value));
  if (setting === undefined) return;
  const text =
    'is not a known key. The line `agent:` is probably missing: add `agent: NAME`. ' +
    'Run `koi-admin agents` to list the agents';
  throw new ConfigError([source.atKey([setting[0]], text)]);
}

function whyNoAgent(written: unknown, names: readonly string[], agents: AgentFolders): string {
  if (names.length === 0) return `cannot be used: there are no agents in ${agents.shipped}`;
  const local = `${LOCAL_PREFIX}${written}`;
  if (names.includes(local))
    return `is not one of koi's built-in agents: write ${local} to use the one in ${agents.local}`;
  const place = String(written).startsWith(LOCAL_PREFIX)
    ? ` (local agents are directories in ${agents.local})`
    : '';
  return `${notAChoice(written, names)}${place}`;
}
