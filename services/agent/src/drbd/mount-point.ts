// The directory on which the master mounts the volume.
import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeField } from '@koi/lib/base/mount-field';
import { outputOf, runProgram } from '../io/programs.ts';

/** Whether /dev/drbd`minor` is mounted on a directory. */
export function isMounted(minor: number, directory: string): boolean {
  const lines = readFileSync('/proc/mounts', 'utf8').split('\n');
  return lines.some((line) => line.startsWith(`/dev/drbd${minor} ${escapeField(directory)} `));
}

/** Returns why the volume cannot be mounted on a directory, or undefined if it can. */
export function objectionToMountPoint(directory: string): string | undefined {
  try {
    if (realpathSync(directory) !== directory)
      return `the path ${directory} contains a symbolic link: use the real path of the directory`;
    if (readdirSync(directory).length === 0) return undefined;
    return `${directory} contains files, which the volume would hide: move them elsewhere`;
  } catch (error) {
    return `the volume needs an empty directory at ${directory}: ${messageOf(error)}`;
  }
}

/** V9: not even root can create files in the empty directory, so no application starts there with no data. */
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

/** Ends an `fsfreeze`. Usually there is none, and the command then fails. */
export async function thaw(directory: string): Promise<void> {
  await runProgram('fsfreeze', ['--unfreeze', directory]);
}
