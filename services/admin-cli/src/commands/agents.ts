// `koi-admin agents`: lists the agents that koi-service.yaml can use, or describes one with its settings.
import { basename, resolve } from 'node:path';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { ConfigError } from '@koi/lib/config/config-error';
import { type Agent, readAgent } from '@koi/lib/settings/agent-file';
import {
  type AgentPlace,
  agentFoldersOf,
  findAgents,
  shippedAgents,
} from '@koi/lib/settings/agent-folders';
import { readTraits } from '@koi/lib/settings/agent-traits';
import { readHostSettings } from '@koi/lib/settings/host-settings';
import { checkLocalAgent } from '@koi/lib/settings/local-agent';
import { readRanges } from '@koi/lib/settings/number-ranges';
import type { Setting } from '@koi/lib/settings/setting';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import { configFile, readConfig } from '@koi/lib/terminal/config-choice';
import { line, type Page, type Row, span, table } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { printNotice } from '../render/print.ts';

/** Lists the agents of this host, or describes the named one with its settings. */
export const run: Run = async (session, [name]) => {
  const places = await agentsOfHost(session);
  if (places.length === 0) throw refused(`there are no agents in ${shippedAgents()}`);
  if (name === undefined) await listAll(session, places);
  else await describeOne(session, places, name);
};

async function describeOne(session: CommandRun, places: readonly AgentPlace[], name: string) {
  const place = places.find((one) => one.name === name);
  if (place === undefined) {
    const names = places.map((one) => one.name).join(', ');
    throw refused(`there is no agent named "${name}"; the available agents are: ${names}`);
  }
  const agent = await readChecked(place);
  if (agent instanceof ConfigError) {
    for (const text of agent.message.split('\n'))
      session.terminal.err(`${escapeControlCharacters(text)}\n`);
    throw refused(`the agent ${name} has errors`);
  }
  printAnswer(session, agentJson(agent), agentPage(agent));
}

/**
 * Returns the names and directories of this host's shipped and local agents. Uses the default directories if koi.yaml
 * cannot be read: people list agents before they have that file, or without the right to read it.
 */
export async function agentsOfHost(session: CommandRun): Promise<readonly AgentPlace[]> {
  const services = await readConfig(session).then(
    ({ runner }) => runner.servicesDirectory,
    () => resolve(configFile(session), '../services'),
  );
  return await findAgents(agentFoldersOf(services));
}

async function listAll(session: CommandRun, places: readonly AgentPlace[]): Promise<void> {
  const found: Agent[] = [];
  for (const place of places) {
    const agent = await readChecked(place);
    if (agent instanceof ConfigError)
      printNotice(
        session,
        `warning: an agent has errors: run \`koi-admin agents ${place.name}\` to see them`,
      );
    else found.push(agent);
  }
  const rows = found.map((agent) => ({ cells: [span(agent.name, 'heading'), agent.summary] }));
  printAnswer(session, { agents: found.map(agentJson) }, [table(rows)]);
}

/** Reads an agent with the checks that it gets when a service names it. Returns the error if its files are invalid. */
async function readChecked({ name, folder, isLocal }: AgentPlace): Promise<Agent | ConfigError> {
  try {
    const agent = await readAgent(folder);
    await readTraits(folder, agent.settings);
    await readRanges(folder, agent.settings);
    await readHostSettings(folder, agent.settings);
    if (isLocal) await checkLocalAgent(folder);
    return { ...agent, name };
  } catch (error) {
    if (error instanceof ConfigError) return error;
    throw error;
  }
}

/** Returns an agent as the JSON output shows it. */
function agentJson({ settings, ...agent }: Agent): object {
  return {
    ...agent,
    settings: settings.map(({ unset: _, ...setting }) => ({
      ...setting,
      default: setting.default ?? null,
      example: setting.example ?? null,
    })),
  };
}

function agentPage({ name, summary, description, settings, example }: Agent): Page {
  return [
    line(span(name, 'heading'), `: ${summary}`),
    ...(description === '' ? [] : ['', ...description.split('\n')]),
    ...(settings.length === 0 ? [] : ['', 'settings', table(settings.map(settingRow))]),
    '',
    `example: /etc/koi/services/20-${basename(name)}/koi-service.yaml`,
    ...example.split('\n'),
  ];
}

function settingRow(setting: Setting): Row {
  const { name, summary, example } = setting;
  return {
    cells: [span(`  ${name}`, 'heading'), kindOf(setting), needOf(setting)],
    below: [`  ${summary}`, example !== undefined && `  such as ${formatValue(example)}`],
  };
}

function kindOf({ type, choices, many, prefix }: Setting): string {
  const one = type === 'choice' ? choices.join(' | ') : type;
  return `${one}${prefix ? '/prefix' : ''}${many ? ', or a list' : ''}`;
}

function needOf({ required, default: value }: Setting): string {
  if (required) return 'required';
  return value === undefined ? '' : `default ${formatValue(value)}`;
}

/** A value as written in koi-service.yaml. */
function formatValue(value: unknown): string {
  return Array.isArray(value) ? `[${value.map(formatValue).join(', ')}]` : String(value);
}
