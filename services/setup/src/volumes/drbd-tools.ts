// Finds this host's DRBD and installs its tools. Nothing here runs drbdadm, whose usage counter contacts a web server.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { replaceFile } from '@koi/lib/base/replace-file';
import { tryProgram } from '../own-host/local-programs.ts';
import { missingPackages, needsOfShipped } from '../own-host/needed-packages.ts';
import { installPackages, unfinishedPackages } from '../own-host/package-installer.ts';

const CONFIGURATION = '/etc/drbd.d';
export const GLOBAL_FILE = `${CONFIGURATION}/global_common.conf`;

function textOf(file: string): string {
  return existsSync(file) && statSync(file).isFile() ? readFileSync(file, 'utf8') : '';
}

/** Returns the text of global_common.conf with the usage counter turned off. */
export function withoutUsageCount(text: string): string {
  const setting = /^([^#\n]*\busage-count\s+)"?\w+"?/gm;
  if (text.match(setting)) return text.replaceAll(setting, '$1no');
  const section = /^\s*global\s*\{/m;
  return section.test(text)
    ? text.replace(section, '$&\n\tusage-count no;')
    : `global {\n\tusage-count no;\n}\n${text}`;
}

/** Returns the ports and minors that DRBD's configuration files, or the output of `drbdsetup show`, mention. */
export function numbersIn(configuration: string) {
  const text = configuration.replaceAll(/#.*/g, '');
  const all = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, number]) => Number(number));
  return {
    ports: all(/(?::|\bport\s+)(\d+)\s*;/g),
    minors: all(/(?:\/dev\/drbd|\bminor\s+)(\d+)/g),
  };
}

async function packagesToInstall(): Promise<readonly string[]> {
  const missing = missingPackages(await needsOfShipped('drbd'));
  return [...new Set([...missing, ...unfinishedPackages()])];
}

/** Returns the version of the loaded module, or else of the one that would be loaded. Empty: there is none. */
export function moduleVersion(): string {
  const loaded = /^version: (\S+)/.exec(textOf('/proc/drbd'))?.[1];
  return loaded ?? tryProgram(['modinfo', '--field', 'version', 'drbd']).out.trim();
}

export async function toolFacts() {
  const names = existsSync(CONFIGURATION) ? readdirSync(CONFIGURATION) : [];
  const texts = [
    ...['/etc/drbd.conf', ...names.map((name) => `${CONFIGURATION}/${name}`)].map(textOf),
    ...readdirSync('/sys/block').map((name) => `/dev/${name}`),
    existsSync('/proc/drbd') ? tryProgram(['drbdsetup', 'show', 'all']).out : '',
  ];
  return {
    module: moduleVersion(),
    packages: await packagesToInstall(),
    countsUsage: withoutUsageCount(textOf(GLOBAL_FILE)) !== textOf(GLOBAL_FILE),
    ...numbersIn(texts.join('\n')),
  };
}

export async function installTools(): Promise<void> {
  const packages = await packagesToInstall();
  // drbd-utils recommends a mail client, which would bring a mail server.
  if (packages.length > 0) await installPackages(packages, '', '--no-install-recommends');
  const text = textOf(GLOBAL_FILE);
  if (withoutUsageCount(text) !== text)
    await replaceFile(GLOBAL_FILE, withoutUsageCount(text), { mode: 0o644 });
}
