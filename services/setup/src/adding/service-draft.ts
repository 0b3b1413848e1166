// Decides the name and the place of a new service, and writes its koi-service.yaml. A service that exists counts as it
// is, so that a command continues with the decisions of the one that was interrupted.

import { basename } from 'node:path';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { folderOfGroup } from '@koi/lib/base/group-name';
import { tidyPath } from '@koi/lib/services/file-directories';
import {
  type AgentFacts,
  type Catalog,
  type InstalledService,
  listIn,
  textIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { fullTimerName, fullUnitName } from '@koi/lib/services/unit-name';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import { notAChoice } from '@koi/lib/settings/setting';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { Document, isCollection, visit } from 'yaml';
import { filesName, requireFilesSettings } from './files-draft.ts';
import { usualPriority } from './start-order.ts';
import { differingSettings, missingSetting, readTypedSettings } from './typed-settings.ts';
import { requireVolumeSettings, volumeName } from './volume-draft.ts';

export const HOW_TO_CHANGE =
  'run `koi-setup fetch-services DIR`, edit the files, and run `koi-setup copy-services DIR`';

/** The setting after which a service of these agents is named. */
const NAMED_AFTER: Readonly<Record<string, string>> = {
  'systemd-unit': 'unit',
  'systemd-timer': 'unit',
  command: 'command',
  ocf: 'resource-agent',
};

/** The koi-service.yaml of a service that `apply` adds. The hosts get it exactly as it is. */
export interface DescribedFile {
  readonly text: string;
  readonly settings: Written;
  /** Whether the user has named the service with --create. */
  readonly mayCreate: boolean;
}

/** The arguments and options of `add-service` that describe the service. */
export interface ServiceArguments {
  readonly agent: string;
  /** The arguments SETTING=VALUE. */
  readonly words: readonly string[];
  readonly name?: string | undefined;
  readonly group?: string | undefined;
  readonly priority?: number | undefined;
  readonly described?: DescribedFile | undefined;
}

/** The new service, as far as it is decided before the hosts' inventories are known. */
export interface Draft {
  readonly agent: AgentFacts;
  readonly name: string;
  readonly group: string;
  readonly priority: number | undefined;
  /** The settings, except for those that the hosts' inventories will supply. */
  readonly settings: Written;
  /** The service as some hosts have it already. */
  readonly existing: InstalledService | undefined;
  /** Present only if no host has the service yet. */
  readonly described?: DescribedFile | undefined;
  /** The other services of the cluster. */
  readonly others: readonly InstalledService[];
}

/** Returns the services that use this agent. */
export function withAgent(services: readonly InstalledService[], agent: string) {
  return services.filter(({ written }) => written['agent'] === agent);
}

function agentIn(catalogs: readonly Catalog[], wanted: string): AgentFacts {
  const agent = catalogs.find((catalog) => catalog.agent !== undefined)?.agent;
  if (agent !== undefined) return agent;
  const names = [...new Set(catalogs.flatMap(({ agents }) => agents))];
  const local = `${LOCAL_PREFIX}${wanted}`;
  const hints = names.includes(local) ? [`to use your own agent, write ${local}`] : [];
  throw misused(`the agent ${notAChoice(wanted, names)}`, ...hints);
}

/** Returns the service's default name, from its agent or from the unit or program that it runs. */
function usualName(agent: AgentFacts, typed: Written): string {
  const setting = NAMED_AFTER[agent.name];
  if (setting === undefined) return agent.name === 'virtual-ip' ? 'address' : basename(agent.name);
  const [value] = listIn(typed, setting);
  if (value === undefined) throw missingSetting(agent, setting);
  return basename(value, '.service')
    .replace(/\.timer$/, '-timer')
    .toLowerCase()
    .replaceAll(/[^\w@-]|(?<=^\d{1,2})-/g, '_');
}

/**
 * Returns the PostgreSQL service among `others` that a pooler with these settings serves. Throws unless exactly one
 * matches.
 */
export function pooledService(settings: Written, others: readonly InstalledService[]) {
  const all = withAgent(others, 'postgresql');
  const named = textIn(settings, 'service');
  const [service, second] = all.filter(({ name }) => named === '' || name === named);
  if (service !== undefined && second === undefined) return service;
  if (all.length === 0)
    throw refused(
      'the cluster has no PostgreSQL service',
      'run `koi-setup add-service postgresql` first',
    );
  const names = all.map(({ name }) => name).join(', ');
  throw refused(
    `the cluster has several PostgreSQL services: ${names}`,
    'choose one with service=NAME',
  );
}

/** Appends `.service` or `.timer` to unit names without a suffix, which systemd accepts too. */
function withUnitSuffixes(agent: string, typed: Written): Written {
  if (agent === 'systemd-timer' && 'unit' in typed)
    return { ...typed, unit: fullTimerName(textIn(typed, 'unit')) };
  const units = agent === 'systemd-unit' ? ['unit', 'base-unit'] : [];
  const given = units.filter((name) => name in typed);
  return {
    ...typed,
    ...Object.fromEntries(given.map((one) => [one, fullUnitName(textIn(typed, one))])),
  };
}

/** Throws if the hosts' existing copies of the service, `all`, differ from each other or from the command line. */
function requireSame(
  wish: ServiceArguments,
  agent: AgentFacts,
  typed: Written,
  all: InstalledService[],
): void {
  const [existing] = all;
  if (existing === undefined) return;
  const { name, group, priority, written } = existing;
  const change = `to change it, ${HOW_TO_CHANGE}`;
  const rename = 'to add another service, give it a name with --name';
  if (written['agent'] !== agent.name)
    throw refused(
      `a service named ${name} already exists, and does not use the agent ${agent.name}`,
      rename,
    );
  const partsOf = (one: InstalledService) => [one.group, one.priority, one.written];
  if (all.some((one) => !deepEqual(partsOf(one), partsOf(existing))))
    throw refused(
      `the service ${name} already exists, and differs between the hosts`,
      change,
      rename,
    );
  const differing = [
    ...differingSettings(agent, typed, withUnitSuffixes(agent.name, written)),
    ...((wish.group ?? group) === group ? [] : ['--group']),
    ...((wish.priority ?? priority) === priority ? [] : ['--priority']),
  ];
  if (differing.length > 0)
    throw refused(
      `the service ${name} already exists with a different ${differing.join(', ')}`,
      change,
      rename,
    );
}

/** Returns a default path, named after the service, for each password file that the agent requires. */
function usualPasswords({ settings, passwords }: AgentFacts, service: string): Written {
  const needed = settings.filter(({ name, required }) => required && passwords.includes(name));
  const endingOf = (setting: string) => setting.replace(/-?file$/, '');
  return Object.fromEntries(
    needed.map(({ name }) => [name, `/etc/koi/${service}.${endingOf(name) || 'password'}`]),
  );
}

/**
 * Decides a new service's name, group, priority and settings from the command line and the hosts' catalogs. An existing
 * service of that name is taken as it is. Throws if it contradicts the command line.
 */
export function draftService(wish: ServiceArguments, catalogs: readonly Catalog[]): Draft {
  const agent = agentIn(catalogs, wish.agent);
  let typed = withUnitSuffixes(agent.name, readTypedSettings(wish.words, agent));
  const all = catalogs.flatMap(({ services }) => services);
  const isFiles = agent.name === 'files';
  const isVolume = agent.name === 'drbd';
  const name =
    wish.name ??
    (isFiles ? filesName(typed, all) : isVolume ? volumeName(typed, all) : usualName(agent, typed));
  const copies = all.filter((one) => one.name === name);
  const others = [...new Map(all.map((one) => [one.name, one])).values()].filter(
    (one) => one.name !== name,
  );
  if (isVolume && 'directory' in typed)
    typed = { ...typed, directory: tidyPath(textIn(typed, 'directory')) };
  requireSame(wish, agent, typed, copies);
  const [existing] = copies;
  if (existing !== undefined) {
    const { group, priority, written } = existing;
    return { agent, name, group, priority, settings: { ...typed, ...written }, existing, others };
  }
  const { described } = wish;
  if (described !== undefined) typed = withUnitSuffixes(agent.name, described.settings);
  if (isFiles) requireFilesSettings(typed, others);
  if (isVolume) requireVolumeSettings(agent, typed, others);
  const pooled = agent.name === 'pgbouncer' ? pooledService(typed, others) : undefined;
  const group = wish.group ?? pooled?.group ?? '';
  if (pooled !== undefined && pooled.group !== group)
    throw refused(`a pooler must be in the same group as ${pooled.name}`, 'leave out --group');
  if (described !== undefined)
    return {
      agent,
      name,
      group,
      priority: wish.priority,
      settings: typed,
      existing,
      described,
      others,
    };
  const neighbours = others.filter((one) => one.group === group);
  const priority = wish.priority ?? usualPriority(agent.name, neighbours, typed);
  const settings = { ...usualPasswords(agent, name), ...typed };
  return { agent, name, group, priority, settings, existing, others };
}

/** The service's directory, relative to the services directory. */
export function pathOf({ name, group, priority }: Draft): string {
  const entry = priority === undefined ? name : `${String(priority).padStart(2, '0')}-${name}`;
  return group === '' ? entry : `${folderOfGroup(group)}/${entry}`;
}

/**
 * Returns the text of the service's koi-service.yaml. An existing service keeps its text. `settings`: the typed ones,
 * and those that were found. Throws if a required one is missing.
 */
export function serviceTextOf({ agent, existing, described }: Draft, settings: Written): string {
  const given = existing ?? described;
  if (given !== undefined) return given.text;
  const missing = agent.settings.find(({ name, required }) => required && !(name in settings));
  if (missing !== undefined) throw missingSetting(agent, missing.name);
  const own = agent.settings.filter(({ name }) => name in settings);
  const sections = Object.entries({
    ...settings,
    status: { ...Object(agent.status), ...Object(settings['status']) },
  }).filter(([, value]) => value.constructor === Object && Object.keys(value).length > 0);
  const entries = [['agent', agent.name], ...own.map(({ name }) => [name, settings[name]])];
  // This schema keeps every value as it is written.
  const document = new Document(Object.fromEntries([...entries, ...sections]), {
    schema: 'failsafe',
  });
  visit(document, {
    Pair(_key, { value }) {
      if (isCollection(value)) value.flow = true;
    },
  });
  return document.toString({ lineWidth: 0 });
}
