// `koi-setup report`: packs the state and the logs of all hosts into one archive. Each host removes its own secrets.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { type Member, type SurveyOptions, survey } from '../hosts/cluster-survey.ts';
import { interpreterOn } from '../hosts/host-interpreter.ts';
import type { Step } from '../hosts/host-work.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import { SSH } from '../hosts/ssh-executor.ts';

const CAUTION =
  'the report contains names, addresses, and logs with the output of your scripts: review it before you share it';

interface ReportOptions extends SurveyOptions {
  readonly since?: string;
  readonly to?: string;
}

/** Runs `koi-setup report`: collects the state and the logs of all hosts into a new .tar.gz file. */
export const run: Run<ReportOptions> = async (session, _, options) => {
  const name = `koi-report-${new Date(session.terminal.wall()).toISOString().replace(/[-:]|\..*/g, '')}`;
  const file = resolve(options.to ?? `${name}.tar.gz`);
  if (existsSync(file))
    throw refused(
      `${file} already exists, and will not be overwritten`,
      'name another file with --to',
    );
  const { members, absent } = await survey(session, SSH, options);
  const folder = mkdtempSync(join(tmpdir(), 'koi-report-'));
  try {
    const top = join(folder, name);
    for (const host of [...members.map((one) => one.name), ...absent.keys()])
      mkdirSync(join(top, host), { recursive: true });
    for (const [host, why] of absent) writeFileSync(join(top, host, 'missing.txt'), `${why}\n`);
    const steps: readonly Step[] = [
      ...[...absent].map(([host, why]) => remark(`skips ${host}: ${why}`)),
      ...members.map((host) => collect(host, join(top, host.name), options.since)),
      { kind: 'write-archive', file, folder, name, title: `writes ${file}` },
      remark(CAUTION),
    ];
    return await takeSteps(session, interpreterOn(SSH), steps, options);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

function collect(host: Member, folder: string, since = '-24h'): Step {
  return { kind: 'collect', host, folder, since, title: `collects information from ${host.name}` };
}
