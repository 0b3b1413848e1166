// `koi-setup write-electors NAME=ADDRESS,PRIORITY...`: replaces the elector list in this host's koi.yaml. The rest of
// the file stays as it is, byte for byte.
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { isSeq, parseDocument } from 'yaml';
import { readNode } from '../pki/node-address.ts';
import { rewriteConfig } from './config-rewrite.ts';

export const run: Run = async (session, entries) => {
  rewriteConfig(session, (text, file) => withElectors(text, entries, file));
};

function entryText(entry: string): string {
  const [, node = '', priority] = /^(.+=.+),(-?\d+)$/.exec(entry) ?? [];
  if (priority === undefined) throw misused(`${entry}: must be NAME=ADDRESS,PRIORITY`);
  const { name, address } = readNode(node);
  return `{ name: ${/^[a-z][\w.-]*$/i.test(name) ? name : `"${name}"`}, address: "${address}", priority: ${priority} }`;
}

export function withElectors(text: string, nodes: readonly string[], file: string): string {
  const entries = nodes.map(entryText);
  const list = parseDocument(text).get('electors', true);
  if (!isSeq(list) || !list.range) throw refused(`${file} has no list of electors`);
  const [start, end] = list.range;
  const indent = ' '.repeat(start - text.lastIndexOf('\n', start) - 1);
  const written = list.flow
    ? `[${entries.join(', ')}]`
    : `${entries.map((entry) => `- ${entry}`).join(`\n${indent}`)}\n`;
  return `${text.slice(0, start)}${written}${text.slice(end)}`;
}
