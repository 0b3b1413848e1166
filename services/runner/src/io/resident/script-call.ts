// Calls a resident agent for a script, and leaves the agent's reports in KOI_TELL as that script would.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { readWork } from '../process/living-process.ts';
import { askForStatus, writeReportFiles } from '../reports/report-directory.ts';
import { type CallEnd, type CallOptions, callAgent } from './agent-call.ts';
import { AgentConnection } from './agent-connection.ts';
import type { AgentDirectory } from './agent-directory.ts';
import { AgentSilence } from './agent-silence.ts';
import { type AssignmentMessage, assignmentOf } from './assignment-message.ts';

/** How long an agent may take until it listens. */
const START_MAX: Duration = 20_000;

/** The next check comes after this share of the time that has passed, so that checks leave a slow start the CPU. */
const POLL_SHARE = 0.03;
const POLL_INTERVAL_MIN: Duration = 5;

/**
 * Waits until a starting agent listens, and returns a connection to it. Undefined if it has ended, or does not listen
 * in time.
 */
export async function awaitAgent(
  directory: AgentDirectory,
  say: CallOptions['say'],
): Promise<AgentConnection | undefined> {
  const since = performance.now();
  const silence = new AgentSilence(() => readWork(directory.process?.pid ?? 0));
  for (let pause = 0; silence.add(pause) < START_MAX; await sleep(pause)) {
    const connection = AgentConnection.open(directory);
    if (connection !== undefined || directory.livingProcess === undefined) return connection;
    pause = Math.max(POLL_INTERVAL_MIN, POLL_SHARE * (performance.now() - since));
  }
  say(`the agent is still not listening after ${START_MAX / 1_000} s: koi is replacing it`);
  return undefined;
}

/**
 * Calls a resident agent on behalf of a script, and returns how the call has ended. If the agent answers, it prints any
 * problem, and writes the report and any request for a status to the directory KOI_TELL, as the script would.
 */
export async function callForScript(
  connection: AgentConnection,
  options: CallOptions,
): Promise<CallEnd> {
  const { action, variables, say } = options;
  let assignment: AssignmentMessage;
  try {
    assignment = await assignmentOf(action, variables, connection.directory);
  } catch (error) {
    return { kind: 'fault', cause: messageOf(error) };
  }
  const end = await callAgent(connection, assignment, options);
  if (end.kind !== 'answered') return end;
  const { report, problem, asksStatus } = end;
  for (const line of [problem, report.declined]) if (line !== undefined) say(line);
  const directory = variables['KOI_TELL'];
  if (directory) {
    writeReportFiles(directory, report);
    if (asksStatus) askForStatus(directory);
  }
  return end;
}
