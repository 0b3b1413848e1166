// Calls a resident agent for a script, and leaves the agent's reports in KOI_TELL as that script would.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { askForStatus, writeReportFiles } from '../reports/report-directory.ts';
import { type CallEnd, type CallOptions, callAgent } from './agent-call.ts';
import { AgentConnection } from './agent-connection.ts';
import type { AgentDirectory } from './agent-directory.ts';
import { type AssignmentMessage, assignmentOf } from './assignment-message.ts';

/** How long an agent may take until it listens, and how often that is checked. */
const START_MAX: Duration = 20_000;
const START_POLL_INTERVAL: Duration = 5;

/**
 * Waits until a starting agent listens, and returns a connection to it. Undefined if it has ended, or does not listen
 * in time.
 */
export async function awaitAgent(
  directory: AgentDirectory,
  say: CallOptions['say'],
): Promise<AgentConnection | undefined> {
  for (let waited = 0; waited < START_MAX; waited += START_POLL_INTERVAL) {
    const connection = AgentConnection.open(directory);
    if (connection !== undefined || directory.livingProcess === undefined) return connection;
    await sleep(START_POLL_INTERVAL);
  }
  say(`the agent does not listen after ${START_MAX / 1_000} s: koi replaces it`);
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
