// `npm run docs`: writes the parts of docs/ that come from the code: whole pages, and marked parts of others.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { DescService } from '@bufbuild/protobuf';
import { ROLES } from '@koi/lib/base/identity';
import { METRICS } from '@koi/lib/protocol/metric-list';
import { ServerReflectionAlpha } from '@koi/lib/server/reflection';
import { RIGHTS, rolesFor } from '@koi/lib/server/rights';
import { type Agent, readAgent } from '@koi/lib/settings/agent-file';
import { findAgents } from '@koi/lib/settings/agent-folders';
import type { Setting } from '@koi/lib/settings/setting';
import { ROOT } from './bundles.ts';
import { manualMarkdown, withPageLinks } from './manual-markdown.ts';
import { rulesPage } from './rules-page.ts';

/**
 * Returns each generated page of docs/ with its path, its `present` text and the `wanted` text that follows from the
 * code. Writes nothing.
 */
export async function generatedPages() {
  return [
    referencePage('agents', withPageLinks(await agentsPage())),
    wholePage(
      'docs/development/AGENT-RULES.md',
      rulesPage(origin('the tables in packaging/rule-catalogue.ts')),
    ),
    referencePage('metrics', metricsPage()),
    ...readdirSync(join(ROOT, 'docs/man')).map(manualPage),
    pageWith('docs/reference/security.md', 'rights', rightsTable(await knownServices())),
    pageWith('docs/development/BOUNDS.md', 'bounds', boundsTable()),
  ];
}

function referencePage(name: string, text: string) {
  return wholePage(`docs/reference/${name}.md`, text);
}

/** Returns a page with its present text, which is empty if it does not exist, and the text that it should have. */
function wholePage(path: string, text: string) {
  const present = existsSync(join(ROOT, path)) ? read(path) : '';
  return { path, present, wanted: text };
}

function manualPage(file: string) {
  const [, name = '', section = ''] = /^(.*)\.(\d)$/.exec(file) ?? [];
  const text = manualMarkdown(join(ROOT, 'docs/man', file));
  const head = `# ${name}(${section})\n${origin(`docs/man/${file}`)}`;
  return referencePage(name, `${head}\n\n${text}\n`);
}

/** Returns the HTML comment that names the source of a generated page. */
function origin(source: string): string {
  return `<!-- \`npm run docs\` writes this page from ${source}. -->`;
}

function metricsPage(): string {
  const rows = Object.entries(METRICS).map(([name, { type, labels, help }]) => {
    return `| \`koi_${name}\` | ${type} | ${labels.map((one) => `\`${one}\``).join(', ')} | ${help} |`;
  });
  return `# Metrics
${origin('lib/src/protocol/metric-list.ts')}
Each host serves these metrics [to Prometheus](../operation/monitoring.md#monitor-koi-with-prometheus).
A host that does not vote serves only the metrics about itself and its services.
Every metric has the labels \`cluster\` and \`host\`.
Metrics about a group of services also have the label \`group\`.

If a description starts with "Whether", the value is 1 for yes and 0 for no.
When koi does not know a value, it omits the sample.

| metric | type | labels | meaning |
|---|---|---|---|
${rows.join('\n')}
`;
}

/** Returns the present and the wanted text of a page of which only one marked part is generated. */
function pageWith(path: string, part: string, text: string) {
  return { path, present: read(path), wanted: withPart(read(path), part, text) };
}

/**
 * Returns the page with `text` between the marker comments of the generated part `name`. Throws if the page has no such
 * part.
 */
export function withPart(page: string, name: string, text: string): string {
  const begin = `<!-- written by \`npm run docs\`: ${name} -->\n`;
  const end = '\n<!-- end -->';
  const start = page.indexOf(begin);
  const stop = page.indexOf(end, start);
  if (start < 0 || stop < 0)
    throw new Error(`the page has no part ${begin.trim()} … ${end.trim()}`);
  return page.slice(0, start + begin.length) + text + page.slice(stop);
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** The purpose and the settings of each agent, from its agent.yaml. */
async function agentsPage(): Promise<string> {
  const places = await findAgents({ shipped: join(ROOT, 'agents') });
  const agents = await Promise.all(places.map(({ folder }) => readAgent(folder)));
  return `# Agents
${origin('agents/NAME/agent.yaml')}
An agent manages one kind of service, so that you do not have to write scripts for it.
This page describes the agents that come with koi.
To use one, run \`koi-setup add-service\` with its name and settings.
That writes a \`koi-service.yaml\` like those below, whose other keys [koi-service(7)](koi-service.md) describes.
To write your own agent, see guides/writing-an-agent.md.

${agents.map((agent, index) => agentSection(agent, agents.slice(0, index))).join('\n')}`;
}

/**
 * Returns the Markdown section about an agent. An agent that only varies an earlier one, as mysql does mariadb, gets
 * just the differences.
 */
function agentSection(agent: Agent, earlier: readonly Agent[]): string {
  const { name, summary, description, settings, example } = agent;
  const base = earlier.find((other) => isVariantOf(other, agent));
  const sharedRows = base?.settings.map(settingRow) ?? [];
  const rows = settings.map(settingRow).filter((row) => !sharedRows.includes(row));
  const reference =
    base &&
    `It works like [${base.name}](#${base.name}), and accepts all of its settings. These are different or new:`;
  return `## ${name}
This agent manages ${summary}.

${reference ?? description}

| setting | meaning | value |
|---|---|---|
${rows.join('\n')}

\`\`\`yaml
${example}
\`\`\`
`;
}

/** Whether an agent has the same description as `base`, and all its settings. */
function isVariantOf(base: Agent, { description, settings }: Agent): boolean {
  const names = settings.map(({ name }) => name);
  return (
    description === base.description && base.settings.every(({ name }) => names.includes(name))
  );
}

function settingRow(setting: Setting): string {
  const { name, summary, choices, type, many } = setting;
  const kind = choices.length > 0 ? choices.map((one) => `\`${one}\``).join(', ') : type;
  const need = setting.required ? ', required' : '';
  const otherwise = setting.default === undefined ? '' : `, by default \`${setting.default}\``;
  return `| \`${name}\` | ${summary} | ${kind}${many ? ', one or a list' : ''}${need}${otherwise} |`;
}

/** A gRPC service, by its full name, with the names of its methods. */
export interface KnownService {
  readonly name: string;
  readonly methods: readonly string[];
}

/**
 * Returns all gRPC services that the daemons serve: those in the generated code except the agents', and the older
 * version of server reflection.
 */
export async function knownServices(): Promise<readonly KnownService[]> {
  const folder = join(ROOT, 'gen/src');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).toSorted();
  const found: KnownService[] = [];
  for (const file of files.filter((name) => name.endsWith('_pb.ts'))) {
    const module: unknown = await import(pathToFileURL(join(folder, file)).href);
    for (const value of Object.values(Object(module))) {
      if (!isService(value) || value.typeName.startsWith('koi.agent.')) continue;
      found.push({ name: value.typeName, methods: value.methods.map(({ name }) => name) });
    }
  }
  const { typeName, methods } = ServerReflectionAlpha;
  return [...found, { name: typeName, methods: methods.map(({ name }) => name) }];
}

function isService(value: unknown): value is DescService {
  return typeof value === 'object' && value !== null && 'kind' in value && value.kind === 'service';
}

/**
 * Returns a Markdown table of which role may call which RPC. Throws if a service has no row in `RIGHTS`, or a row has
 * no service.
 */
export function rightsTable(services: readonly KnownService[]): string {
  const rowless = services.find(({ name }) => !RIGHTS.some(({ service }) => service === name));
  if (rowless !== undefined) {
    throw new Error(`lib/src/server/rights.ts has no row for ${rowless.name}: who may call it?`);
  }
  const rows = RIGHTS.flatMap(({ service, condition }) => {
    const known = services.find(({ name }) => name === service);
    if (known === undefined) {
      throw new Error(`lib/src/server/rights.ts has a row for ${service}, which does not exist`);
    }
    const byCells = Map.groupBy(known.methods, (method) => {
      const roles = rolesFor(`/${service}/${method}`);
      return ROLES.map((role) => (roles.includes(role) ? 'yes' : '–')).join(' | ');
    });
    const told = condition && `. ${condition}`;
    return [...byCells].map(
      ([cells, methods]) => `| **${service}**: ${methods.join(', ')}${told} | ${cells} |`,
    );
  });
  const heads = ROLES.map((role) => (role === 'root' ? 'root, over the socket' : role));
  return [`| RPC | ${heads.join(' | ')} |`, `|---|${':-:|'.repeat(ROLES.length)}`, ...rows].join(
    '\n',
  );
}

/** The files that export limits: all of them are listed, or only the named one. */
const LIMITS: readonly (readonly [file: string, name?: string])[] = [
  ['lib/src/rpc/limits.ts'],
  ['lib/src/rpc/outbox.ts', 'OUTBOX_CAPACITY'],
  ['lib/src/server/served-stream.ts', 'CALLER_SILENCE_MAX'],
  ['services/elector/src/core/choice/roster.ts', 'RUNNERS_MAX'],
  ['lib/src/services/services-folder.ts', 'SERVICES_MAX'],
  ['services/runner/src/io/resident/agent-connection.ts'],
  ['services/runner/src/io/script/script-output.ts', 'LINE_MAX'],
  ['services/runner/src/io/script/script-report-files.ts'],
  ['lib/src/config/yaml-parser.ts'],
  ['lib/src/tls/tls-files.ts', 'TLS_FILE_BYTES_MAX'],
  ['lib/src/protocol/client-list.ts'],
];

function boundsTable(): string {
  const rows = LIMITS.flatMap(([file, name = '']) => {
    const found = boundsIn(read(file)).filter((row) => row.includes(name));
    if (found.length === 0) throw new Error(`${file} exports no limit with a comment above it`);
    return found;
  });
  return ['| limit | meaning |', '|---|---|', ...rows].join('\n');
}

/**
 * Returns Markdown table rows for the exported UPPER_CASE constants in a TypeScript source, with their values and the
 * comments above them. Constants without a blank line between them share a row.
 */
export function boundsIn(text: string): readonly string[] {
  const groups = /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n((?:export const [A-Z_]+\b[^;]*;\n)+)/g;
  return [...text.matchAll(groups)].map(([, comment = '', constants = '']) => {
    const limits = constants.matchAll(/export const (\w+)(: Duration)? = (.*?)(?: as const)?;/g);
    const cells = [...limits].map(([, name, isTime, value]) => {
      return `\`${name} = ${value}\`${isTime ? ' ms' : ''}`;
    });
    return `| ${cells.join('<br>')} | ${comment.replace(/\s*\n\s*\* ?/g, ' ').trim()} |`;
  });
}

if (import.meta.main) {
  for (const { path, present, wanted } of await generatedPages()) {
    if (present !== wanted) writeFileSync(join(ROOT, path), wanted);
    console.log(`${present === wanted ? 'unchanged' : 'written'} ${path}`);
  }
}
