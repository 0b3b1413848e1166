// PgBouncer's part in the copy of a configuration. Its agent reloads it whenever the files change.
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { CopyRequest } from '@koi/lib/services/configuration-copy';
import type { ConfiguredServer, Stage } from '../configuration/configured-server.ts';
import { PGBOUNCER_SETTINGS, type PgbouncerSettings } from '../io/agent-settings.ts';
import { BootFiles } from '../io/boot-files.ts';
import { settingsOf } from '../io/call-settings.ts';
import { INI, POOLER_RULES } from './core/syntax.ts';
import { readUserFiles } from './files.ts';
import { tryIni } from './trial.ts';

/** Lets PgBouncer check the staged files, and returns their mistakes. Checks nothing if certificates are missing. */
async function tryFiles(settings: PgbouncerSettings, stage: Stage): Promise<readonly string[]> {
  if (stage.lacksFiles) return [];
  const configuration = `${stage.directory}${settings.configuration}`;
  // Certificates are not among the staged files.
  const certificates = stage.tree.lines.filter(({ name }) => POOLER_RULES.kindOf(name) === 'file');
  for (const { value } of certificates.filter((one) => /^[^/]/.test(one.value))) {
    const link = resolve(dirname(configuration), value);
    if (!link.startsWith(`${stage.directory}/`) || existsSync(link)) continue;
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(resolve(dirname(settings.configuration), value), link);
  }
  const { ini, failure } = readUserFiles(configuration);
  if (failure !== undefined) return [failure];
  const places = { program: settings.program, configuration, directory: dirname(configuration) };
  const { mistake } = await tryIni(ini, places, new BootFiles(stage.directory));
  return mistake === undefined ? [] : [mistake];
}

/**
 * Describes this host's PgBouncer for `koi-setup copy-config`: its files, and how to check them. Throws if
 * pgbouncer.ini is missing.
 */
export async function findPooler({ service }: CopyRequest): Promise<ConfiguredServer> {
  const settings = settingsOf(PGBOUNCER_SETTINGS, service.settings);
  const { configuration: file, differs, program } = settings;
  if (!existsSync(file)) throw new Error(`${file} does not exist: install ${program}`);
  return {
    rules: POOLER_RULES,
    differs,
    roots: [{ role: 'configuration', path: file, syntax: INI, isRoots: true }],
    version: 'PgBouncer',
    data: dirname(file),
    opensFile: () => true,
    mistakes: (stage) => tryFiles(settings, stage),
    reload: async () => [
      'koi will reload it in a moment, and `koi-admin get-cluster` will then show what needs a restart',
    ],
  };
}
