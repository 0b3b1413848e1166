// The table of rights: which roles, by the caller's certificate, may call which service. Nobody may call a service
// that is not listed. The table in docs/reference/security.md is generated from this one.
import { formatIdentity, type IdentityRole, onlyReads, ROLES } from '../base/identity.ts';
import { koiError } from '../rpc/errors.ts';
import { type Caller, mayActAs } from './caller.ts';

export interface Right {
  readonly service: string;
  /** Callers with any of these roles may call the service. */
  readonly roles: readonly IdentityRole[];
  /** The methods that a reader may call too. A new method is closed to readers until it is listed. */
  readonly reads?: readonly string[];
  /** What the service itself requires in addition. */
  readonly condition: string;
}

export const RIGHTS: readonly Right[] = [
  {
    service: 'koi.election.v1.ElectionService',
    roles: ['elector'],
    condition: 'The caller must use the name in its certificate.',
  },
  {
    service: 'koi.runner.v1.RunnerService',
    roles: ['runner'],
    condition: 'The caller must use the name in its certificate.',
  },
  { service: 'koi.runner.v1.ClientListService', roles: ['runner'], condition: '' },
  {
    service: 'koi.runner.v1.ManifestService',
    roles: ['runner'],
    condition: 'A runner can store data only under the name in its certificate.',
  },
  { service: 'koi.link.v1.LinkService', roles: ['elector', 'runner'], condition: '' },
  {
    service: 'koi.files.v1.FilesService',
    roles: ['runner'],
    condition: 'The `files` agent serves this, and only to runners in the same group.',
  },
  {
    service: 'koi.admin.v1.AdminService',
    roles: ['elector', 'admin', 'root'],
    reads: [
      'GetCluster',
      'WatchCluster',
      'GetNode',
      'ListEvents',
      'WatchEvents',
      'ListFailures',
      'Explain',
    ],
    condition: "An elector may only relay another caller's request.",
  },
  {
    service: 'koi.local.v1.LocalService',
    roles: ['root'],
    condition: "It is available only on the daemon's Unix socket.",
  },
  { service: 'grpc.health.v1.Health', roles: ROLES, condition: '' },
  { service: 'grpc.reflection.v1.ServerReflection', roles: ROLES, condition: '' },
  { service: 'grpc.reflection.v1alpha.ServerReflection', roles: ROLES, condition: '' },
];

/** The roles that may call a method, by its path: `/koi.admin.v1.AdminService/GetCluster`. Empty: nobody may. */
export function rolesFor(path: string): readonly IdentityRole[] {
  const [, service, method = ''] = path.split('/');
  const { roles = [], reads = [] } = RIGHTS.find((right) => right.service === service) ?? {};
  return reads.includes(method) ? [...roles, 'reader'] : roles;
}

/** Throws if a caller has none of the roles that a method needs. */
export function requireRole(
  caller: Caller,
  path: string,
  roles: readonly IdentityRole[] = rolesFor(path),
): void {
  if (caller.trust === 'open' || roles.some((role) => mayActAs(caller, role))) return;
  const who =
    caller.trust === 'socket' ? 'root' : caller.identities.map(formatIdentity).join(' and ');
  const why = onlyReads(caller.identities)
    ? `its certificate is read-only. ${remedyFor(roles)}`
    : `it needs the role ${roles.join(' or ')}`;
  throw koiError(
    'PERMISSION_DENIED',
    `${who} does not have permission to call ${path.slice(1)}: ${why}`,
  );
}

/** What a reader can do about a method that needs one of these roles. */
function remedyFor(roles: readonly IdentityRole[]): string {
  if (roles.includes('admin'))
    return 'Use a certificate created by `koi-setup pki issue NAME --admin`';
  if (roles.includes('root')) return "Call the daemon's socket as root";
  return "This call is for koi's daemons: use koi.admin.v1.AdminService";
}
