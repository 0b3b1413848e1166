// Lists the files that a takedown reads, so that koi-pin keeps them in memory. A user's script may start further
// programs, which koi cannot know. Nothing here waits for a disk.
import { join } from 'node:path';
import type { FolderEntry } from '@koi/lib/services/service-place';
import { besideDeadman } from '../process/deadman-program.ts';

/**
 * The programs of koi-deadman, and of the agents after a lost lease. systemctl is left out: it needs large libraries
 * and systemd's own memory, and a kill ends a unit without it.
 */
const PROGRAMS = 'sh bash env ip sleep rm mv cat timeout chrt flock perl'.split(' ');

const HELPERS = [
  'koi-deadman',
  'koi-priority',
  'koi-reaper',
  'koi-watchdog',
  'koi-watchdog-device.pl',
].map(besideDeadman);

/** An agent's directory, and what agents source from outside their own, in a package and in a checkout. */
const OF_AGENT = [
  '.',
  ...['../command', '../resident', '../mysql-family'],
  ...['../../koi-service.sh', '../../packaging/koi-service.sh'],
];

/** The files in a service's own directory that a lost lease may run. */
const SCRIPTS = ['demote', 'stop'];

/**
 * Returns the names of programs, and the paths of files and directories, for these services and the fence hook. The
 * most important come first. Some of them may not exist.
 */
export function takedownFiles(
  entries: readonly FolderEntry[],
  fence: string | undefined,
): readonly string[] {
  // Root does not touch files that other users can change.
  const places = entries.flatMap(({ objection, place }) => (objection === undefined ? place : []));
  if (places.length === 0) return [];
  const agents = places.flatMap((one) => (one.kind === 'directory' && one.settings?.agent) || []);
  return [
    ...['/etc/ld.so.cache', ...PROGRAMS, ...HELPERS],
    ...(fence === undefined ? [] : [fence]),
    ...[...new Set(agents)].flatMap((agent) => OF_AGENT.map((one) => join(agent, one))),
    ...places.flatMap((one) =>
      one.kind === 'directory' ? SCRIPTS.map((name) => join(one.directory, name)) : one.file,
    ),
  ];
}
