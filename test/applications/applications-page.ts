// Reads the settings in docs/APPLICATIONS.md, so that tests use exactly what the page recommends.
import { readFileSync } from 'node:fs';

const page = readFileSync(new URL('../../docs/APPLICATIONS.md', import.meta.url), 'utf8');

function find(pattern: string): string {
  const [found] = new RegExp(pattern, 'm').exec(page) ?? [];
  if (found === undefined) throw new Error(`docs/APPLICATIONS.md has nothing like ${pattern}`);
  return found;
}

export function recommendedUrl(scheme: string): string {
  return find(`^${scheme}://\\S+$`);
}

/** The code in a client's row of the table of settings. */
export function recommendedSettings(client: string): readonly string[] {
  const row = find(`^\\| ${client} \\| \`.*`);
  return [...row.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code);
}

/** A section of haproxy.cfg, with its last newline. */
export function recommendedProxy(section: 'sql' | 'redis'): string {
  return find(`^listen ${section}\\n(  .*\\n)+`);
}
