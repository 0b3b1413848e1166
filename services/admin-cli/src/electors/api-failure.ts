// Turns an error of the API into an exit code, a message, and a hint what to do.
import { groupOption } from '@koi/lib/base/group-name';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { ForeignAnswer } from '@koi/lib/rpc/call-error';
import { KoiError, type KoiReason } from '@koi/lib/rpc/errors';
import {
  EXIT,
  type ExitCode,
  Failure,
  refused,
  unreachable,
} from '@koi/lib/terminal/command-failure';
import { ClientError, Status } from 'nice-grpc-common';
import { nobodyAnswers, type UnreachableAddresses } from './find-elector.ts';

/** Reasons after which another elector may succeed. The request has had no effect. */
const ASK_ANOTHER: ReadonlySet<KoiReason> = new Set([
  'NO_LEADER',
  'NO_QUORUM',
  'LEADER_UNREACHABLE',
  'STREAM_ENDED',
]);

/**
 * The hint if there is no leader or no majority. The elector's own message already says whom it hears, and what to do.
 */
const SEE_ELECTORS = 'run `koi-admin get-cluster` to see the state of each elector';

const SEE_CERTIFICATES = 'run `koi-setup pki show` to list the certificates and their expiry dates';

export const LOST_FOR_GOOD =
  'if a majority of the voting hosts is gone for good, ' +
  'run `koi-setup continue-without HOST...` to continue with the rest';

const NAME_A_HOST =
  'If a host does not recover and you want to give up its data, switch it off, or name another runner';

const HINTS: Readonly<Partial<Record<KoiReason, string>>> = {
  NO_LEADER: SEE_ELECTORS,
  NO_QUORUM: SEE_ELECTORS,
  RUNNER_UNKNOWN: 'run `koi-admin get-cluster` to list the runners',
  NODE_UNKNOWN: 'run `koi-admin get-cluster` to list the electors and runners',
  EPOCH_UNKNOWN: 'run `koi-admin events` to list the recorded epochs',
  RUNNER_NOT_ELECTABLE: 'run `koi-admin why` to see the state of each runner',
  RESTART_REFUSED: 'run `koi-admin why` to see the state of each runner',
  RUNNER_HELD:
    '`--force` overrides a recent failure, a slow takeover and failed checks, but nothing else',
  LOSS_UNDECIDED: `nothing was changed: try again in a moment. ${NAME_A_HOST}`,
  LOSS_REFUSED: 'run `koi-admin why` to see the state of each runner',
  MAINTENANCE: 'run `koi-admin maintenance off` first',
  OUTCOME_UNKNOWN:
    'before you repeat the command, check with `koi-admin get-cluster` whether it took effect',
  CONFIGURATION_INVALID: 'the daemon keeps its previous configuration',
  OVERLOADED: 'try again in a moment',
  PERMISSION_DENIED:
    "run the command as root on a host with a running elector, or use --config with an administrator's certificate",
  PEER_UNAUTHENTICATED: SEE_CERTIFICATES,
};

const UNSURE =
  'if you requested a change, it may have taken effect: check with `koi-admin get-cluster`';

/** The cluster has no host with the name in a request, which has had no effect. */
export class UnknownHost extends Failure {}

/** Whether to ask the next elector after this error. `repeatable`: whether the request may be carried out twice. */
export function mayAskAnother(error: unknown, repeatable: boolean): boolean {
  if (error instanceof KoiError) return ASK_ANOTHER.has(error.reason);
  if (!repeatable || !(error instanceof ClientError)) return false;
  return error.code === Status.UNAVAILABLE || error instanceof ForeignAnswer;
}

/** Whether the error is an elector's refusal of the caller, who is not authenticated or lacks the permission. */
export function refusesCaller(error: unknown): boolean {
  return (
    error instanceof KoiError &&
    (error.reason === 'PERMISSION_DENIED' || error.reason === 'PEER_UNAUTHENTICATED')
  );
}

/**
 * Returns the failure "this host's elector does not answer" if another elector has denied permission after the local
 * socket was unreachable, otherwise undefined. Root needs a certificate only without the socket, so that is the real
 * cause.
 */
export function localElectorFailure(
  error: unknown,
  silent: UnreachableAddresses,
): Failure | undefined {
  const isDenied = error instanceof KoiError && error.reason === 'PERMISSION_DENIED';
  if (!isDenied || !hasSocket(silent)) return undefined;
  return nobodyAnswers(
    silent,
    "this host's elector is not responding, and the other electors require an administrator's certificate",
    'check `systemctl status koi-elector`, and try again here or on another voting host',
  );
}

/** Whether this host's own elector is among those that have not answered. */
export function hasSocket(silent: UnreachableAddresses): boolean {
  return [...silent.keys()].some((one) => one.startsWith('unix:'));
}

function exitCodeOf(reason: KoiReason): ExitCode {
  if (reason === 'LOSS_UNDECIDED') return EXIT.NOT_YET;
  return ASK_ANOTHER.has(reason) ? EXIT.UNREACHABLE : EXIT.REFUSED;
}

/**
 * Converts an error of an API call to `address` into a `Failure` with exit code, message and hints. Rethrows any other
 * kind of error. `group`: the group of services in the request; empty: none.
 */
export function failureOf(error: unknown, address: string, group = ''): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof KoiError) {
    const hint = HINTS[error.reason]?.replace('koi-admin why', `$&${groupOption(group)}`);
    const exit = exitCodeOf(error.reason);
    const last = error.reason === 'NO_QUORUM' ? [LOST_FOR_GOOD] : [];
    const isUnknown = error.reason === 'RUNNER_UNKNOWN' || error.reason === 'NODE_UNKNOWN';
    const Kind = isUnknown ? UnknownHost : Failure;
    return new Kind(exit, error.message, ...(hint === undefined ? [] : [hint]), ...last);
  }
  if (!(error instanceof ClientError)) throw error;
  const { code, details } = error;
  if (error instanceof ForeignAnswer) {
    const hint = 'check that this is the address of an elector, not of a proxy';
    return unreachable(`${address} answered ${details}`, hint, UNSURE).withEffect('unknown');
  }
  if (code === Status.UNAVAILABLE) {
    return unreachable(`${address} is not available: ${details}`, UNSURE).withEffect('unknown');
  }
  if (code === Status.UNIMPLEMENTED) {
    const text = `${address} does not support this request: it may be running an earlier release of koi`;
    return refused(
      text,
      'upgrade koi on all electors, or use a koi-admin from the same release as theirs',
    );
  }
  return refused(`${address} answered ${Status[code] ?? `status ${code}`}: ${details}`);
}

/**
 * Returns the failure for a daemon that did not answer within the timeout. It warns that a change may have taken
 * effect.
 */
export function timeoutFailure(address: string, timeout: Duration): Failure {
  const text = `${address} did not answer within ${formatDuration(timeout)}`;
  return unreachable(text, UNSURE, 'use --timeout to wait longer').withEffect('unknown');
}
