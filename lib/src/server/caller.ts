// The caller of a call, as its listener has identified it, and the roles and names that it may use.
import type { DescService } from '@bufbuild/protobuf';
import type { CallContext as GrpcContext, ServiceImplementation } from 'nice-grpc';
import { formatIdentity, type Identity, type IdentityRole } from '../base/identity.ts';
import { koiError } from '../rpc/errors.ts';
import type { GrpcDefinition } from '../rpc/rpc-definition.ts';

/** How a listener identifies its callers. */
export type Trust =
  /** Without TLS: any caller that reaches the listener may do everything. */
  | 'open'
  /** By a socket file: only its owner can open it. */
  | 'socket'
  | 'certificates';

export interface Caller {
  readonly trust: Trust;
  /** The identities in its certificate; none without a certificate. */
  readonly identities: readonly Identity[];
  /** The fingerprint of the key in its certificate. Absent without a certificate. */
  readonly key?: string;
  /** The address without its port, or `socket` for a socket file. */
  readonly address: string;
}

/** What a service knows about a call besides its request. `signal` is aborted when the caller has left. */
export interface CallContext extends Pick<GrpcContext, 'metadata' | 'signal'> {
  readonly caller: Caller;
}

/** The functions that answer the calls of a service. */
export type Service<Of extends DescService> = ServiceImplementation<
  GrpcDefinition<Of>,
  CallContext
>;

/** Returns the identities in a caller's certificate as one text, `elector/b+runner/b`, or '' without a certificate. */
export function namesOf({ identities }: Caller): string {
  return identities.map(formatIdentity).join('+');
}

/** The caller in log messages: the identities in its certificate, and its address. */
export function describeCaller(caller: Caller): string {
  if (caller.trust === 'socket') return 'root over the socket';
  return caller.trust === 'open' ? caller.address : `${namesOf(caller)} at ${caller.address}`;
}

/**
 * Whether a caller may act in a role, and under `name` if one is given. With TLS its certificate decides. A caller on
 * the socket file is `root` only, and on a listener without TLS everything is allowed.
 */
export function mayActAs(caller: Caller, role: IdentityRole, name?: string): boolean {
  if (caller.trust === 'open') return true;
  if (caller.trust === 'socket') return role === 'root';
  return caller.identities.some(
    (one) => one.role === role && (name === undefined || one.name === name),
  );
}

/**
 * Throws PERMISSION_DENIED unless the caller's certificate has this role and name. Over TCP without TLS everything
 * passes, and over the socket file only the role `root`.
 */
export function requireName(caller: Caller, role: IdentityRole, name: string): void {
  if (mayActAs(caller, role, name)) return;
  throw koiError(
    'PERMISSION_DENIED',
    `it claims to be ${role} ${name}, but its certificate is for ${caller.identities.map(formatIdentity).join(', ')}`,
  );
}
