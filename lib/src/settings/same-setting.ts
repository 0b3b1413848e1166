// Reads the key `same` of a koi-service.yaml: the packages and paths that must be the same on all hosts.
import * as v from 'valibot';
import { isSafeToPrint } from '../base/escape-control-characters.ts';
import { type Reading, readBy, section, shown } from '../config/config-value.ts';
import { PACKAGE_NAME } from '../config/intended-differences.ts';

const ENTRIES_MAX = 128;
const PATH_LENGTH_MAX = 512;

/** Several paths or packages in one text. A path may contain a comma or a space, but hardly before a slash. */
const JOINED = /[\s,;]\/|^[\w.+-]+\s*[,;]|^[\w.+-]+\s+[a-z]/i;

/** Directories that are refused, while the paths below them are not. */
export const SHARED_DIRECTORIES =
  `/ /bin /etc /etc/default /etc/network /etc/ssh /etc/sysconfig /etc/systemd /etc/systemd/system /home
  /lib /media /mnt /opt /root /sbin /srv /tmp /usr /usr/bin /usr/lib /usr/local /usr/sbin /usr/share /var /var/cache
  /var/lib /var/log /var/spool /var/tmp`.split(/\s+/);

/** Paths that are refused with all below them. */
const OF_THE_HOST = [
  /^\/(boot|dev|proc|run|sys|var\/lib\/(apt|dpkg|rpm|systemd))(\/|$)/,
  /^\/etc\/(g?shadow|passwd|group|hostname|machine-id|fstab|ssh\/ssh_host_[^/]*)$/,
];
const OF_KOI = /^\/(etc\/koi|var\/lib\/koi(-\w+)?)(\/|$)/;
const OF_A_DATABASE = /^\/var\/lib\/(mariadb|mysql|pgsql|postgresql|redis|valkey)(\/|$)/;

/** Returns why a path cannot be compared between hosts, as the words after it, or undefined if it can. */
export function objectionToComparedPath(path: string): string | undefined {
  if (!path.startsWith('/') || /\/\.\.?(\/|$)|[*?]/.test(path) || !isSafeToPrint(path))
    return 'must be an absolute path without wildcards, . or .., such as /etc/apache2';
  if (path.length > PATH_LENGTH_MAX) return `must have at most ${PATH_LENGTH_MAX} characters`;
  if (SHARED_DIRECTORIES.includes(path) || OF_THE_HOST.some((one) => one.test(path)))
    return "is specific to each host: name the application's own files or directories";
  if (OF_KOI.test(path))
    return "contains koi's own files: use koi-setup copy-services to copy the ones that hosts share";
  return OF_A_DATABASE.test(path)
    ? "contains a database's files, which the agent for that database replicates"
    : undefined;
}

function readPath(written: string): Reading<string> {
  const path = written.replaceAll(/\/+/g, '/').replace(/(?<=.)\/$/, '');
  const objection = objectionToComparedPath(path);
  return objection === undefined
    ? { value: path }
    : `contains ${shown(written)}, which ${objection}`;
}

function readPackage(name: string): Reading<string> {
  return PACKAGE_NAME.test(name)
    ? { value: name }
    : `contains ${shown(name)}, which is not a package name: write the name without a version, like redmine`;
}

/** Returns a schema for a list, or for a single entry. It yields the entries sorted, each once. */
function entries(read: (written: string) => Reading<string>, example: string) {
  const schema = readBy<readonly string[]>((input) => {
    const written = [input].flat();
    if (!written.every((one) => typeof one === 'string')) return `must be a list like ${example}`;
    if (written.length > ENTRIES_MAX) return `must have at most ${ENTRIES_MAX} entries`;
    // YAML reads entries with commas or spaces between them as a single text.
    const joined = written.find((one) => JOINED.test(one));
    if (joined !== undefined)
      return (
        `contains ${shown(joined)}, which is read as a single entry: ` +
        `write a list with brackets and commas, like ${example}`
      );
    const values = new Set<string>();
    for (const reading of written.map(read)) {
      if (typeof reading === 'string') return reading;
      values.add(reading.value);
    }
    return { value: [...values].sort() };
  });
  return v.nullish(schema, []);
}

export const sameSetting = section(
  {
    packages: entries(readPackage, '[redmine, apache2]'),
    paths: entries(readPath, '[/etc/apache2, /opt/shop/current]'),
  },
  'a section like { packages: [redmine], paths: [/etc/apache2] }',
);
