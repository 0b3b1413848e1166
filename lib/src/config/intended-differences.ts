// Tells the kinds of entries in `runner.differs` apart: services and their settings, paths, and packages.

/** The names that dpkg and rpm allow. No package manager can mistake such a name for an option or a pattern. */
export const PACKAGE_NAME = /^[A-Za-z0-9][\w.+-]{0,127}$/;

const PACKAGE_PREFIX = 'package:';

const SERVICE_OR_SETTING = /^[^./]+(\.[a-z0-9-]+|\.status\.(master|standby))?$/;

/** Whether this is a valid entry of `runner.differs`. */
export function isDifference(entry: string): boolean {
  if (entry.startsWith('/')) return /^(\/+(?!\.\.?(\/|$))[^/*?]+)+\/*$/.test(entry);
  if (entry.startsWith(PACKAGE_PREFIX))
    return PACKAGE_NAME.test(entry.slice(PACKAGE_PREFIX.length));
  return SERVICE_OR_SETTING.test(entry);
}

/** Returns the entries that name a service, or a setting as SERVICE.SETTING. */
export function serviceEntriesIn(differs: readonly string[]): readonly string[] {
  return differs.filter((entry) => !entry.startsWith('/') && !entry.startsWith(PACKAGE_PREFIX));
}

export function pathsIn(differs: readonly string[]): readonly string[] {
  return differs.filter((entry) => entry.startsWith('/'));
}

export function packagesIn(differs: readonly string[]): readonly string[] {
  return differs
    .filter((entry) => entry.startsWith(PACKAGE_PREFIX))
    .map((entry) => entry.slice(PACKAGE_PREFIX.length));
}

/** Returns the entry of `runner.differs` which says that this package differs on purpose. */
export function entryForPackage(name: string): string {
  return PACKAGE_PREFIX + name;
}
