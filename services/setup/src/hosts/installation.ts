// The step that installs koi on a host.
import { basename } from 'node:path';
import { quotePath } from '@koi/lib/config/path-safety';
import { misused } from '@koi/lib/terminal/command-failure';
import { type Host, on } from './shell-host.ts';

/** The path of the copied package. Only root can write there, so nobody else can replace the package. */
const PLACE = '/var/cache/koi-package';

/** The command that installs each kind of package. */
const INSTALLERS: readonly (readonly [ending: string, line: string])[] = [
  ['.deb', `apt-get install -y ${PLACE}.deb`],
  [
    '.rpm',
    `if command -v dnf; then dnf install -y ${PLACE}.rpm; else rpm -U --replacepkgs ${PLACE}.rpm; fi`,
  ],
  ['.tar.gz', `mkdir ${PLACE} && tar -xzf ${PLACE}.tar.gz -C ${PLACE} && ${PLACE}/*/install`],
];

/** Installs a package. Without one, it checks that the host has koi. */
export function installation(host: Host, file: string | undefined) {
  const { name } = host;
  if (file === undefined) {
    const missing = 'koi is not installed on this host: install it with --package';
    return {
      title: `checks that koi is installed on ${name}`,
      line: `${on(host, 'command -v koi-elector')} >/dev/null || { echo ${quotePath(missing)} >&2; false; }`,
    };
  }
  const [ending, install] = INSTALLERS.find(([end]) => file.endsWith(end)) ?? [];
  if (ending === undefined) {
    throw misused(`--package ${file}: must be a .deb, .rpm or .tar.gz file`);
  }
  const line = `rm -rf ${PLACE}* && cat >${PLACE}${ending} && ${install} && rm -r ${PLACE}*`;
  return {
    title: `installs ${basename(file)} on ${name}`,
    line: `${on(host, line)} <${quotePath(file)}`,
  };
}
