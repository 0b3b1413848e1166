// Reads the settings in docs/guides/applications.md, so that tests use exactly what the page recommends.
import { MarkedPage } from '../../static/man/marked-page.ts';

const page = new MarkedPage('guides/applications.md').text;

function find(pattern: string): string {
  const [found] = new RegExp(pattern, 'm').exec(page) ?? [];
  if (found === undefined)
    throw new Error(`docs/guides/applications.md has nothing like ${pattern}`);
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

/** The sections of haproxy.cfg from this one to the end of its block, with the last newline. */
export function recommendedProxy(section: 'sql' | 'redis'): string {
  return find(`^listen ${section}\\n[^\`]+`);
}
