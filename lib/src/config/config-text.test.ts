// Tests files as editors save them: the same content, or a refusal with the place, the cause and the remedy.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Config } from './config.ts';
import { ConfigError } from './config-error.ts';
import { loadConfig } from './config-file.ts';

const TEXT = `# Zürich’s hosts\u00a0
cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:42012" }
runner: { servicesDirectory: "/srv/B\u00fcro\u00a0\u2019s" }
`;

/** The configuration in a file with these bytes, or the refusal. */
async function read(t: ExecutionContext, bytes: string | Uint8Array): Promise<Config | string> {
  const folder = mkdtempSync(join(tmpdir(), 'koi-text-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'koi.yaml');
  writeFileSync(file, bytes);
  const refused = (error: unknown) => {
    if (error instanceof ConfigError) return error.message.replaceAll(`${folder}/`, '');
    throw error;
  };
  const config = await loadConfig(file).catch(refused);
  return typeof config === 'string' ? config : { ...config, file: '' };
}

const SAVED: Readonly<Record<string, string | Uint8Array>> = {
  'as UTF-8 with a byte-order mark': `\ufeff${TEXT}`,
  'with the line ends of Windows': TEXT.replaceAll('\n', '\r\n'),
  'with the line ends of old Macs': TEXT.replaceAll('\n', '\r'),
  'without a last line end': TEXT.trimEnd(),
  'with an anchor and its alias': TEXT.replace('shop', '&x shop'),
};

for (const [how, bytes] of Object.entries(SAVED)) {
  test(`a file saved ${how} is read like any other`, async (t) => {
    const config = await read(t, TEXT);
    t.is(typeof config, 'object', String(config));
    t.deepEqual(await read(t, bytes), config);
  });
}

const latin = (text: string) => Buffer.from(text, 'latin1');

const REFUSED: Readonly<Record<string, readonly [string | Uint8Array, string]>> = {
  'as Windows-1252': [
    latin('cluster: shop\nname: a # B\u00fcro\n'),
    'koi.yaml: cannot be read: it is not valid UTF-8: save it in that encoding',
  ],
  'as UTF-16': [
    Buffer.from(`\ufeff${TEXT}`, 'utf16le'),
    'koi.yaml: cannot be read: it is not valid UTF-8: save it in that encoding',
  ],
  'with a no-break space': [
    'cluster:\u00a0shop\n',
    'koi.yaml:1:9: contains a misleading character (U+00A0): delete it, or replace it with a space',
  ],
  'with a zero-width space': [
    'cluster: shop\n\u200bname: a\n',
    'koi.yaml:2:1: contains a misleading character (U+200B): delete it, or replace it with a space',
  ],
  'with the end mark of DOS': [
    `${TEXT}\u001a`,
    'koi.yaml:7:1: contains a misleading character (U+001A): delete it, or replace it with a space',
  ],
  'with typographic quotation marks': [
    'cluster: \u201cshop\u201d\n',
    'koi.yaml:1:10: contains a misleading character (U+201C): replace it with a plain "',
  ],
  'with the fences of a Markdown page': [
    `\`\`\`yaml\n${TEXT}\`\`\`\n`,
    'koi.yaml:1:1: contains a Markdown code fence: delete the lines that start with ```',
  ],
  'with only the closing fence': [
    `${TEXT}~~~\n`,
    'koi.yaml:7:1: contains a Markdown code fence: delete the lines that start with ~~~',
  ],
  'with tabs as indentation': [
    'cluster: shop\nelectors:\n\t- name: a\n\t  address: b:1\n',
    'koi.yaml:3:1: is not valid YAML: Tabs are not allowed as indentation',
  ],
  'without a blank after a colon': [
    'cluster:shop\nname: a\n',
    'koi.yaml:1:1: is not valid YAML: Implicit keys need to be on a single line: ' +
      'a key must be followed by a colon and a space, as in "key: value"',
  ],
  'with a bare address of IPv6': [
    'electors:\n  - name: a\n    address: [::1]:42012\n',
    'koi.yaml:3:19: is not valid YAML: Unexpected scalar at node end: ' +
      'put quotes around text that contains brackets, as in "[::1]:42012"',
  ],
  'with an alias that is a part of itself': [
    'cluster: &a [*a]\n',
    'koi.yaml:1:14: *a contains itself',
  ],
  'with an alias of nothing': [
    'cluster: *a\n',
    'koi.yaml: cannot be read: Unresolved alias (the anchor must be set before the alias): a',
  ],
};

for (const [how, [bytes, sentence]] of Object.entries(REFUSED)) {
  test(`a file ${how} is refused with place, cause and remedy`, async (t) => {
    t.is(await read(t, bytes), sentence);
  });
}
