// Calls a resident agent that listens without its script, as koi-runner does. A Node for each script would make the
// tests much slower. They wait synchronously, so a thread makes the call.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  MessageChannel,
  type MessagePort,
  receiveMessageOnPort,
  Worker,
} from 'node:worker_threads';
import type { Action } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';

export interface DirectCall {
  readonly action: Action;
  readonly variables: Readonly<Record<string, string>>;
  /** The words that precede the command of a step of root. */
  readonly enter: readonly string[];
  /** The file for all output. */
  readonly log: string;
  readonly limit: Duration;
}

export interface DirectRequest extends DirectCall {
  /** Gets the exit code, or undefined. Then `done` becomes 1. */
  readonly port: MessagePort;
  readonly done: Int32Array;
}

let thread: Worker | undefined;

/** Returns the exit code. Undefined: the script has to take the action. */
export function callDirectly(call: DirectCall): number | undefined {
  if (!existsSync(join(call.variables['KOI_TELL'] ?? '', 'agent/socket'))) return undefined;
  thread ??= new Worker(new URL('direct-call-thread.ts', import.meta.url), { execArgv: [] });
  thread.unref();
  const { port1, port2: port } = new MessageChannel();
  const done = new Int32Array(new SharedArrayBuffer(4));
  thread.postMessage({ ...call, port, done } satisfies DirectRequest, [port]);
  Atomics.wait(done, 0, 0, call.limit);
  const reply = receiveMessageOnPort(port1);
  port1.close();
  if (reply === undefined) throw new Error(`${call.action} has not ended within ${call.limit} ms`);
  if (reply.message instanceof Error) throw reply.message;
  return reply.message;
}
