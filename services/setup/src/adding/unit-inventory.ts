// Finds the state of a systemd unit on this host, and the jobs and directories that belong to it. It changes nothing.
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import { type AgentInventory, textIn, type UnitLeftover } from '@koi/lib/services/host-inventory';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { tryProgram } from '../own-host/local-programs.ts';

const CRON_DIRECTORIES = ['d', 'hourly', 'daily', 'weekly', 'monthly'].map(
  (one) => `/etc/cron.${one}`,
);
const CRONTABS = ['/var/spool/cron/crontabs', '/var/spool/cron'];

/** Unrelated programs share these users. */
const SHARED_USERS = ['', '0', 'root', 'nobody', 'daemon', 'www-data', 'apache'];

const STATE_PLACE = /^\/(var\/(lib|spool|www)|srv|opt|home)\/./;
const NO_STATE = /\/(cache|te?mp|logs?|run|config)(\/|$)/;

/** The signs by which something belongs to a unit. */
interface Application {
  /** The unit's name, without its instance and type. */
  readonly stem: string;
  /** The files of its package. */
  readonly files: readonly string[];
  /** Its own user and its own working directory, if it has them. */
  readonly user: string | undefined;
  readonly home: string | undefined;
}

function property(unit: string, name: string): string {
  return tryProgram(['systemctl', 'show', '--value', `--property=${name}`, '--', unit]).out;
}

/** systemctl quotes the entries of a list that have special characters. */
function listProperty(unit: string, name: string): readonly string[] {
  const words = property(unit, name).match(/"(\\.|[^"\\])*"|\S+/g) ?? [];
  return words.map((word) =>
    word.startsWith('"') ? word.slice(1, -1).replaceAll(/\\(.)/g, '$1') : word,
  );
}

function linesOf(...command: readonly string[]): readonly string[] {
  const { succeeded, out } = tryProgram(command);
  return succeeded ? out.split('\n').filter(Boolean) : [];
}

/** Lists the package that has this file. That of systemd has many unrelated programs. */
function packageFiles(file: string): readonly string[] {
  if (file === '') return [];
  const short = file.replace(/^\/usr/, '');
  const { out } = tryProgram(['dpkg-query', '--search', short, `/usr${short}`]);
  const [name] = /^[^\s:]+(?=:)/m.exec(out) ?? [];
  if (name === 'systemd') return [];
  return name === undefined
    ? linesOf('rpm', '-qlf', file)
    : linesOf('dpkg-query', '--listfiles', name);
}

function applicationOf(unit: string): Application {
  const user = property(unit, 'User');
  const home = property(unit, 'WorkingDirectory').replace(/^[!-]/, '');
  return {
    stem: unit.replace(/(@.*)?\.service$/, ''),
    files: packageFiles(property(unit, 'SourcePath') || property(unit, 'FragmentPath')),
    user: SHARED_USERS.includes(user) ? undefined : user,
    home: STATE_PLACE.test(home) ? home : undefined,
  };
}

function isNamedAfter({ stem }: Application, name: string): boolean {
  return name === stem || [...'-_.@'].some((mark) => name.startsWith(stem + mark));
}

/** Whether a job's text has the application's user or directory as a word. */
function mentions({ user, home }: Application, text: string): boolean {
  return text
    .split(/[\s=;"']+/)
    .some((word) => word === user || (home !== undefined && `${word}/`.startsWith(`${home}/`)));
}

/** Returns the application's active sockets, timers and path units that start a service on any host. */
function otherTriggers(application: Application): readonly UnitLeftover[] {
  const list = [
    'list-units',
    '--type=socket,timer,path',
    '--state=active',
    '--plain',
    '--no-legend',
  ];
  return linesOf('systemctl', ...list).flatMap((line): readonly UnitLeftover[] => {
    const [name = ''] = line.trim().split(' ');
    const file = `/systemd/system/${name.replace(/@.*\./, '@.')}`;
    const isOwn =
      isNamedAfter(application, name) || application.files.some((one) => one.endsWith(file));
    const kind = name.endsWith('.socket') ? 'socket' : 'job-unit';
    if (!isOwn && (kind === 'socket' || !(application.user ?? application.home))) return [];
    // Such a socket starts one instance for each connection.
    if (property(name, 'Accept') === 'yes') return [{ kind, name }];
    const [service] = listProperty(name, 'Triggers');
    if (!service?.endsWith('.service')) return [];
    const job = property(service, 'User,WorkingDirectory,ExecCondition,ExecStart');
    return (isOwn || mentions(application, job)) && !job.includes('is-master')
      ? [{ kind, name, service }]
      : [];
  });
}

/** Returns the application's cron files that have a job, and do not ask for the master yet. */
function cronFiles(application: Application): readonly UnitLeftover[] {
  const { user, files } = application;
  const crontabs = user === undefined ? [] : CRONTABS.map((directory) => join(directory, user));
  // cron skips names such as job.dpkg-old.
  const shared = CRON_DIRECTORIES.filter((directory) => existsSync(directory)).flatMap(
    (directory) =>
      readdirSync(directory).flatMap((name) =>
        /^[\w-]+$/.test(name) ? join(directory, name) : [],
      ),
  );
  return [...shared, ...crontabs].flatMap((name): readonly UnitLeftover[] => {
    const stats = statSync(name, { throwIfNoEntry: false });
    if (!stats?.isFile()) return [];
    const text = readFileSync(name, 'utf8');
    const jobs = text.replaceAll(/^[ \t]*(#|\w+ *=).*/gm, '').trim();
    if (jobs === '' || jobs.includes('is-master')) return [];
    if (crontabs.includes(name)) return [{ kind: 'crontab', name }];
    const isOwn = files.includes(name) || isNamedAfter(application, basename(name));
    if (dirname(name) === '/etc/cron.d')
      return isOwn || mentions(application, jobs) ? [{ kind: 'cron-table', name }] : [];
    if (!isOwn || (stats.mode & 0o111) === 0) return [];
    return [{ kind: /^#!.*\b(ba|da)?sh\b/.test(text) ? 'cron-script' : 'cron-program', name }];
  });
}

/**
 * Returns the directories of `StateDirectory=`, and those of the unit and its package that an ordinary user may write.
 * A directory with links of the package is a part of the installation, like /var/lib/mediawiki.
 */
function stateDirectories(unit: string, { stem, files }: Application): readonly UnitLeftover[] {
  const declared = listProperty(unit, 'StateDirectory').map((one) =>
    join('/var/lib', one.replace(/:.*/, '')),
  );
  const writable = listProperty(unit, 'ReadWritePaths').map((one) =>
    one.replaceAll(/^[-+]+|\/$/g, ''),
  );
  const present = [...files, ...writable, join('/var/lib', stem)]
    .filter((path) => STATE_PLACE.test(path) && existsSync(path))
    .map((path) => ({ path, stats: lstatSync(path) }));
  const links = present.filter(({ stats }) => stats.isSymbolicLink());
  const found = present
    .filter(({ stats }) => stats.isDirectory() && (stats.uid !== 0 || (stats.mode & 0o020) !== 0))
    .map(({ path }) => path)
    .filter(
      (path) => !NO_STATE.test(path) && !links.some((link) => link.path.startsWith(`${path}/`)),
    );
  return [...declared.filter((path) => existsSync(path)), ...found].map((path) => ({
    kind: 'directory',
    name: realpathSync(path),
  }));
}

/** Returns the systemd unit's state and what belongs to it, or why koi cannot manage it. */
export function unitFindings({ settings }: InventoryQuestion): AgentInventory {
  const unit = fullUnitName(textIn(settings, 'unit'));
  const missing = [unit, fullUnitName(textIn(settings, 'base-unit'))].find(
    (one) => one !== '' && property(one, 'LoadState') !== 'loaded',
  );
  // A package alone would serve with its default settings, and koi would take that for a standby.
  if (missing !== undefined) {
    return {
      obstacle: `${missing} is missing or masked: install and configure it on each host first`,
    };
  }
  if (property(unit, 'Type') === 'oneshot') {
    const parts = property(unit, 'ConsistsOf');
    return {
      obstacle:
        `${unit} has Type=oneshot, so koi cannot monitor it: ` +
        `name a unit that keeps running${parts && `: ${parts}`}`,
    };
  }
  // An init script is enabled by a target alone.
  const isEnabled =
    property(unit, 'UnitFileState').startsWith('enabled') ||
    /\.target\b/.test(property(unit, 'WantedBy'));
  const id = property(unit, 'Id');
  // An alias that a package has put below /usr stays.
  if (isEnabled && id !== unit && existsSync(join('/etc/systemd/system', unit))) {
    return {
      obstacle: `${unit} is an alias, which would disappear when koi disables the unit: use unit=${id}`,
    };
  }
  // A worker is activating between two runs.
  const isActive = ['active', 'activating', 'reloading'].includes(property(unit, 'ActiveState'));
  const triggers = listProperty(unit, 'TriggeredBy').filter(
    (one) =>
      property(one, 'ActiveState') === 'active' || property(one, 'UnitFileState') === 'enabled',
  );
  const application = applicationOf(id);
  const leftovers = [
    ...otherTriggers(application),
    ...cronFiles(application),
    ...stateDirectories(unit, application),
  ];
  return { unit: { isActive, isEnabled, triggers: triggers.toSorted(), leftovers } };
}
