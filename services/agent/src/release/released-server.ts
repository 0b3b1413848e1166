// What a hand-back needs of each database. Each step has a process of its own, and can be taken twice. The findings of
// `inspect` are stored, and may be those of an earlier release.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { type ReleaseAnswer, ReleaseRequest } from '@koi/lib/services/server-release';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import { firstLineOf } from '../io/call-password.ts';
import { answerSetup } from '../io/setup-request.ts';
import { NoAnswer } from '../io/waiting.ts';
import { ReleasedFiles } from './released-files.ts';

/** A server that is silent for longer counts as frozen. */
export const ANSWER_MAX: Duration = 15_000;

export const WRITTEN_BY = '# Written by koi-setup hand-back.';

export type StepResult = Partial<Omit<ReleaseAnswer, 'forRoot'>> | undefined;

export interface ReleasedServer {
  /** Runs while koi has the server, and changes nothing. Rejects if systemd could not take koi's place. */
  inspect(): Promise<StepResult>;
  /** The last work on the primary before koi stops it. It does no harm if koi keeps the server after all. */
  prepare?(): Promise<undefined>;
  /** Makes the primary's commits wait for nobody, since koi is about to stop all servers at the same time. */
  endWaiting?(): Promise<undefined>;
  /** Gives the files of the stopped server its role. Clients wait for this step. */
  configure(): Promise<StepResult>;
  /** Runs when all files are in place, and systemd has started the server, unless that is parked. */
  finish?(): Promise<StepResult>;
  /** Checks that a follower is connected to its primary. The result has `missing` until it is. */
  follows?(): Promise<StepResult>;
}

type ServerKind = new (request: ReleaseRequest, files: ReleasedFiles) => ReleasedServer;

function explainSilence(error: unknown): never {
  if (!(error instanceof NoAnswer)) throw error;
  throw refused(`the server gave ${error.message}`, 'run the command again when it responds');
}

/**
 * Reads one hand-back request from koi-setup, runs its step with the class that `kinds` loads for the database, and
 * writes the answer. The answer includes the file changes that are left to root.
 */
export function answerReleaseRequest(
  kinds: Readonly<Record<ReleaseRequest['service']['agent'], () => Promise<ServerKind>>>,
): Promise<void> {
  return answerSetup(ReleaseRequest, async (request) => {
    const Kind = await kinds[request.service.agent]();
    const files = new ReleasedFiles();
    const result = await new Kind(request, files)[request.step]?.().catch(explainSilence);
    return { ...result, forRoot: files.forRoot };
  });
}

/**
 * Returns the service's password from the request, or else from the first line of its password file. Root does not read
 * a file behind another user's link, so this process then tries with its own rights.
 */
export function passwordOf({ password, service }: ReleaseRequest): string {
  return password ?? firstLineOf(`${service.settings['passwordFile']}`);
}

/** Returns the error that refuses a hand-back because koi has not found this host's server since the boot. */
export function notFound({ host }: ReleaseRequest): Failure {
  return refused(
    'koi has not found the server since this host booted',
    `run \`koi-admin why ${host}\` to see the cause, then fix it or remove the service from that host`,
  );
}

/**
 * Returns the result of the step `follows`: undefined (success) if the replica is connected, otherwise a `missing`
 * message.
 */
export function linkResult(isLinked: boolean): StepResult {
  return isLinked ? undefined : { missing: 'it is not connected' };
}

/** Converts an error that may be temporary to a result that means "not finished yet", with its message in `missing`. */
export function notYet(error: unknown): StepResult {
  return { missing: messageOf(error) };
}
