// Builds the remarks of `add-service` on a server's variables and its unit: what it loses, and what a standby lacks.
import type { FoundServer } from '@koi/lib/services/host-inventory';
import type { Variables } from '@koi/lib/services/unit-variables';

/** The unit that koi reads. `text`: the output of `systemctl cat`. */
export interface UnitStart {
  readonly name: string;
  readonly text: string;
  readonly variables: Variables;
}

/** The unit of a running server, and the names of its variables. */
export interface RunningStart {
  readonly unit: string | undefined;
  readonly names: readonly string[];
}

type Start = Pick<FoundServer, 'key' | 'variables' | 'limits' | 'leftBehind'>;

function anyOf(...patterns: readonly string[]): RegExp {
  return new RegExp(`^(${patterns.join('|')})$`);
}

/** The variables that pass options to a server. koi takes options only from the server's configuration. */
const OPTION_VARIABLES = ['MYSQLD_OPTS', 'MYSQL_HOME', 'MARIADB_HOME', 'MYSQL_GROUP_SUFFIX'];

/** The variables that shells, systemd and the packages set by themselves. */
const USUAL_VARIABLE = anyOf(
  '_.*|(OLD)?PWD|SHLVL|SHELL|HOME|USER|LOGNAME|MAIL|PATH|TERM|LS_COLORS|LANG|(SSH|SUDO|XDG|DBUS|KOI)_.*',
  'INVOCATION_ID|JOURNAL_STREAM|NOTIFY_SOCKET|PIDFILE|(RUNTIME|STATE|LOGS)_DIRECTORY',
  '(SYSTEMD|LISTEN|MEMORY_PRESSURE)_.*',
  'PG(DATA|SYSCONFDIR|LOCALEDIR|_GRANDPARENT_PID|_OOM_ADJUST_.*)|MYSQLD_PARENT_PID',
  ...OPTION_VARIABLES,
);

/** The unit directives that koi carries over, and those for supervision, which is koi's own work. */
const COVERED_DIRECTIVE = anyOf(
  '(Unset)?Environment|EnvironmentFile|Limit.*|UMask',
  'Type|User|Group|PIDFile|Restart.*|Timeout.*|Kill.*|SendSIGKILL|ExecReload|TasksMax|Syslog.*',
);

/** The directives of [Service] in the administrator's own files. */
function ownDirectives(text: string): readonly string[] {
  const names = text
    .split(/(?:^|\n\n)# (?=\/\S+\.(?:service|conf)\n)/)
    .filter((file) => /^\/(etc|run)\/(?!.*\/(zz-koi-|service\.d\/))/.test(file))
    .flatMap((file) => file.replaceAll('\\\n', ' ').split(/^(?=\[)/m))
    .filter((section) => section.startsWith('[Service]'))
    .flatMap((section) => section.match(/(?<=^[ \t]*)\w+(?=[ \t]*=[ \t]*\S)/gm) ?? []);
  return [...new Set(names)];
}

/**
 * Compares a server's unit and running process with how koi would start it. Returns the names of the custom variables
 * and limits that koi carries over, and descriptions of what it leaves behind. `filed`: the names in Debian's file
 * `environment`.
 */
export function compareStartEnvironment(
  filed: readonly string[],
  unit: UnitStart | undefined,
  running: RunningStart | undefined,
): Omit<Start, 'key'> {
  const isOwn = (name: string) => !USUAL_VARIABLE.test(name);
  const variables = [...new Set([...filed, ...Object.keys(unit?.variables ?? {})])].filter(isOwn);
  const directives = ownDirectives(unit?.text ?? '');
  const ignored = directives.filter((name) => !COVERED_DIRECTIVE.test(name));
  const lost = running?.names.filter((name) => isOwn(name) && !variables.includes(name)) ?? [];
  const leftBehind = [
    lost.length > 0 && `the variables ${lost.toSorted().join(', ')}`,
    ignored.length > 0 && `${ignored.map((name) => `${name}=`).join(', ')} of ${unit?.name}`,
    running?.unit !== undefined &&
      running.unit !== unit?.name &&
      `the variables and limits of ${running.unit}`,
    ...OPTION_VARIABLES.filter(
      (name) => unit?.variables[name] || running?.names.includes(name),
    ).map((name) => `the options from ${name}`),
  ];
  return {
    variables,
    limits: directives.filter((name) => /^(Limit|UMask)/.test(name)).map((name) => `${name}=`),
    leftBehind: leftBehind.filter((one) => typeof one === 'string'),
  };
}

interface HostStart {
  readonly name: string;
  readonly server: Start | undefined;
}

/**
 * Returns warnings for one host: what its server loses when koi starts it, and which variables and limits of the first
 * host's server it lacks.
 */
export function startRemarks({ name, server }: HostStart, first: HostStart): readonly string[] {
  const { key = '', variables = [], limits = [] } = first.server ?? {};
  const dropIn = "a drop-in for the package's systemd unit";
  const file = key.includes('/') ? `/etc/postgresql/${key}/environment` : dropIn;
  const lacks = (wanted: readonly string[], own: readonly string[] | undefined, place: string) => {
    const names = wanted.filter((one) => !own?.includes(one)).join(', ');
    if (names === '') return [];
    return [
      `the server on ${name} does not set ${names}, but the one on ${first.name} does: add the same ` +
        `settings to ${place}. If koi is already running the server by then, run \`koi-admin restart ${name}\``,
    ];
  };
  return [
    ...(server?.leftBehind ?? []).map(
      (part) =>
        `on ${name}, koi starts the server without ${part}: see "Variables and limits" in the manual`,
    ),
    ...lacks(variables, server?.variables, file),
    ...lacks(limits, server?.limits, dropIn),
  ];
}
