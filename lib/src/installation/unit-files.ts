// Finds the files of a service's systemd units that no package provides: the units, their drop-ins, and the programs
// that they start. They are compared and copied like the paths in `same`, without being listed there.
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { MISSING, unless } from '../base/files.ts';
import { bytesOf } from '../base/raw-path.ts';
import { isWithin } from '../services/file-directories.ts';
import { objectionToComparedPath } from '../settings/same-setting.ts';
import { pathsTo } from './differences.ts';
import { packageDatabaseStamp } from './installed-packages.ts';
import { mountPoints } from './mount-points.ts';
import { ownersOf } from './suppliers.ts';
import { placeOf, systemPath } from './tree-walk.ts';
import { type ProgramWord, programWordsIn } from './unit-programs.ts';
import { isHostsOwnUnitFile, type UnitFiles } from './unit-scope.ts';

/** The places that packages own, among those that were looked up. Reading the lists of all packages is slow. */
export interface PackagedPlaces {
  readonly stamp: string;
  readonly places: ReadonlySet<string>;
}

const UNITS = '/etc/systemd/system';

/** `systemctl set-property` writes its drop-ins into the second one. */
const DROP_IN_PLACES = [UNITS, `${UNITS}.control`];

const COMMANDS = ['Condition', 'StartPre', 'Start', 'StartPost', 'Reload', 'Stop', 'StopPost'];
const PROPERTIES = [
  ...['Id', 'LoadState', 'Unit', 'FragmentPath', 'SourcePath', 'DropInPaths'],
  ...['WorkingDirectory', 'RootDirectory', 'RootImage'],
  ...COMMANDS.map((one) => `Exec${one}`),
];

/** Returns systemd's answer about a unit, with one character for each byte. Throws if there is none. */
function askSystemd(unit: string): string {
  const words = ['show', `--property=${PROPERTIES.join()}`, '--', unit];
  return execFileSync('systemctl', words, { encoding: 'latin1', stdio: 'pipe' });
}

function propertyIn(shown: string, name: string): string {
  return new RegExp(`^${name}=(.*)$`, 'm').exec(shown)?.[1] ?? '';
}

/** Returns the paths in DropInPaths. systemctl quotes those with a space or a backslash. */
function dropInsIn(shown: string): readonly string[] {
  const words = propertyIn(shown, 'DropInPaths').match(/"(\\.|[^"])*"|\S+/g) ?? [];
  return words.map((one) => one.replace(/^"(.*)"$/, (_, text) => text.replace(/\\(.)/g, '$1')));
}

/** Whether a file begins like a script or a binary. */
function hasProgramHead(path: string): boolean {
  const file = openSync(systemPath(path), constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const head = Buffer.alloc(4);
    readSync(file, head);
    return ['#!', '\x7fELF'].some((one) => head.toString('latin1').startsWith(one));
  } finally {
    closeSync(file);
  }
}

function isProgram({ path, role }: ProgramWord): boolean {
  const isRefused = objectionToComparedPath(bytesOf(path).toString()) !== undefined;
  if (isRefused || /^(\/var)?\/(run|tmp)\//.test(path)) return false;
  // A word may be too long for a file's name. koi's own programs are installed on each host.
  if (basename(path).length > 255 || /^koi-(admin|setup)$/.test(basename(path))) return false;
  const stats = unless(MISSING, () => statSync(systemPath(path)));
  if (stats === undefined) return role === 'started';
  return (
    stats.isFile() && (role !== 'word' || ((stats.mode & 0o111) !== 0 && hasProgramHead(path)))
  );
}

/** Returns a unit's files and programs, packaged or not, and the paths at which an override could be added. */
function candidatesOf(shown: string) {
  const property = (name: string) => propertyIn(shown, name);
  if (['not-found', 'masked'].includes(property('LoadState')))
    return { definitions: [], programs: [], optional: [] };
  const id = property('Id');
  const names = [...new Set([id, id.replace(/@.*\./, '@.')])];
  const source = property('SourcePath');
  const folders = DROP_IN_PLACES.flatMap((place) => names.map((name) => `${place}/${name}.d`));
  // The drop-ins for all services belong to the host.
  const dropIns = dropInsIn(shown).filter(
    (path) => !folders.includes(dirname(path)) && /\.\w+\.d$/.test(basename(dirname(path))),
  );
  const directory = /^[!-]?(\/.*)/.exec(property('WorkingDirectory'))?.[1] ?? '/';
  const hasOwnRoot = property('RootDirectory') + property('RootImage') !== '';
  const words = hasOwnRoot ? [] : programWordsIn(shown, directory);
  return {
    definitions: [source || property('FragmentPath'), ...dropIns].filter(
      (path) => /^\/(?!run\/)/.test(path) && !isHostsOwnUnitFile(path),
    ),
    programs: words.filter(isProgram).map(({ path }) => path),
    optional: [
      ...names.map((name) => `${UNITS}/${name}`),
      ...folders,
      ...(source.endsWith('.container') ? [`${source}.d`] : []),
    ],
  };
}

function findPackaged(places: readonly string[], earlier?: PackagedPlaces): PackagedPlaces {
  const database = packageDatabaseStamp();
  const stamp = [database, ...places].join('\0');
  if (stamp === earlier?.stamp) return earlier;
  if (database === '')
    return { stamp, places: new Set(places.filter((one) => /^\/usr\/(?!local\/)/.test(one))) };
  return { stamp, places: new Set(places.length === 0 ? [] : ownersOf(new Set(places)).keys()) };
}

/** Returns the files of these units, and of their jobs if they are timers. Throws if systemd cannot be asked. */
export function findUnitFiles(
  units: readonly string[],
  earlier?: PackagedPlaces,
): { readonly files: UnitFiles; readonly packaged: PackagedPlaces } {
  const answers = units.map(askSystemd);
  const jobs = answers
    .filter((shown) => propertyIn(shown, 'Id').endsWith('.timer'))
    .map((shown) => propertyIn(shown, 'Unit'))
    .filter((job) => job !== '' && !units.includes(job));
  const all = [...answers, ...jobs.map(askSystemd)].map(candidatesOf);
  const definitions = all.flatMap((one) => one.definitions);
  const points = mountPoints(placeOf);
  // A file system that is not in /etc/fstab may be mounted only on the master, by a service's own scripts.
  const isOnEachHost = (path: string) =>
    points.get(pathsTo(placeOf(path)).findLast((one) => points.has(one)) ?? '') !== 'mounted';
  const found = [...new Set([...definitions, ...all.flatMap((one) => one.programs)])];
  const candidates = found.filter(isOnEachHost);
  // Administrators edit a package's files in /etc.
  const isEditable = (path: string) => isWithin(placeOf(path), '/etc');
  const packaged = findPackaged(candidates.filter((one) => !isEditable(one)).map(placeOf), earlier);
  const required = candidates.filter((path) => !packaged.places.has(placeOf(path)));
  const optional = all.flatMap((one) => one.optional).filter((path) => !found.includes(path));
  return { files: { required, optional: [...new Set(optional)] }, packaged };
}
