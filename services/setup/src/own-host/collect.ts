// `koi-setup collect`: writes this host's part of a report to standard output, as a tar archive. It reads no keys and
// no scripts.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { namedFiles } from './password-files.ts';
import { secretsIn, withoutSecrets } from './secret-filter.ts';
import { serviceEntries } from './service-entries.ts';

const JOURNAL = 'journalctl --no-pager --utc --output=short-iso-precise --lines=50000';
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;

/** By the name of the file in the report. $1 is the start of the logs, $2 the services directory. */
const COMMANDS: Readonly<Record<string, string>> = {
  'system.txt':
    'koi-admin --version; uname -a; cat /etc/os-release; date -u; uptime; free -m; df -h; ip -brief address',
  'units.txt': 'systemctl status --no-pager --lines=0 koi-elector koi-runner',
  'check-config.txt': 'koi-admin check-config',
  'local.txt': 'koi-admin local -o wide',
  'cluster.txt': 'koi-admin get-cluster -o wide; koi-admin why -o wide; koi-admin failures',
  'cluster.json': 'koi-admin get-cluster -o json',
  'timeline.txt': 'koi-admin events',
  'services.txt': 'ls -lR "$2"',
  'journal.txt': `${JOURNAL} --since="$1" -u koi-elector -u koi-runner`,
};

export const run: Run<{ since?: string }> = async (session, _, { since = '-24h' }) => {
  const config = await readConfig(session);
  const { servicesDirectory } = config.runner;
  const hasServices = existsSync(servicesDirectory);
  const named = hasServices
    ? await namedFiles(
        servicesDirectory,
        (name, isPassword) => isPassword || name.endsWith('-file'),
      )
    : [];
  const secrets = named
    .filter((file) => statSync(file).isFile())
    .flatMap((file) => secretsIn(readFileSync(file, 'utf8')));
  const folder = mkdtempSync(join(tmpdir(), 'koi-collect-'));
  const add = (name: string, text: string) => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), withoutSecrets(text, secrets));
  };
  try {
    add('koi.yaml', readFileSync(config.file, 'utf8'));
    for (const { path } of hasServices ? serviceEntries(servicesDirectory) : []) {
      const file = join(servicesDirectory, path, SERVICE_FILE);
      if (existsSync(file)) add(join('services', path, SERVICE_FILE), readFileSync(file, 'utf8'));
    }
    for (const [name, line] of Object.entries(COMMANDS)) {
      const words = ['-c', `exec 2>&1; ${line}`, 'sh', since, servicesDirectory];
      const { stdout, error } = spawnSync('sh', words, {
        encoding: 'utf8',
        timeout: 60_000,
        maxBuffer: OUTPUT_BYTES_MAX,
      });
      add(name, `${stdout ?? ''}${error?.message ?? ''}`);
    }
    if (spawnSync('tar', ['-c', '-C', folder, '.'], { stdio: 'inherit' }).status !== 0)
      throw refused('tar has failed');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};
