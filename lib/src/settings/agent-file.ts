// Reads the `agent.yaml` of an agent. That file describes the agent's purpose, and the settings that a service can
// give it.
import { basename, dirname, join } from 'node:path';
import * as v from 'valibot';
import { ACTIONS } from '../base/service-action.ts';
import { ConfigError } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { section, sectionOf } from '../config/config-value.ts';
import { AGENT_FILE, type AgentFolders, findAgents } from './agent-folders.ts';
import { prose, type Setting, sentence, settingSchema, valueSchema } from './setting.ts';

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

/** Reads the agent.yaml in an agent's directory. Rejects with a `ConfigError` that lists its problems. */
export async function readAgent(folder: string): Promise<Agent> {
  const file = join(folder, AGENT_FILE);
  return parseAgent(await readConfigText(file, { regularFileOnly: true }), file);
}

/** Reads the agent.yaml of all shipped and local agents, and skips invalid ones. Names are those that services use. */
export async function readAgents(folders: AgentFolders): Promise<readonly Agent[]> {
  const agents: Agent[] = [];
  for (const { name, folder } of await findAgents(folders)) {
    try {
      agents.push({ ...(await readAgent(folder)), name });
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
  v.regex(/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/, 'must be lower-case words separated by hyphens'),
  v.check(
    (name) => !RESERVED_KEYS.includes(name),
    'is reserved, because it has another meaning in koi-service.yaml',
  ),
);

const agentSchema = section({
  summary: sentence,
  description: v.optional(prose),
  settings: v.nullish(sectionOf(settingName, settingSchema, 'a section of settings'), {}),
  example: prose,
});

/** Parses the text of an agent.yaml. Throws a `ConfigError` that lists the problems. */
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
      if (rule.type === 'choice' && rule.choices.length === 0) {
        const text = 'has no choices: list them, as in `choices: [fast, safe]`';
        throw new ConfigError([source.atKey(['settings', name], text)]);
      }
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

/** Converts the value of a number or boolean setting to that type: the parsed file has only texts. */
function asJson(value: unknown, { type }: Pick<Setting, 'type'>): unknown {
  const isLiteral = /^(true|false|-?\d+(\.\d+)?)$/.test(String(value));
  return isLiteral && (type === 'number' || type === 'boolean') ? JSON.parse(String(value)) : value;
}
