// Asks GNU tar for the ACLs and capabilities of files, which Node cannot read. Other extended attributes, such as
// SELinux labels, may differ between hosts.
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { bytesOf } from '../base/raw-path.ts';

const CREATE = [
  ...['--create', '--format=posix', '--xattrs', '--xattrs-include=security.capability'],
  ...['--no-recursion', '--absolute-names', '--hard-dereference', '--ignore-failed-read'],
  ...['--warning=no-file-changed', '--warning=no-file-removed', '--quoting-style=c'],
];

/** tar reads no contents if the archive is /dev/null. */
const LIST = ['--file=/dev/null', '--acls', '-vvv'];

/** The header of an archive's first file fits into this many bytes. */
const HEADER_MAX = 128 * 1_024;
const CAPABILITY_FIELD = ' SCHILY.xattr.security.capability=';

/** The file has disappeared since the walk, or its file system has no attributes. */
const HARMLESS = /: (No such file or directory|Not a directory|Operation not supported)$/;

const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** Returns tar's output with one character for each byte. tar is stopped once it has written `maxBuffer` bytes. */
function runTar(words: readonly string[], places: readonly string[], maxBuffer = Infinity): string {
  const { stdout, stderr, status, signal, error } = spawnSync(
    'tar',
    [...CREATE, ...words, '--null', '--files-from=-'],
    {
      env: { PATH: process.env['PATH'], LC_ALL: 'C' },
      input: bytesOf(places.map((place) => `${place}\0`).join('')),
      maxBuffer,
    },
  );
  if (stdout?.length > maxBuffer) return stdout.toString('latin1');
  const lines = stderr?.toString().split('\n') ?? [];
  const complaint = lines.find((line) => line !== '' && !HARMLESS.test(line)) ?? error?.message;
  // The exit code is 1 if a file has changed meanwhile.
  if (complaint === undefined && (status === 0 || status === 1)) return stdout.toString('latin1');
  throw new Error(
    `ACLs and capabilities cannot be read (${complaint ?? `tar exited with ${signal ?? status}`}): ` +
      'check that GNU tar is installed, and that it can read the compared files',
  );
}

function unquote(name: string): string {
  return name.replaceAll(/\\([0-7]{3}|.)/g, (_, code: string) =>
    code.length === 3 ? String.fromCharCode(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code),
  );
}

/** Returns a file's capabilities in hexadecimal. The listing has only their size, but an archive begins with them. */
function capabilitiesOf(place: string, size: number): string {
  const archive = runTar(['--file=-'], [place], HEADER_MAX);
  const at = archive.indexOf(CAPABILITY_FIELD);
  const value = at < 0 ? '' : archive.slice(at + CAPABILITY_FIELD.length).slice(0, size);
  return bytesOf(value).toString('hex');
}

/**
 * Returns a text for each of these files and directories that still exists: its access and default ACL, with the names
 * of users and groups, and its capabilities. It is empty if there are none. Throws if they cannot be read.
 */
export function attributesAt(places: readonly string[]): ReadonlyMap<string, string> {
  if (places.length === 0) return new Map();
  const found = new Map<string, string>();
  // The lines about a file's attributes are indented.
  for (const lines of runTar(LIST, places).split(/\n(?! )/)) {
    const [, kind, name] = /^([-d]).*? "(\/.*?)\/?"$/m.exec(lines) ?? [];
    if (name === undefined) continue;
    const place = unquote(name);
    const acl = [...lines.matchAll(/^ {2}a: (.*)$/gm)].flatMap(([, list = '']) => list.split(','));
    const size = kind === '-' && /^ {2}x: (\d+) security\.capability$/m.exec(lines)?.[1];
    // The kernel sorts an ACL by numbers, which differ between hosts.
    const parts = acl.map((entry) => entry.replace(/\s+#effective.*/, '')).sort();
    found.set(place, [...parts, ...(size ? [capabilitiesOf(place, Number(size))] : [])].join());
  }
  return found;
}

/** Returns a text that changes with the local users and groups, and so with the names in ACLs. */
export function accountsStamp(): string {
  return ['/etc/passwd', '/etc/group']
    .map((file) => statSync(file, { throwIfNoEntry: false })?.ctimeMs)
    .join();
}
