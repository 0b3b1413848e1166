// Finds, holds and kills single processes of a trial's hosts.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { signalQuietly } from '../../../services/agent/src/io/server-processes.ts';
import { backgroundProcessOf } from '../../../services/agent/src/postgresql/server/server-processes.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import type { PostgresTrial } from './postgres-trial.ts';

/** As during a fast checkpoint, it then reads no configuration. Returns a function that lets it continue. */
export function holdCheckpointer(
  t: ExecutionContext,
  trial: PostgresTrial,
  host: Host,
): () => void {
  const server = Number.parseInt(
    readFileSync(trial.fileOf(host, 'data/postmaster.pid'), 'utf8'),
    10,
  );
  const checkpointer = backgroundProcessOf(server, 'checkpointer');
  if (checkpointer === undefined) throw new Error(`the server of ${host} has no checkpointer`);
  const resume = () => signalQuietly(checkpointer.id, 'SIGCONT');
  process.kill(checkpointer.id, 'SIGSTOP');
  t.teardown(resume);
  return resume;
}

/** Kills the agent as soon as a shell command succeeds. A script blocks the test meanwhile, so a shell does that. */
export function killAgentWhen(
  t: ExecutionContext,
  trial: PostgresTrial,
  host: Host,
  condition: string,
): void {
  const kill = `{ kill -KILL ${trial.agentOf(host)}; break; }`;
  const script = `for _ in $(seq 3000); do ${condition} && ${kill}; sleep 0.01; done`;
  const shell = spawn('sh', ['-c', script], { stdio: 'ignore' });
  t.teardown(() => shell.kill('SIGKILL'));
}
