// `koi-setup write-electors NAME=ADDRESS,PRIORITY...`: replaces the elector list in this host's koi.yaml. The rest of
// the file stays as it is, byte for byte.
import { chownSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { parseConfig } from '@koi/lib/config/config-file';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { configFailure, configFile } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { isSeq, parseDocument } from 'yaml';
import { readNode } from '../pki/node-address.ts';
import { replaceFile } from '../pki/pki-directory.ts';

export const run: Run = async (session, entries) => {
  const file = realpathSync(configFile(session));
  const text = withElectors(readFileSync(file, 'utf8'), entries.map(entryText), file);
  try {
    parseConfig(text, file, hostname());
  } catch (error) {
    throw configFailure(file, error);
  }
  const { mode, uid, gid } = statSync(file);
  replaceFile(file, text, mode & 0o777);
  chownSync(file, uid, gid);
};

function entryText(entry: string): string {
  const [, node = '', priority] = /^(.+=.+),(-?\d+)$/.exec(entry) ?? [];
  if (priority === undefined) throw misused(`${entry}: must be NAME=ADDRESS,PRIORITY`);
  const { name, address } = readNode(node);
  return `{ name: ${/^[a-z][\w.-]*$/i.test(name) ? name : `"${name}"`}, address: "${address}", priority: ${priority} }`;
}

function withElectors(text: string, entries: readonly string[], file: string): string {
  const list = parseDocument(text).get('electors', true);
  if (!isSeq(list) || !list.range) throw refused(`${file} has no list of electors`);
  const [start, end] = list.range;
  const indent = ' '.repeat(start - text.lastIndexOf('\n', start) - 1);
  const written = list.flow
    ? `[${entries.join(', ')}]`
    : `${entries.map((entry) => `- ${entry}`).join(`\n${indent}`)}\n`;
  return `${text.slice(0, start)}${written}${text.slice(end)}`;
}
