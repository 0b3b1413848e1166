// Writes a service script that logs its start and its end in the log of its test cluster.
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** The script's place, its names in the log, and its commands. */
export interface LoggedScript {
  readonly file: string;
  readonly log: string;
  readonly host: string;
  readonly service: string;
  readonly action: string;
  /** In sh. It may set `code` to the exit code, which is otherwise 0. */
  readonly body: string;
}

/** Writes the script, and creates its directory. */
export function writeLoggedScript(script: LoggedScript): void {
  const { file, log, host, service, action, body } = script;
  // Bash knows the time. Other shells would have to start `date`, which takes longer than most of these scripts.
  const text = `#!/bin/bash
note() { echo "\${EPOCHREALTIME//[!0-9]/}000 ${host} ${service} ${action} $*" >>'${log}'; }
note begin "\${KOI_EPOCH:-0}"
code=0
${body}
note end $code
exit $code
`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  chmodSync(file, 0o755);
}
