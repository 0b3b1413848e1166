// koi-call ACTION DIRECTORY: passes the action of a script to the resident agent in that directory. Only
// agents/resident/script runs this. It prints "exit CODE" or "fault CAUSE", or nothing if the agent does not answer.
// The agent's log goes to the error output.
import { spawn } from 'node:child_process';
import { writeSync } from 'node:fs';
import { ACTIONS } from '@koi/lib/base/service-action';
import { AgentDirectory } from './io/resident/agent-directory.ts';
import { awaitAgent, callForScript } from './io/resident/script-call.ts';

const EXIT_USAGE = 64;

function say(text: string): void {
  writeSync(2, `${text}\n`);
}

/**
 * Runs a program with the rights of this process, and sends its output to stderr. Resolves to whether it exited with 0.
 */
function runAsRoot(file: string, parameters: readonly string[]): Promise<boolean> {
  return new Promise((resolve) => {
    spawn(file, parameters, { stdio: ['ignore', 2, 2] })
      .once('exit', (code) => resolve(code === 0))
      .once('error', ({ message }) => {
        say(message);
        resolve(false);
      });
  });
}

const [, , name, path] = process.argv;
const action = [...ACTIONS, 'dry-run' as const].find((one) => one === name);
if (action === undefined || path === undefined) {
  say(`${name} is not an action of a resident agent: see koi-service(7)`);
  process.exit(EXIT_USAGE);
}
const connection = await awaitAgent(new AgentDirectory(path), say);
if (connection !== undefined) {
  // A signal ends this process, and so cancels the call.
  const { signal } = new AbortController();
  const end = await callForScript(connection, {
    action,
    variables: process.env,
    signal,
    say,
    runAsRoot,
  });
  if (end.kind === 'answered') writeSync(1, `exit ${end.code}\n`);
  if (end.kind === 'fault') writeSync(1, `fault ${end.cause}\n`);
}
process.exit();
