// `koi-setup collect`: writes this host's part of a report to standard output, as a tar archive. It reads no keys and
// no scripts.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { ACTIONS } from '@koi/lib/base/service-action';
import { readConfigText } from '@koi/lib/config/config-file';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { readAgents } from '@koi/lib/settings/agent-file';
import { agentFoldersOf, localAgentsOf } from '@koi/lib/settings/agent-folders';
import { isSecretFile } from '@koi/lib/settings/agent-traits';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { type RedactedFile, redactConfig, redactService } from './harmless-settings.ts';
import { namedFiles } from './password-files.ts';
import { secretsIn, withoutSecrets, withoutValues } from './secret-filter.ts';
import { serviceEntries } from './service-entries.ts';

const JOURNAL = 'journalctl --no-pager --utc --output=short-iso-precise --lines=50000';
const UNIT_FACTS =
  'Id,LoadState,UnitFileState,DropInPaths,ActiveState,SubState,Result,StatusText,' +
  'ActiveEnterTimestamp,NRestarts,MainPID,TasksCurrent,MemoryCurrent,CPUUsageNSec';
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;

/**
 * The shell commands whose output the report has, by the name of its file. $1 is the start of the logs, $2 the services
 * directory, $3 that of the local agents.
 */
const COMMANDS: Readonly<Record<string, string>> = {
  'system.txt':
    'koi-admin --version; uname -a; cat /etc/os-release; date -u; uptime; free -m; df -h; ip -brief address',
  // `systemctl status` would list the services' processes with their arguments.
  'units.txt': `systemctl show --property=${UNIT_FACTS} koi-elector koi-runner`,
  'check-config.txt': 'koi-admin check-config',
  'local.txt': 'koi-admin local -o wide',
  'cluster.txt': 'koi-admin get-cluster -o wide; koi-admin why -o wide; koi-admin failures',
  'cluster.json': 'koi-admin get-cluster -o json',
  'timeline.txt': 'koi-admin events',
  'services.txt': 'ls -lR "$2"; ! test -d "$3" || ls -lR "$3"',
  'journal.txt': `${JOURNAL} --since="$1" -u koi-elector -u koi-runner`,
};

/** Words that are not hidden even if a setting has them as its value, since logs are useless without them. */
const NEVER_HIDDEN = [...ACTIONS, 'master', 'standby', 'leader', 'true', 'false'];

/**
 * Writes this host's part of a diagnostic report to standard output, as a tar archive: settings, status and logs, with
 * secrets removed.
 */
export const run: Run<{ since?: string }> = async (session, _, { since = '-24h' }) => {
  const config = await readConfig(session);
  const { servicesDirectory } = config.runner;
  const agents = localAgentsOf(servicesDirectory);
  const hasServices = existsSync(servicesDirectory);
  const named = hasServices ? await namedFiles(servicesDirectory, isSecretFile) : [];
  const notes: string[] = [];
  const secrets = named.flatMap((file) => secretsOf(file, notes));
  const settings = new Map([
    ['koi.yaml', redactConfig(await readConfigText(config.file))],
    ...(hasServices ? await redactServices(servicesDirectory) : []),
  ]);
  const files = [...settings.values()];
  const hidden = files.flatMap((file) => file.hidden);
  const harmless = new Set([
    ...NEVER_HIDDEN,
    ...files.flatMap(({ text }) => text.split(/[\s:/]+/)),
  ]);
  const folder = mkdtempSync(join(tmpdir(), 'koi-collect-'));
  const add = (name: string, text: string) => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  };
  try {
    for (const [name, { text }] of settings) add(name, text);
    if (notes.length > 0) add('unread.txt', notes.join(''));
    for (const [name, line] of Object.entries(COMMANDS)) {
      const words = ['-c', `exec 2>&1; ${line}`, 'sh', since, servicesDirectory, agents];
      const { stdout, error } = spawnSync('sh', words, {
        encoding: 'utf8',
        timeout: 60_000,
        maxBuffer: OUTPUT_BYTES_MAX,
      });
      const said = withoutSecrets(`${stdout ?? ''}${error?.message ?? ''}`, secrets);
      add(name, withoutValues(said, hidden, harmless));
    }
    if (spawnSync('tar', ['-c', '-C', folder, '.'], { stdio: 'inherit' }).status !== 0)
      throw refused('tar failed');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

/** Returns the secrets in a file. If it cannot be read, adds a warning to `notes` instead. */
function secretsOf(file: string, notes: string[]): readonly string[] {
  try {
    using place = new GuardedPath(file);
    return secretsIn(place.read().bytes.toString());
  } catch (error) {
    notes.push(`The logs may contain the secrets from ${file}: ${messageOf(error)}\n`);
    return [];
  }
}

/** Returns each koi-service.yaml without its secrets, by the name of the file in the report. */
async function redactServices(directory: string): Promise<ReadonlyMap<string, RedactedFile>> {
  const agents = await readAgents(agentFoldersOf(directory));
  const found = new Map<string, RedactedFile>();
  for (const { path } of serviceEntries(directory)) {
    const file = join(directory, path, SERVICE_FILE);
    if (!existsSync(file)) continue;
    const reported = await readConfigText(file, { regularFileOnly: true }).then(
      (text) => redactService(text, agents),
      (error) => ({ text: `# ${messageOf(error)}\n`, hidden: [] }),
    );
    found.set(join('services', path, SERVICE_FILE), reported);
  }
  return found;
}
