// Finds and reads the agents: one directory each, with scripts and an `agent.yaml`. That file describes the agent's
// purpose, and the settings that a service can give it.
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as v from 'valibot';
import { ACTIONS } from '../base/service-action.ts';
import { ConfigError } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { section, sectionOf } from '../config/config-value.ts';
import { prose, type Setting, sentence, settingSchema, valueSchema } from './setting.ts';

/** The name of this file in an agent's directory. */
export const AGENT_FILE = 'agent.yaml';

/** An agent as its file describes it. */
export interface Agent {
  readonly name: string;
  readonly folder: string;
  readonly summary: string;
  readonly description: string;
  readonly settings: readonly Setting[];
  /** A complete koi-service.yaml. */
  readonly example: string;
}

/** Relative to a program of the package, and to the sources and their bundles. */
const PLACES = ['../../share/koi/agents', '../../../agents'];

const INSTALLED = '/usr/share/koi/agents';

/** The directory of the agents that belong to this program. */
export function findAgentsFolder(): string {
  const near = PLACES.map((path) => fileURLToPath(new URL(path, import.meta.url)));
  return near.find((path) => existsSync(path)) ?? INSTALLED;
}

export async function agentNames(folder: string): Promise<readonly string[]> {
  const names = await readdir(folder).catch((): string[] => []);
  return names.filter((name) => existsSync(join(folder, name, AGENT_FILE))).toSorted();
}

/** Reads an agent. Rejects with a `ConfigError` that lists the problems of its file. */
export async function readAgent(folder: string, name: string): Promise<Agent> {
  const file = join(folder, name, AGENT_FILE);
  return parseAgent(await readConfigText(file, { lasting: true }), file);
}

/** Reads all agents without errors. */
export async function readAgents(folder: string): Promise<readonly Agent[]> {
  const agents: Agent[] = [];
  for (const name of await agentNames(folder)) {
    try {
      agents.push(await readAgent(folder, name));
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
    }
  }
  return agents;
}

/** Keys of koi-service.yaml that any service can have, so no agent can have a setting with such a name. */
const RESERVED_KEYS: readonly string[] = ['agent', ...ACTIONS];

const settingName = v.pipe(
  v.string(),
  v.regex(/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/, 'must be lower-case words with hyphens between them'),
  v.check((name) => !RESERVED_KEYS.includes(name), 'means something else in a koi-service.yaml'),
);

const agentSchema = section({
  summary: sentence,
  description: v.optional(prose),
  settings: v.nullish(sectionOf(settingName, settingSchema, 'a section of settings'), {}),
  example: prose,
});

/** Reads the text of an agent's file. Throws a `ConfigError` that lists the problems. */
export function parseAgent(written: string, file: string): Agent {
  const source = new ConfigSource(written, file);
  const { settings, description = '', ...own } = checkedContent(source, agentSchema);
  const folder = dirname(file);
  return {
    name: basename(folder),
    folder,
    description,
    ...own,
    settings: Object.entries(settings).map(([name, rule]) => {
      const textOf = (key: 'default' | 'example') => {
        if (rule[key] === undefined) return '';
        const result = v.safeParse(valueSchema({ ...rule, example: undefined }, folder), rule[key]);
        if (result.success) return result.output;
        const path = ['settings', name, key];
        throw new ConfigError(result.issues.map(({ message }) => source.atValue(path, message)));
      };
      textOf('example');
      const shown = { default: asJson(rule.default, rule), example: asJson(rule.example, rule) };
      return { ...rule, name, ...shown, unset: textOf('default') };
    }),
  };
}

/** A value as JSON has it: the file has only texts. */
function asJson(value: unknown, { type }: Pick<Setting, 'type'>): unknown {
  const isLiteral = /^(true|false|-?\d+(\.\d+)?)$/.test(String(value));
  return isLiteral && (type === 'number' || type === 'boolean') ? JSON.parse(String(value)) : value;
}
