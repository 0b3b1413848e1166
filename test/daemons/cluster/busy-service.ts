// Writes a promoted service whose scripts can hang or flood their output, on one host at a time.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeLoggedScript } from './logged-script.ts';
import { actions, type ServiceAction, type ServiceFolder } from './service-folder.ts';

/** The commands of a busy script, in sh. None ends before its time limit. */
export const busyBodies = {
  hangs: 'sleep 1000',
  ignoresTerm: "trap '' TERM; while :; do sleep 1000; done",
  floods: 'while :; do yes "one line of many" | head -c 100M; done',
} as const;

/** Writes the service `20-busy`, which is demoted before the store. */
export function writeBusyService(folder: ServiceFolder): void {
  const { host, log } = folder;
  for (const action of actions) {
    const file = join(folder.directory, '20-busy', action);
    const own = bodyFile(folder.memory, action);
    const body = `if [ -e '${own}' ]; then . '${own}'; fi`;
    writeLoggedScript({ file, log, host, service: 'busy', action, body });
  }
}

/** Sets what a host's script does from its next run on. Undefined: nothing special. */
export function setBusy(memory: string, action: ServiceAction, body: string | undefined): void {
  const file = bodyFile(memory, action);
  if (body === undefined) rmSync(file, { force: true });
  else writeFileSync(file, `${body}\n`);
}

function bodyFile(memory: string, action: ServiceAction): string {
  return join(memory, `busy.${action}`);
}
