// Reads an agent's optional `hosts.yaml`, which says which of its settings name hosts, and checks those names. Only
// commands do that: koi-runner never refuses a service for a name, since hosts come and go while it runs.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { otherForms } from '../base/host-names.ts';
import { NAME_PATTERN } from '../base/name-pattern.ts';
import type { Config } from '../config/config.ts';
import { electorHosts } from '../config/config-address.ts';
import type { ConfigProblem } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { nearest, sectionOf, wanted } from '../config/config-value.ts';
import { readAgent } from './agent-file.ts';
import { type Setting, variableOf } from './setting.ts';

const HOSTS_FILE = 'hosts.yaml';

/** When the named host must exist: always, until the service has run, or only later. */
const NEEDS = ['always', 'at-first', 'later'] as const;

export type HostNeed = (typeof NEEDS)[number];

/** What a daemon knows beyond koi.yaml. */
export interface ClusterHosts {
  /** The names of all hosts, including those without a vote. */
  readonly names: readonly string[];
  /** Whether the service has had a master. */
  readonly hasRun: boolean;
}

type ListedHosts = Pick<Config, 'name' | 'electors'>;

/**
 * Reads an agent's hosts.yaml, and maps each setting that names hosts to when those hosts must exist. Empty without the
 * file. Rejects with a `ConfigError` that lists its problems.
 */
export async function readHostSettings(
  folder: string,
  settings: readonly Setting[],
): Promise<ReadonlyMap<string, HostNeed>> {
  const file = join(folder, HOSTS_FILE);
  if (!existsSync(file)) return new Map();
  const isText = (name: string) => settings.some((one) => one.name === name && one.type === 'text');
  const setting = v.pipe(v.string(), v.check(isText, 'is not a text setting in agent.yaml'));
  const need = v.picklist(NEEDS, wanted(`one of ${NEEDS.join(', ')}`));
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  const schema = sectionOf(setting, need, 'a section of settings');
  return new Map(Object.entries(checkedContent(source, schema)));
}

/**
 * Returns errors and warnings for the settings in a koi-service.yaml that name unknown hosts. `ask` fetches the
 * cluster's hosts from a daemon. It is called only for a name that koi.yaml lacks, and returns undefined if no daemon
 * knows the hosts.
 */
export async function checkHostNames(
  file: string,
  { agent, variables }: { agent: string; variables: Readonly<Record<string, string>> },
  config: ListedHosts,
  ask: () => Promise<ClusterHosts | undefined>,
) {
  const found: Record<Finding['kind'], ConfigProblem[]> = { errors: [], warnings: [] };
  if (agent === '') return found;
  const { settings } = await readAgent(agent);
  const needs = await readHostSettings(agent, settings);
  const unlisted = settings
    .flatMap((setting) => {
      const need = needs.get(setting.name);
      const names = namesIn(variables[variableOf(setting)] ?? '', setting.many);
      return need === undefined ? [] : names.map((one) => ({ ...one, key: setting.name, need }));
    })
    .filter(({ name }) => !listedNames(config).includes(name));
  if (unlisted.length === 0) return found;
  const cluster = await ask();
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  for (const { key, index, name, need } of unlisted) {
    const finding = judgeHostName(name, need, config, cluster);
    const path = source.has([key, index]) ? [key, index] : [key];
    if (finding !== undefined) found[finding.kind].push(source.atValue(path, finding.text));
  }
  return found;
}

/**
 * Returns the host names in a setting, each with the index of its entry. An entry of a list may have several names:
 * `read-replicas: d e`.
 */
function namesIn(text: string, isList: boolean) {
  return text.split('\n').flatMap((entry, index) => {
    const names = isList ? entry.split(/\s+/) : [entry];
    return names.filter((name) => name !== '').map((name) => ({ name, index }));
  });
}

function listedNames({ name, electors }: ListedHosts): readonly string[] {
  return [name, ...electors.map((elector) => elector.name)];
}

interface Finding {
  readonly kind: 'errors' | 'warnings';
  readonly text: string;
}

/**
 * Returns an error or a warning if a setting names a host that the cluster does not have. Returns undefined if the host
 * is known, or no longer matters. `cluster` is undefined if only koi.yaml is known.
 */
export function judgeHostName(
  name: string,
  need: HostNeed,
  config: ListedHosts,
  cluster: ClusterHosts | undefined,
): Finding | undefined {
  const known = [...new Set([...listedNames(config), ...(cluster?.names ?? [])])].sort();
  if (known.includes(name) || (need === 'at-first' && cluster?.hasRun)) return undefined;
  const cause = `there is no host named ${name} (the hosts are ${known.join(', ')})`;
  const owners = electorHosts(config.electors).filter(({ host }) => host === name);
  const meant = [...otherForms(name, known), ...owners.map((owner) => owner.name)];
  if (meant.length > 0)
    return { kind: 'errors', text: `${cause}: did you mean ${[...new Set(meant)].join(' or ')}?` };
  if (!NAME_PATTERN.test(name))
    return { kind: 'errors', text: `${cause}: write a host's name, and a list as [a, b]` };
  if (cluster === undefined) {
    const text = `koi.yaml lists no host named ${name} (it lists ${known.join(', ')})`;
    return {
      kind: 'warnings',
      text: `${text}, and no daemon could be asked about hosts that do not vote`,
    };
  }
  if (need === 'later')
    return { kind: 'warnings', text: `${cause}: correct the name, or add the host` };
  const near = nearest(name, known);
  // Names such as a and b are near to everything.
  const isTypo = near !== undefined && name.length > 3;
  const remedy = isTypo ? `did you mean ${near}?` : 'correct the name, or add the host first';
  return { kind: 'errors', text: `${cause}: ${remedy}` };
}
