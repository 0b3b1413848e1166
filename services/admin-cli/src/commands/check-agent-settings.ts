// Finds the settings that koi's agents would refuse when they start, for `koi-admin check-config`. koi-runner accepts
// them, so that the service itself reports its failure, and the host's other services start.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type ConfigProblem, describeProblem } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { objectionsToVolume, objectionToLinks } from '@koi/lib/services/drbd-volume';
import { tidyPath } from '@koi/lib/services/file-directories';
import { DISK } from '@koi/lib/services/server-files';
import { fullTimerName, fullUnitName, isUnitOfType } from '@koi/lib/services/unit-name';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import type { ServiceSettings } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';
import { isShipped, type ShippedAgent } from '@koi/lib/settings/shipped-agents';

interface Mistake {
  readonly setting: string;
  /** The index of the wrong entry, if the setting is a list. */
  readonly index?: number;
  readonly text: string;
  /** Whether the setting itself is valid, but names something that does not exist on this host. */
  readonly isMissing?: boolean;
}

interface Values {
  readonly text: (setting: string) => string;
  readonly list: (setting: string) => readonly string[];
  /** The name of this host. */
  readonly host: string;
}

/** Where systemd looks for units, by systemd.unit(5). It need not be running for this check. */
const UNIT_PATH = [
  ...['/etc', '/run'].flatMap((top) =>
    ['system', 'system.control', 'system.attached'].map((name) => `${top}/systemd/${name}`),
  ),
  ...['transient', 'generator', 'generator.early', 'generator.late'].map(
    (name) => `/run/systemd/${name}`,
  ),
  ...['/usr/local/lib', '/usr/lib', '/lib'].map((top) => `${top}/systemd/system`),
];

/** The exit code of getent for an unknown name. */
const NOT_FOUND = 2;

const OCF_AGENTS = '/usr/lib/ocf/resource.d';

function missing(setting: string, what: string, remedy = 'install it'): Mistake {
  const text = `${what} does not exist on this host: ${remedy}, or correct the name`;
  return { setting, text, isMissing: true };
}

function hasUnit(name: string): boolean {
  const files = [name, name.replace(/@.*(?=\.)/, '@')];
  return UNIT_PATH.some((place) => files.some((file) => existsSync(join(place, file))));
}

/** Checks that a setting names an existing unit of one of these types. `wanted` describes those for the message. */
function unitMistakes(
  setting: string,
  name: string,
  types: readonly string[],
  wanted: string,
): readonly Mistake[] {
  if (isUnitOfType(name, ...types)) return hasUnit(name) ? [] : [missing(setting, name)];
  return [{ setting, text: `must name ${wanted}` }];
}

function checkUnit({ text, list }: Values): readonly Mistake[] {
  const service = 'a single service, such as nginx.service';
  const trigger = 'sockets, timers or path units, as in [shop.socket, shop.timer]';
  return [
    ...['unit', 'base-unit']
      .filter((setting) => text(setting) !== '')
      .flatMap((setting) =>
        unitMistakes(setting, fullUnitName(text(setting)), ['service'], service),
      ),
    // The agent splits each entry at its spaces.
    ...list('triggers').flatMap((entry, index) =>
      (entry.match(/\S+/g) ?? [])
        .flatMap((name) => unitMistakes('triggers', name, ['socket', 'timer', 'path'], trigger))
        .map((one) => ({ ...one, index })),
    ),
  ];
}

function checkTimer({ text }: Values): readonly Mistake[] {
  const wanted = 'a single timer, such as certbot.timer. Give each timer a service of its own';
  return unitMistakes('unit', fullTimerName(text('unit')), ['timer'], wanted);
}

async function checkDrbd({ text, list, host }: Values): Promise<readonly Mistake[]> {
  const [hosts, device, directory] = [list('hosts'), text('device'), tidyPath(text('directory'))];
  const objections = objectionsToVolume({ hosts, device, directory, volume: text('volume') });
  if (objections.length > 0 || !hosts.includes(host)) return objections;
  const link = objectionToLinks(directory, await DISK.realPath(directory));
  return [
    ...(link === undefined ? [] : [{ setting: 'directory', text: link }]),
    ...(existsSync(directory) ? [] : [missing('directory', directory, 'create it')]),
    ...(existsSync(device) ? [] : [missing('device', device, 'attach it')]),
  ];
}

/** Checks the program and the user. A relative program is skipped: the agent has its own PATH and working directory. */
function checkCommand({ text, list }: Values): readonly Mistake[] {
  const [[program = ''], user] = [list('command'), text('user')];
  const lacksUser = user !== '' && spawnSync('getent', ['passwd', '--', user]).status === NOT_FOUND;
  return [
    ...(program.startsWith('/') && !existsSync(program) ? [missing('command', program)] : []),
    ...(lacksUser ? [missing('user', `the user ${user}`, 'create it')] : []),
  ];
}

/** Checks the resource agent and its parameters. No message quotes a parameter, because it may be a password. */
function checkOcf({ text, list }: Values): readonly Mistake[] {
  const program = join(OCF_AGENTS, text('resource-agent'));
  const form = 'must have the form name=value, such as ip=192.0.2.10';
  return [
    ...(existsSync(program) ? [] : [missing('resource-agent', program)]),
    ...list('parameters').flatMap((line, index) =>
      /^\s*(\w+=|#|$)/.test(line) ? [] : { setting: 'parameters', index, text: form },
    ),
  ];
}

function checkVirtualAddress({ list }: Values): readonly Mistake[] {
  const text = 'must be the name of one BIRD protocol. Write several as [one, two]';
  return list('bgp-sessions').flatMap((entry, index) =>
    /^[\w.:-]{1,64}$/.test(entry) ? [] : { setting: 'bgp-sessions', index, text },
  );
}

type Check = (values: Values) => readonly Mistake[] | Promise<readonly Mistake[]>;

const CHECKS: Readonly<Record<ShippedAgent, Check | undefined>> = {
  'systemd-unit': checkUnit,
  'systemd-timer': checkTimer,
  drbd: checkDrbd,
  command: checkCommand,
  ocf: checkOcf,
  'virtual-ip': checkVirtualAddress,
  postgresql: undefined,
  mariadb: undefined,
  mysql: undefined,
  redis: undefined,
  pgbouncer: undefined,
  dns: undefined,
  files: undefined,
};

/**
 * Returns the errors in the settings of a koi-service.yaml. If `warnOfMissing` is given, anything that does not exist
 * on this host is only a warning, because a service may be prepared before its unit or its directory.
 */
export async function checkAgentSettings(
  file: string,
  settings: ServiceSettings,
  host: string,
  warnOfMissing?: (text: string) => void,
): Promise<readonly ConfigProblem[]> {
  const text = (name: string) => settings.variables[variableOf({ name })] ?? '';
  const list = (name: string) => (text(name) === '' ? [] : text(name).split('\n'));
  const agent = agentNameOf(settings);
  const mistakes = (isShipped(agent) && (await CHECKS[agent]?.({ text, list, host }))) || [];
  if (mistakes.length === 0) return [];
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  return mistakes.flatMap(({ setting, index, text: cause, isMissing }) => {
    const isEntry = index !== undefined && source.has([setting, index]);
    const problem = source.atValue(isEntry ? [setting, index] : [setting], cause);
    if (!isMissing || warnOfMissing === undefined) return problem;
    warnOfMissing(describeProblem(problem));
    return [];
  });
}
