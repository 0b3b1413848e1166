// Finds the mounts and the processes that use a path on this host.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { unless } from '@koi/lib/base/files';
import { unescapeField } from '@koi/lib/base/mount-field';
import { isWithin } from '@koi/lib/services/file-directories';
import type { User } from '../hosts/volume-request.ts';

/**
 * Returns the result of reading from /proc, or undefined if the process has ended, or lacks that entry as a kernel
 * thread does.
 */
function ifReadable<Result>(read: () => Result): Result | undefined {
  return unless(['ENOENT', 'ESRCH', 'EINVAL', 'EACCES', 'EPERM'], read);
}

function textOf(pid: string, name: string): string {
  return ifReadable(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';
}

/** Returns the mounts that a process sees. `root`: the directory of the file system that appears at `target`. */
export function mountsOf(pid = 'self') {
  return textOf(pid, 'mountinfo')
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [, , number = '', root = '', target = ''] = line.split(' ').map(unescapeField);
      return { number, root, target };
    });
}

function openPathsOf(pid: string): readonly string[] {
  const descriptors = ifReadable(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  const links = ['cwd', 'root', 'exe', ...descriptors.map((one) => `fd/${one}`)];
  return [
    ...links.flatMap((link) => ifReadable(() => readlinkSync(`/proc/${pid}/${link}`)) ?? []),
    ...(textOf(pid, 'maps').match(/(?<= )\/.*/g) ?? []),
  ];
}

/** Returns the processes that have something at or below `path` open, mapped, or mounted as in a container. */
export function usersOf(path: string): readonly User[] {
  const ownMount = mountsOf()
    .filter(({ target }) => isWithin(path, target))
    .toSorted((one, other) => one.target.length - other.target.length)
    .at(-1);
  const inner = ownMount && join(ownMount.root, relative(ownMount.target, path));
  const hasMounted = (pid: string) =>
    inner !== undefined &&
    mountsOf(pid).some(({ number, root }) => number === ownMount?.number && isWithin(root, inner));
  return readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && Number(pid) !== process.pid)
    .filter((pid) => openPathsOf(pid).some((one) => isWithin(one, path)) || hasMounted(pid))
    .map((pid) => ({
      pid: Number(pid),
      name: textOf(pid, 'comm').trim(),
      unit: /[^/\n]+\.(service|scope)(?=\/|$)/m.exec(textOf(pid, 'cgroup'))?.[0] ?? '',
    }));
}
