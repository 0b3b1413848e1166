// `koi-setup report`: packs the state and the logs of all hosts into one archive. Each host removes its own secrets.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { type Member, type SurveyOptions, survey } from '../hosts/cluster-survey.ts';
import { on, words } from '../hosts/shell-host.ts';
import { type Step, takeShellSteps } from '../hosts/shell-steps.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';

const CAUTION =
  'it has names, addresses and logs, but no keys, and no passwords that koi knows of: read it before you share it';

interface ReportOptions extends SurveyOptions {
  readonly since?: string;
  readonly to?: string;
}

export const run: Run<ReportOptions> = async (session, _, options) => {
  const name = `koi-report-${new Date(session.terminal.wall()).toISOString().replace(/[-:]|\..*/g, '')}`;
  const file = resolve(options.to ?? `${name}.tar.gz`);
  if (existsSync(file))
    throw refused(`${file} already exists, and is not overwritten`, 'name another file with --to');
  const { members, absent } = await survey(session, SSH_SURVEYOR, options);
  const folder = mkdtempSync(join(tmpdir(), 'koi-report-'));
  try {
    const top = join(folder, name);
    for (const host of [...members.map((one) => one.name), ...absent.keys()])
      mkdirSync(join(top, host), { recursive: true });
    for (const [host, why] of absent) writeFileSync(join(top, host, 'missing.txt'), `${why}\n`);
    return await takeShellSteps(
      session,
      [
        ...[...absent].map(([host, why]) => ({ title: `leaves out ${host}: ${why}` })),
        ...members.map((host) => collect(host, join(top, host.name), options.since)),
        {
          title: `writes ${file}`,
          line: `umask 077 && ${words('tar', '-c', '-z', '-f', file, '-C', folder, name)}`,
        },
        { title: CAUTION },
      ],
      options,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

/** A host that fails at this has its error in the report. */
function collect(host: Member, folder: string, since = '-24h'): Step {
  const pack = on(host, words('koi-setup', 'collect', `--since=${since}`));
  const missing = words(join(folder, 'missing.txt'));
  const unpack = words('tar', '-x', '--no-same-owner', '-C', folder);
  return {
    title: `collects from ${host.name}`,
    line: `if { ${pack} | ${unpack}; } 2>${missing}; then rm ${missing}; else cat ${missing}; fi`,
    shows: true,
  };
}
