// Tells the user which parts of an application do not follow the master with its units, and the command for each.
import { basename } from 'node:path';
import { groupOption } from '@koi/lib/base/group-name';
import { quotePath } from '@koi/lib/base/quote-path';
import { isWithin, tidyPath } from '@koi/lib/services/file-directories';
import { listIn, textIn, type UnitLeftover } from '@koi/lib/services/host-inventory';
import { fullTimerName, fullUnitName } from '@koi/lib/services/unit-name';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import type { Draft } from './service-draft.ts';
import type { Situation } from './service-recipe.ts';
import type { Several } from './several-units.ts';

/** The time and the user of a job in /etc/cron.d, for sed. */
const JOB_START = String.raw`^\s*(@\w+|[0-9*]\S*(\s+\S+){4})\s+\S+\s+`;

/** Returns a sentence and a command for a socket or a job that is active on `hosts`. */
function jobAdvice({ kind, name, service = '' }: UnitLeftover, hosts: string, group: string) {
  const ask = `koi-admin is-master${groupOption(group)}`;
  const runs = `${name} runs on ${hosts}, regardless of which host is master. If it should run only on the master,`;
  const type = `${runs} install it on every host, and run this on each:`;
  const edit = `${runs} make it check \`${ask}\` on every host:`;
  const word = quotePath(name);
  switch (kind) {
    case 'socket':
      return service === ''
        ? [
            `${name} is listening on ${hosts}. If you do not need it, run this there:`,
            `  systemctl disable --now ${word}`,
          ]
        : [
            `${name} starts ${service} on ${hosts}. To run that unit only on the master:`,
            `  koi-setup add-service systemd-unit unit=${quotePath(service)}${groupOption(group)}`,
          ];
    case 'job-unit': {
      if (name.endsWith('.timer'))
        return [
          `${runs} install it on every host, and run:`,
          `  koi-setup add-service systemd-timer unit=${word}${groupOption(group)}`,
        ];
      const file = quotePath(`/etc/systemd/system/${service}.d/master-only.conf`);
      const write = `printf '[Service]\\nExecCondition=${ask}\\n' | install -D -m 644 /dev/stdin ${file}`;
      return [type, `  ${write} && systemctl daemon-reload`];
    }
    case 'cron-table':
      return [type, `  sed -i -E 's/${JOB_START}/&${ask} || exit 0; /' ${word}`];
    case 'cron-script':
      return [type, `  sed -i '1a ${ask} || exit 0' ${word}`];
    case 'cron-program':
      return [edit, `  \${EDITOR:-vi} ${word}`];
    case 'crontab':
      return [edit, `  crontab -e -u ${quotePath(basename(name))}`];
    case 'directory':
      return [];
  }
}

/** Returns a sentence and a command for those directories that overlap with none of a `files` service. */
function directoryAdvice(found: readonly string[], { name, group, others, agent }: Draft) {
  const copied = others
    .filter(({ written }) => hasRole(written['agent'], 'files', 'volume'))
    .flatMap(({ written }) => listIn(written, 'directory').map(tidyPath));
  const left = [...new Set(found)]
    .filter((path) => !found.some((other) => other !== path && isWithin(path, other)))
    .filter((path) => !copied.some((other) => isWithin(path, other) || isWithin(other, path)));
  const command = '  koi-setup add-service files';
  const mirror = [
    'If the application uses SQLite, Git or a maildir, a copy can be corrupt. Mirror that directory instead:',
    `  koi-setup add-service drbd device=DEVICE directory=DIRECTORY${groupOption(group)}`,
  ];
  const hint = [
    'If the application stores files that the next master will need, have koi copy their directories:',
    `${command} directory=DIRECTORY${groupOption(group)}`,
    ...mirror,
  ];
  if (left.length === 0) return copied.length === 0 && agent.name === 'systemd-unit' ? hint : [];
  const settings = left.map((path) => `directory=${quotePath(path)}`).join(' ');
  const rename = others.some((one) => one.name === 'files') ? ` --name ${name}-files` : '';
  return [
    `koi does not copy ${left.join(', ')}, and the application may use other directories too. ` +
      'If the next master will need these files, run:',
    `${command} ${settings}${rename}${groupOption(group)}`,
    ...mirror,
  ];
}

/** Returns the lines about all that the new units leave behind. Other agents have none. */
export function leftoverAdvice(all: Several<Situation>): readonly string[] {
  const [{ draft }] = all;
  const services = [
    ...all.map((one) => ({ ...one.draft.settings, agent: one.draft.agent.name })),
    ...draft.others.map(({ written }) => written),
  ];
  const timers = services
    .filter((settings) => settings['agent'] === 'systemd-timer')
    .map((settings) => fullTimerName(textIn(settings, 'unit')));
  const managed = services
    .filter((settings) => settings['agent'] !== 'systemd-timer')
    .flatMap((settings) => [...listIn(settings, 'unit'), ...listIn(settings, 'base-unit')])
    .map(fullUnitName);
  const found = all
    .flatMap(({ targets }) => targets)
    .flatMap(({ name: host, inventory }) =>
      (inventory.unit?.leftovers ?? []).map((one) => ({ ...one, host })),
    )
    .filter(({ name }) => !timers.includes(name))
    .filter(({ service }) => service === undefined || !managed.includes(service));
  const jobs = [...new Map(found.map((one) => [one.name, one])).values()].flatMap((one) => {
    const hosts = new Set(found.filter(({ name }) => name === one.name).map(({ host }) => host));
    return jobAdvice(one, [...hosts].join(', '), draft.group);
  });
  const directories = found.filter(({ kind }) => kind === 'directory').map(({ name }) => name);
  return [...directoryAdvice(directories, draft), ...jobs];
}
