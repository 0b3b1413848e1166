// Answers the two questions of `add-service` about this host. It changes nothing.

import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fromJsonString } from '@bufbuild/protobuf';
import { GetLocalResponseSchema } from '@koi/gen/koi/local/v1/local_service_pb';
import { groupOfFolder } from '@koi/lib/base/group-name';
import type { Config } from '@koi/lib/config/config';
import { contentIfValid } from '@koi/lib/config/yaml-parser';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import type { AgentFacts, Catalog, Inventory, Written } from '@koi/lib/services/host-inventory';
import { digestOfPassword } from '@koi/lib/services/inventory-request';
import { parseName } from '@koi/lib/services/service-entry';
import { readAgent } from '@koi/lib/settings/agent-file';
import { type AgentPlace, agentFoldersOf, findAgents } from '@koi/lib/settings/agent-folders';
import { readTraits } from '@koi/lib/settings/agent-traits';
import { readRanges } from '@koi/lib/settings/number-ranges';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { configFailure } from '@koi/lib/terminal/config-choice';
import { supportFor } from '../agent-support.ts';
import { guardedText } from '../configuration/guarded-file.ts';
import { tryProgram } from '../own-host/local-programs.ts';
import { missingPackages } from '../own-host/needed-packages.ts';
import { installerHere, unfinishedPackages } from '../own-host/package-installer.ts';
import { serviceEntries } from '../own-host/service-entries.ts';
import { listeningPorts } from './server-inventory.ts';

/**
 * Parses the text of a koi-service.yaml, with all scalars as strings. Invalid YAML gives an empty object: a mistake in
 * another service's file is no reason to refuse the new one.
 */
export function parseWrittenSettings(text: string): Written {
  return Object(contentIfValid(text));
}

async function agentFactsOf({ name, folder }: AgentPlace): Promise<AgentFacts> {
  const { settings, example } = await readAgent(folder);
  const { names, needs } = await readTraits(folder, settings);
  const ranges = await readRanges(folder, settings);
  return {
    name,
    folder,
    settings: settings.map((setting) => ({ ...setting, range: ranges.get(setting.name) })),
    passwords: Object.keys(names).filter((setting) => names[setting] === 'password'),
    needs,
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

/** Returns the names of the services for which the local runner's bulletin has values. */
function rememberedServices(): readonly string[] {
  // It prints one line for each daemon that answers.
  const lines = tryProgram(['koi-admin', 'local', '-o', 'json']).out.split('\n').filter(Boolean);
  return lines
    .map((line) => fromJsonString(GetLocalResponseSchema, line, { ignoreUnknownFields: true }))
    .flatMap(({ runner, groups }) => [runner, ...groups])
    .flatMap((standing) => standing?.bulletin?.values.map(({ service }) => service) ?? []);
}

/**
 * Returns what this host has for a new service: its package manager, used ports, digests of its password files, and the
 * findings for the agent, such as servers.
 */
export async function inventoryOf(config: Config, question: InventoryQuestion): Promise<Inventory> {
  const found = await supportFor(question.agent).inventory?.(question, config);
  const needs =
    question.needs ??
    (await catalogOf(config.runner.servicesDirectory, question.agent)).agent?.needs;
  const missing = missingPackages(needs ?? {});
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
    ...found,
    packages: [...new Set([...missing, ...(found?.packages ?? [])])],
  };
}
