// Generates the types of the resident agent's settings from agents/*/agent.yaml, so that the compiler ties its code to
// these files. `npm run gen` writes them, and a test fails if they are out of date.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Agent, readAgent } from '@koi/lib/settings/agent-file';
import { findAgents } from '@koi/lib/settings/agent-folders';
import { propertyOf, type Setting } from '@koi/lib/settings/setting';
import { ROOT } from './bundles.ts';

export const SCHEMAS_FILE = join(ROOT, 'services/agent/src/io/agent-settings.ts');

/**
 * Returns the TypeScript source for `SCHEMAS_FILE`: a valibot schema and a type for the settings of each resident
 * agent.
 */
export async function settingsSchemas(): Promise<string> {
  const places = await findAgents({ shipped: join(ROOT, 'agents') });
  const resident = places.filter(({ folder }) => existsSync(join(folder, 'resident')));
  const agents = await Promise.all(resident.map(({ folder }) => readAgent(folder)));
  return `// The settings of each database. \`npm run gen\` writes this file from agents/NAME/agent.yaml.
// Durations are in milliseconds. A text or a list without a value is empty, and a number is undefined.
import * as v from 'valibot';

${agents.map(declarationOf).join('\n')}`;
}

function declarationOf({ name, settings }: Agent): string {
  const constant = `${name.toUpperCase()}_SETTINGS`;
  const type = `${name.charAt(0).toUpperCase()}${name.slice(1)}Settings`;
  const entries = settings.map((setting) => `  ${propertyOf(setting)}: ${schemaOf(setting)},\n`);
  return `export const ${constant} = v.object({
${entries.join('')}});
export type ${type} = Readonly<v.InferOutput<typeof ${constant}>>;
`;
}

function schemaOf(setting: Setting): string {
  const one = schemaOfOne(setting);
  if (setting.many) return `v.optional(v.array(${one}), [])`;
  if (one === 'v.string()') return `v.optional(${one}, '')`;
  return setting.required || setting.default !== undefined ? one : `v.optional(${one})`;
}

function schemaOfOne({ type, choices }: Setting): string {
  if (type === 'choice') return `v.picklist([${choices.map((one) => `'${one}'`).join(', ')}])`;
  if (type === 'boolean') return 'v.boolean()';
  return type === 'number' || type === 'duration' ? 'v.number()' : 'v.string()';
}

if (import.meta.main) writeFileSync(SCHEMAS_FILE, await settingsSchemas());
