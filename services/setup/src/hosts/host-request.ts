// How every command asks koi's programs on a host, and reads their answers.
import { ONE_AT_A_TIME } from '@koi/lib/services/major-upgrade';
import { EXIT, type Failure, refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type * as v from 'valibot';
import { type Order, orderWords } from '../own-host/admin-orders.ts';
import type { Surveyor } from './cluster-survey.ts';
import type { Clock } from './setup-steps.ts';
import { type Host, type Limit, on, type ShellResult, words } from './shell-host.ts';

/** One run of a hidden command of koi-setup. */
export interface Request {
  readonly host: Host;
  /** The command's name and arguments. */
  readonly command: readonly string[];
  /** A last argument, as JSON. Every user of the host can read it. */
  readonly body?: unknown;
  /**
   * Whether it waits for the host's lock. A step outlives its ssh, and the next command must not see its work half
   * done.
   */
  readonly locks?: boolean;
  /** Its standard input. In a pipe, only the first request has one. */
  readonly input?: string | undefined;
  /** The time limit. Absent: the default. --timeout overrides it if it is a duration. */
  readonly limit?: Limit;
}

/** The part of the executor that needs koi on the hosts. */
export interface Requester extends Surveyor {
  readonly clock: Clock;
  request(request: Request): Promise<ShellResult>;
  /** Runs both at once, within the limit of the second, which reads the output of the first. */
  pipe(from: Request, to: Request): Promise<ShellResult>;
  /** Runs koi-admin. */
  order(host: Host, order: Order): Promise<ShellResult>;
  /** Touches a file on the host every few seconds, each time by a new login. Returns the function that ends that. */
  pulse(host: Host, file: string): () => void;
  /** From now on the command continues if its terminal is closed. */
  outlastTerminal(): void;
}

/** Returns the shell command that runs a hidden command of koi-setup on the request's host, as root. */
export function requestLine({ host, command, body, locks }: Request): string {
  const json = body === undefined ? [] : [JSON.stringify(body)];
  return on(host, words(...(locks ? ONE_AT_A_TIME : []), 'koi-setup', ...command, ...json));
}

/**
 * Returns the shell pipeline that feeds the output of one request into another. The sender takes no lock: the receiver
 * may be on the same host, and several may read at once.
 */
export function pipeLine(from: Request, to: Request): string {
  return `${requestLine({ ...from, locks: false })} | ${requestLine(to)}`;
}

/** Returns the shell command that runs koi-admin with this order on a host, as root. */
export function orderLine(host: Host, order: Order): string {
  return on(host, words(...orderWords(order)));
}

/**
 * Returns the error for a command that has failed on the host `name`: its messages and hints, or that the host's
 * release lacks the command or its step.
 */
export function failureOn(name: string, said: ShellResult): Failure {
  if (said.code === EXIT.USAGE)
    return refused(`${name} has an earlier release of koi: upgrade it first`);
  return refused(`on ${name}: ${said.errors || 'the step was interrupted'}`, ...(said.hints ?? []));
}

/** Returns the standard output of a command that has run on the host `name`. Throws if the command has failed. */
export function outputFrom(name: string, said: ShellResult): string {
  if (!said.succeeded) throw failureOn(name, said);
  return said.out;
}

/**
 * Parses and validates the JSON output of a command that has run on the host `name`. Throws if the command has failed,
 * or its output does not match the schema.
 */
export function answerFrom<Schema extends v.GenericSchema>(
  name: string,
  said: ShellResult,
  schema: Schema,
): v.InferOutput<Schema> {
  return parseMessage(schema, outputFrom(name, said), `the answer of ${name}`);
}

/**
 * Runs a request on its host, and returns the validated JSON answer. Throws if the request fails, or the answer does
 * not match the schema.
 */
export async function answerTo<Schema extends v.GenericSchema>(
  executor: Requester,
  request: Request,
  schema: Schema,
): Promise<v.InferOutput<Schema>> {
  return answerFrom(request.host.name, await executor.request(request), schema);
}
