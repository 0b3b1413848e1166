// The directory on which the master mounts the volume.
import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeField } from '@koi/lib/base/mount-field';
import { objectionToLinks } from '@koi/lib/services/drbd-volume';
import { outputOf, runProgram } from '../io/programs.ts';

function mountLines(): readonly string[] {
  return readFileSync('/proc/mounts', 'utf8').split('\n');
}

/** Whether /dev/drbd`minor` is mounted on a directory. */
export function isMounted(minor: number, directory: string): boolean {
  return mountLines().some((line) =>
    line.startsWith(`/dev/drbd${minor} ${escapeField(directory)} `),
  );
}

/** Returns why the volume cannot be mounted on a directory, or undefined if it can. */
export function objectionToMountPoint(directory: string): string | undefined {
  try {
    const link = objectionToLinks(directory, realpathSync(directory));
    if (link !== undefined) return link;
    if (mountLines().some((line) => line.split(' ')[1] === escapeField(directory)))
      return (
        `something other than koi has mounted a file system on ${directory}. ` +
        'Leave its files where they are, unmount it, and remove its entry from /etc/fstab'
      );
    if (readdirSync(directory).length === 0) return undefined;
    return `${directory} contains files, which the volume would hide: move them elsewhere`;
  } catch (error) {
    return `the volume needs an empty directory at ${directory}: ${messageOf(error)}`;
  }
}

/**
 * V9: makes the empty mount point immutable. Not even root can then create files there, so no application starts
 * without its data.
 */
export async function guardMountPoint(directory: string): Promise<void> {
  await outputOf('chattr', ['+i', directory]).catch((error: Error) => {
    throw new Error(
      `koi cannot stop applications from writing to the empty mount point ${directory}: ${error.message}`,
    );
  });
}

export async function mount(minor: number, directory: string): Promise<void> {
  await outputOf('mount', [
    '-t',
    'ext4',
    '-o',
    'errors=remount-ro',
    `/dev/drbd${minor}`,
    directory,
  ]);
}

/** Undoes an `fsfreeze`. The command fails if the file system is not frozen, which is the usual case. */
export async function thaw(directory: string): Promise<void> {
  await runProgram('fsfreeze', ['--unfreeze', directory]);
}
