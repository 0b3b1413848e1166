// Writes the services of a test host: shell scripts that log their start and end, and a web service with a real
// process and a port that only one host can use.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeLoggedScript } from './logged-script.ts';

/** The options for a host's services. */
export interface ServiceFolder {
  /** The host's name in the log and in the answers of the web service. */
  readonly host: string;
  /** The `servicesDirectory` of the host's runner. */
  readonly directory: string;
  /** The directory for the scripts' own data, and for the exit codes that a test sets for `status`. */
  readonly memory: string;
  /** The log of all hosts. */
  readonly log: string;
  /** The loopback port of the web service, the same on every host. Undefined: no web service. */
  readonly webPort: number | undefined;
}

/** All scripts that a service may have. */
export const actions = ['start', 'stop', 'promote', 'demote', 'status', 'failed'] as const;
export type ServiceAction = (typeof actions)[number];

const webProgram = fileURLToPath(new URL('./exclusive-web', import.meta.url));

/** Writes `10-store`, and `20-web` if there is a port for it. */
export function writeServiceFolder(folder: ServiceFolder): void {
  mkdirSync(folder.memory, { recursive: true });
  const { host, log } = folder;
  for (const action of actions) {
    const write = (entry: string, service: string, body: string) => {
      const file = join(folder.directory, entry, action);
      writeLoggedScript({ file, log, host, service, action, body });
    };
    write('10-store', 'store', storeBody(folder, action));
    const web = webBody(folder, action);
    if (web !== undefined) write('20-web', 'web', web);
  }
}

/** The file with the exit code of the store's status script. Without it the code is 0. */
export function storeStatusFile(memory: string): string {
  return join(memory, 'store-status');
}

function storeBody(folder: ServiceFolder, action: ServiceAction): string {
  const file = storeStatusFile(folder.memory);
  return action === 'status' ? `[ -e '${file}' ] && code=$(cat '${file}')` : ':';
}

function webBody(folder: ServiceFolder, action: ServiceAction): string | undefined {
  if (folder.webPort === undefined) return undefined;
  const idFile = join(folder.memory, 'web-id');
  const ready = join(folder.memory, 'web-ready');
  // Waits at most 5 s for the port, which usually takes 0.1 s.
  const start = `rm -f '${ready}'
'${webProgram}' '${folder.host}' ${folder.webPort} '${ready}' </dev/null >/dev/null 2>&1 &
id=$!
echo $id >'${idFile}'
tries=0
while [ ! -e '${ready}' ]; do
  tries=$((tries + 1))
  if [ $tries -gt 250 ] || ! kill -0 $id 2>/dev/null; then code=1; break; fi
  sleep 0.02
done`;
  const end = `if [ -e '${idFile}' ]; then
  id=$(cat '${idFile}')
  kill -KILL $id 2>/dev/null
  while kill -0 $id 2>/dev/null && ! grep -q '^State:.Z' /proc/$id/status 2>/dev/null; do sleep 0.01; done
  rm -f '${idFile}'
fi`;
  switch (action) {
    case 'promote':
      return start;
    case 'demote':
    case 'stop':
    case 'failed':
      return end;
    case 'status':
      return `if [ "$KOI_IS_PROMOTED" = 1 ]; then kill -0 $(cat '${idFile}') 2>/dev/null || code=1; fi`;
    case 'start':
      return ':';
  }
}
