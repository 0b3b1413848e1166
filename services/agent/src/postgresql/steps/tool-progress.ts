// Runs pg_basebackup and pg_rewind against the master, and reports how far they have got.
import type { JobTask } from '../../io/background-job.ts';
import { type ProgramEnd, runProgram } from '../../io/programs.ts';
import type { Instance } from '../server/instance.ts';
import { toolVariables } from '../server/server-variables.ts';
import { sessionOptions } from '../server/session.ts';

/** Both print lines such as " 1234/56789 kB (2%)". */
const PROGRESS = /^\s*(\d+)\/(\d+) kB \(/;

/**
 * Runs pg_basebackup or pg_rewind with the arguments `words`, and reports the copied bytes as the job's progress under
 * the label `activity`. Resolves with the program's outcome and output.
 */
export function runWithProgress(
  instance: Instance,
  { program, words, activity }: { program: string; words: readonly string[]; activity: string },
  task: JobTask,
): Promise<ProgramEnd> {
  task.progress(activity);
  return runProgram(instance.program(program), [...words, '--progress'], {
    signal: task.signal,
    // pg_rewind may run a server, and restore_command.
    environment: { ...toolVariables(instance), PGOPTIONS: sessionOptions(instance.places.version) },
    takesLine: (line) => {
      const [, done, total] = PROGRESS.exec(line) ?? [];
      if (done !== undefined)
        task.progress(activity, { done: Number(done) * 1024, total: Number(total) * 1024 });
      return done !== undefined || line === 'waiting for checkpoint';
    },
  });
}
