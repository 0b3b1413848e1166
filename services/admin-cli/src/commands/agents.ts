// `koi-admin agents`: lists the agents that koi-service.yaml can use, or describes one with its settings.
import { type Agent, findAgentsFolder, readAgents } from '@koi/lib/settings/agent-file';
import type { Setting } from '@koi/lib/settings/setting';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import { line, type Page, type Row, span, table } from '@koi/lib/terminal/page';
import type { Run } from '@koi/lib/terminal/terminal';

export const run: Run = async (session, [name]) => {
  const folder = findAgentsFolder();
  const found = await readAgents(folder);
  if (found.length === 0) throw refused(`there are no agents in ${folder}`);
  const one = found.find((agent) => agent.name === name);
  if (name !== undefined && one === undefined) {
    const names = found.map((agent) => agent.name).join(', ');
    throw refused(`there is no agent "${name}"; known names: ${names}`);
  }
  const rows = found.map((agent) => ({ cells: [span(agent.name, 'heading'), agent.summary] }));
  if (one === undefined) printAnswer(session, { agents: found.map(described) }, [table(rows)]);
  else printAnswer(session, described(one), agentPage(one));
};

/** The JSON output. */
function described({ settings, ...agent }: Agent): object {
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
    `example: /etc/koi/services/20-${name}/koi-service.yaml`,
    ...example.split('\n'),
  ];
}

function settingRow(setting: Setting): Row {
  const { name, summary, example } = setting;
  return {
    cells: [span(`  ${name}`, 'heading'), kindOf(setting), needOf(setting)],
    below: [`  ${summary}`, example !== undefined && `  such as ${written(example)}`],
  };
}

function kindOf({ type, choices, many, prefix }: Setting): string {
  const one = type === 'choice' ? choices.join(' | ') : type;
  return `${one}${prefix ? '/prefix' : ''}${many ? ', or a list' : ''}`;
}

function needOf({ required, default: value }: Setting): string {
  if (required) return 'required';
  return value === undefined ? '' : `default ${written(value)}`;
}

/** A value as written in koi-service.yaml. */
function written(value: unknown): string {
  return Array.isArray(value) ? `[${value.map(written).join(', ')}]` : String(value);
}
