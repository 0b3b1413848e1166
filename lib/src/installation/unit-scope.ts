// Decides how a service's systemd units enter its scope. `unit-files.ts` finds their files on a host.
import * as v from 'valibot';
import { isWithin } from '../services/file-directories.ts';
import { Names } from '../services/host-inventory.ts';

/** The paths that are in a scope only because the service's units use them. */
export const UnitFiles = v.object({
  required: Names,
  /** Where an override or a drop-in would be. If the master has none, a standby should have none either. */
  optional: Names,
});

export type UnitFiles = v.InferOutput<typeof UnitFiles>;

interface UnitScope {
  readonly paths: readonly string[];
  readonly unitFiles?: UnitFiles | undefined;
}

/** koi's own drop-ins, which depend on the host's role, and the links that enable units. */
const OF_THE_HOST =
  /\/systemd\/system\/[^/]+\.(d\/(zz-koi[^/]*|after-koi\.conf)|(wants|requires|upholds)(\/.*)?)$/;

/** Whether a file among systemd's units must be neither compared nor copied, even if `same` names its directory. */
export function isHostsOwnUnitFile(path: string): boolean {
  return OF_THE_HOST.test(path);
}

/** Adds the files of units to a scope, unless its paths contain them already. */
export function withUnitFiles<Scope extends UnitScope>(
  scope: Scope,
  ...found: readonly (UnitFiles | undefined)[]
): Scope {
  const all = (kind: keyof UnitFiles) =>
    [...new Set(found.flatMap((one) => one?.[kind] ?? []))]
      .filter((path) => !scope.paths.some((one) => isWithin(path, one)))
      .sort();
  const required = all('required');
  const optional = all('optional').filter((path) => !required.includes(path));
  if (required.length + optional.length === 0) return scope;
  return {
    ...scope,
    paths: [...scope.paths, ...required, ...optional],
    unitFiles: { required, optional },
  };
}

/** Whether this path is in the scope only because the service's units use it. */
export function isOfUnits(path: string, { unitFiles }: UnitScope): boolean {
  return [unitFiles?.required, unitFiles?.optional].some((paths) => paths?.includes(path));
}

/** Whether a unit works without this path of a scope. */
export function isOptional(path: string, { unitFiles }: UnitScope): boolean {
  return unitFiles?.optional.includes(path) ?? false;
}
