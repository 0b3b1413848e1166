// Lets PgBouncer judge a configuration. It has no option for that. So it is told to run as a user that does not exist:
// it notices that after it has loaded all files, and before it opens any socket.

import { runProgram } from '../io/programs.ts';
import { complaintsIn, refusedLineIn } from './core/complaints.ts';
import type { PoolerIni } from './core/ini.ts';
import { type PoolerRun, writeIni } from './files.ts';

const NO_USER = 'koi:trial';

export interface Verdict {
  /** Why the configuration is refused, with the place in the user's files if PgBouncer reports it. */
  readonly mistake?: string;
  /** PgBouncer's warnings, such as those of rules that it does not understand. */
  readonly skipped?: string;
}

/**
 * Validates a configuration by a trial run of PgBouncer that opens no socket. Resolves with `mistake` if koi or
 * PgBouncer refuses it, and otherwise with PgBouncer's warnings in `skipped`.
 */
export async function tryIni(
  ini: PoolerIni,
  {
    program,
    configuration: file,
    directory,
  }: { program: string; configuration: string; directory: string },
  run: PoolerRun,
): Promise<Verdict> {
  if (ini.objection !== undefined) return { mistake: `${file}: ${ini.objection}` };
  // The trial must not write to the user's log.
  const lines = ini.without('logfile', 'syslog').pointedAt('', `user = ${NO_USER}`);
  writeIni(run, 'trial.ini', lines);
  const { errors } = await runProgram(program, [run.pathOf('trial.ini')], {
    directory,
    limit: 10_000,
  });
  const complaints = complaintsIn(errors).filter((text) => !text.includes(NO_USER));
  if (errors.includes(NO_USER) && !errors.includes(' ERROR '))
    return { skipped: complaints.join('; ') };
  const why = complaints.join('; ') || 'PgBouncer exited without an error message';
  return {
    mistake:
      refusedLineIn(errors, lines) ?? `${file}: ${why}: correct the file that this error refers to`,
  };
}
