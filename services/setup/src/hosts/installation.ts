// The step that installs koi on a host.
import { basename } from 'node:path';
import { misused } from '@koi/lib/terminal/command-failure';
import type { PackageFormat, Step } from './host-work.ts';
import type { Host } from './shell-host.ts';

const FORMATS: readonly PackageFormat[] = ['.deb', '.rpm', '.tar.gz'];

/** Returns a package file's format, by the end of its name. Throws a usage error if it is not .deb, .rpm or .tar.gz. */
export function formatOf(file: string): PackageFormat {
  const format = FORMATS.find((ending) => file.endsWith(ending));
  if (format !== undefined) return format;
  throw misused(`--package ${file}: must be a .deb, .rpm or .tar.gz file`);
}

/**
 * Returns the step that installs koi's package `file` on a host. Without a file, the step checks that koi is installed.
 */
export function installation(host: Host, file: string | undefined): Step {
  if (file === undefined)
    return { kind: 'require-koi', host, title: `checks that koi is installed on ${host.name}` };
  return {
    kind: 'install',
    host,
    file,
    format: formatOf(file),
    title: `installs ${basename(file)} on ${host.name}`,
  };
}
