// Answers the two questions of `add-service` about this host. It changes nothing.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fromJsonString } from '@bufbuild/protobuf';
import { GetLocalResponseSchema } from '@koi/gen/koi/local/v1/local_service_pb';
import { groupOfFolder } from '@koi/lib/base/group-name';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import {
  type AgentFacts,
  type AgentInventory,
  type Catalog,
  type Inventory,
  listIn,
  textIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { digestOfPassword } from '@koi/lib/services/inventory-request';
import { parseName } from '@koi/lib/services/service-entry';
import { readAgent } from '@koi/lib/settings/agent-file';
import { type AgentPlace, agentFoldersOf, findAgents } from '@koi/lib/settings/agent-folders';
import { readTraits } from '@koi/lib/settings/agent-traits';
import { readRanges } from '@koi/lib/settings/number-ranges';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { configFailure } from '@koi/lib/terminal/config-choice';
import { parseDocument } from 'yaml';
import { guardedText } from '../configuration/guarded-file.ts';
import { accountOf, findProgram, tryProgram } from '../own-host/local-programs.ts';
import { installerHere, unfinishedPackages } from '../own-host/package-installer.ts';
import { serviceEntries } from '../own-host/service-entries.ts';
import { DATABASE_KINDS } from './database-kinds.ts';
import { providerObstacle } from './provider-inventory.ts';
import { databaseInventory, listeningPorts, poolerInventory } from './server-inventory.ts';
import { timerFindings } from './timer-takeover.ts';
import { unitFindings } from './unit-inventory.ts';

/**
 * Parses the text of a koi-service.yaml, with all scalars as strings. Invalid YAML gives an empty object: a mistake in
 * another service's file is no reason to refuse the new one.
 */
export function parseWrittenSettings(text: string): Written {
  const document = parseDocument(text, { schema: 'failsafe' });
  return document.errors.length === 0 ? Object(document.toJS()) : {};
}

async function agentFactsOf({ name, folder }: AgentPlace): Promise<AgentFacts> {
  const { settings, example } = await readAgent(folder);
  const { names } = await readTraits(folder, settings);
  const ranges = await readRanges(folder, settings);
  return {
    name,
    folder,
    settings: settings.map((setting) => ({ ...setting, range: ranges.get(setting.name) })),
    passwords: Object.keys(names).filter((setting) => names[setting] === 'password'),
    status: parseWrittenSettings(example)['status'],
  };
}

/** Lists this host's agents and the services in `directory`, and describes the agent `wanted` if the host has it. */
export async function catalogOf(directory: string, wanted: string): Promise<Catalog> {
  const places = await findAgents(agentFoldersOf(directory));
  const place = places.find(({ name }) => name === wanted);
  const agent =
    place &&
    (await agentFactsOf(place).catch((error) =>
      Promise.reject(configFailure(place.folder, error)),
    ));
  const services = (existsSync(directory) ? serviceEntries(directory) : []).map(
    ({ name, path }) => {
      const file = join(directory, path, SERVICE_FILE);
      const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
      const { priority } = parseName(basename(path));
      const group = groupOfFolder(dirname(path)) ?? '';
      return { name, group, priority, text, written: parseWrittenSettings(text) };
    },
  );
  return { agents: places.map(({ name }) => name), agent, services, knowsFailureKeys: true };
}

/** Returns this host's network interfaces, and what it lacks for a virtual address. */
function addressFindings({ settings }: InventoryQuestion): AgentInventory {
  const addresses = networkInterfaces();
  // `networkInterfaces` omits the interfaces without an address.
  const all = existsSync('/sys/class/net') ? readdirSync('/sys/class/net') : [];
  const names = new Set([...Object.keys(addresses), ...all]);
  const networksOf = (name: string) => addresses[name]?.flatMap(({ cidr }) => cidr ?? []) ?? [];
  const isApt = installerHere() === 'apt-get';
  return {
    obstacle: providerObstacle(textIn(settings, 'provider')),
    interfaces: Object.fromEntries([...names].map((name) => [name, networksOf(name)])),
    packages: [
      ...(findProgram('ip') ? [] : [isApt ? 'iproute2' : 'iproute']),
      ...(findProgram('perl') ? [] : ['perl']),
    ],
  };
}

function dnsFindings(): AgentInventory {
  if (findProgram('dig') && findProgram('nsupdate')) return {};
  return { packages: [installerHere() === 'apt-get' ? 'bind9-dnsutils' : 'bind-utils'] };
}

function commandFindings({ settings }: InventoryQuestion): AgentInventory {
  const [program = ''] = listIn(settings, 'command');
  const user = textIn(settings, 'user');
  // A relative path starts at the working directory.
  const isRelative = /^[^/].*\//.test(program);
  if (program !== '' && !isRelative && findProgram(program) === undefined) {
    const remedy = program.includes(' ')
      ? 'give each argument as a separate command='
      : 'install it';
    return { obstacle: `the program ${program} was not found: ${remedy}` };
  }
  const isKnown = user === '' || accountOf('passwd', user) !== undefined;
  return isKnown ? {} : { obstacle: `the user ${user} does not exist: create it` };
}

function ocfFindings({ settings }: InventoryQuestion): AgentInventory {
  const top = '/usr/lib/ocf/resource.d';
  const name = textIn(settings, 'resource-agent');
  if (existsSync(join(top, name))) return {};
  const isPackaged = name.startsWith('heartbeat/') && !existsSync(join(top, 'heartbeat'));
  return isPackaged
    ? { packages: ['resource-agents'] }
    : { obstacle: `there is no resource agent ${name} in ${top}` };
}

const FINDERS: Readonly<Record<string, (question: InventoryQuestion) => AgentInventory>> = {
  'virtual-ip': addressFindings,
  dns: dnsFindings,
  'systemd-unit': unitFindings,
  'systemd-timer': timerFindings,
  command: commandFindings,
  ocf: ocfFindings,
};

/** Returns the names of the services for which the local runner's bulletin has values. */
function rememberedServices(): readonly string[] {
  // It prints one line for each daemon that answers.
  const lines = tryProgram(['koi-admin', 'local', '-o', 'json']).out.split('\n').filter(Boolean);
  return lines
    .map((line) => fromJsonString(GetLocalResponseSchema, line, { ignoreUnknownFields: true }))
    .flatMap(({ runner, groups }) => [runner, ...groups])
    .flatMap((standing) => standing?.bulletin?.values.map(({ service }) => service) ?? []);
}

async function agentInventoryOf(directory: string, question: InventoryQuestion) {
  const kind = DATABASE_KINDS[question.agent];
  if (kind !== undefined) return await databaseInventory(directory, question, kind);
  if (question.agent === 'pgbouncer') return await poolerInventory(directory, question);
  return FINDERS[question.agent]?.(question);
}

/**
 * Returns what this host has for a new service: its package manager, used ports, digests of its password files, and the
 * findings for the agent, such as servers. `directory`: the services directory.
 */
export async function inventoryOf(
  directory: string,
  question: InventoryQuestion,
): Promise<Inventory> {
  const passwords = question.passwords.flatMap((file) => {
    const digest = digestOfPassword(guardedText(file));
    return digest === undefined ? [] : [[file, digest]];
  });
  return {
    installer: installerHere(),
    unfinished: unfinishedPackages(),
    remembered: rememberedServices(),
    ports: listeningPorts(),
    passwords: Object.fromEntries(passwords),
    ...(await agentInventoryOf(directory, question)),
  };
}
