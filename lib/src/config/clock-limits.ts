// Finds out whether this host's time daemon may change the rate of the clock by more than the leases allow for.
// koi's packages limit chrony and systemd-timesyncd, but an administrator's own configuration may undo that.
import { glob, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { messageOf } from '../base/caught-error.ts';

/** What chrony may add to the rate, in parts per million. The rest of the protocol's 1 % is left to the oscillator. */
const CHRONY_PPM_MAX = 9_000;

/** chrony's defaults. Linux limits the drift to 10 %. */
const CHRONY_DEFAULTS = { maxslewrate: 83_333, maxdrift: 100_000 };

/** chrony reads no deeper includes. */
const INCLUDES_MAX = 10;

/**
 * systemd-timesyncd has the kernel correct up to 0.4 s, each second by the share 4 / its poll interval.
 * With 256 s that is at most 0.625 %, and with its default of 32 s it is 5 %.
 */
const POLL_SECONDS_MIN = 256;
const POLL_SECONDS_DEFAULT = 32;

/** The directories of systemd's configuration. A file hides those with the same name in later ones. */
const SYSTEMD_DIRECTORIES = ['/etc', '/run', '/usr/local/lib', '/usr/lib'];

const DANGER = 'so a lease could last too long, and two hosts could briefly be master';

/** Returns the existing paths that match these patterns, those of the first one first. */
async function find(...patterns: readonly string[]): Promise<readonly string[]> {
  const lists = await Promise.all(patterns.map((one) => Array.fromAsync(glob(one))));
  return lists.flatMap((paths) => paths.toSorted());
}

/** Returns the .conf files of these directories in the order of their names. The first one of each name counts. */
async function fragmentsIn(directories: readonly string[]): Promise<readonly string[]> {
  const files = await find(...directories.map((one) => join(one, '*.conf')));
  const byName = new Map(files.toReversed().map((file) => [basename(file), file]));
  return [...byName.keys()].toSorted().flatMap((name) => byName.get(name) ?? []);
}

/** Returns the words of each line of chrony's configuration, with the included files in their places. */
async function chronyLines(root: string, file: string, depth = 0): Promise<readonly string[][]> {
  const lines: string[][] = [];
  for (const line of (await readFile(file, 'utf8')).split('\n')) {
    const [first = '', ...values] = line.trim().split(/\s+/);
    const name = first.toLowerCase();
    lines.push([name, ...values]);
    if (depth >= INCLUDES_MAX || (name !== 'confdir' && name !== 'include')) continue;
    const paths = values.map((path) => join(root, path));
    for (const one of await (name === 'confdir' ? fragmentsIn(paths) : find(...paths)))
      lines.push(...(await chronyLines(root, one, depth + 1)));
  }
  return lines;
}

async function chronyProblem(root: string): Promise<string | undefined> {
  if ((await find(join(root, '/run/chrony'))).length === 0) return undefined;
  const [file] = await find(join(root, '/etc/chrony/chrony.conf'), join(root, '/etc/chrony.conf'));
  if (file === undefined) return undefined;
  const lines = await chronyLines(root, file);
  const ppm = Object.entries(CHRONY_DEFAULTS)
    .map(([directive, usual]) =>
      Number(lines.findLast(([name]) => name === directive)?.[1] ?? usual),
    )
    .reduce((sum, one) => sum + one);
  if (ppm <= CHRONY_PPM_MAX) return undefined;
  return (
    `chrony may change the clock's rate by more than 0.9 %, ${DANGER}: ` +
    `add the lines "maxslewrate 8000" and "maxdrift 1000" at the end of ${file}, and restart chrony`
  );
}

/** Parses a time span of systemd, such as "256" or "4min 16s". Units that no poll interval has count as nothing. */
function secondsIn(span: string): number {
  const unitOf = (unit: string) => {
    if (/^(|s|sec|seconds?)$/.test(unit)) return 1;
    if (/^(m|min|minutes?)$/.test(unit)) return 60;
    return /^(h|hr|hours?)$/.test(unit) ? 3_600 : 0;
  };
  return span
    .matchAll(/([\d.]+)\s*([a-z]*)/g)
    .reduce((sum, [, number, unit = '']) => sum + Number(number) * unitOf(unit), 0);
}

async function timesyncdProblem(root: string): Promise<string | undefined> {
  if ((await find(join(root, '/run/systemd/timesync'))).length === 0) return undefined;
  const mains = SYSTEMD_DIRECTORIES.map((one) => join(root, one, 'systemd/timesyncd.conf'));
  const files = [
    ...(await find(...mains)).slice(0, 1),
    ...(await fragmentsIn(mains.map((one) => `${one}.d`))),
  ];
  const texts = await Promise.all(files.map((file) => readFile(file, 'utf8')));
  const span = [...texts.join('\n').matchAll(/^\s*PollIntervalMinSec\s*=(.*)/gm)].at(-1)?.[1];
  if ((span === undefined ? POLL_SECONDS_DEFAULT : secondsIn(span)) >= POLL_SECONDS_MIN)
    return undefined;
  return (
    `systemd-timesyncd may change the clock's rate by more than 1 %, ${DANGER}: write the lines "[Time]" and ` +
    `"PollIntervalMinSec=${POLL_SECONDS_MIN}" to /etc/systemd/timesyncd.conf.d/zz-koi.conf, ` +
    'and restart systemd-timesyncd'
  );
}

/** Returns a sentence with cause and remedy if a running time daemon lacks its limits. `root` is for tests. */
export async function clockProblem(root = '/'): Promise<string | undefined> {
  try {
    return (await chronyProblem(root)) ?? (await timesyncdProblem(root));
  } catch (error) {
    return `koi cannot check how fast the time daemon may change the clock's rate: ${messageOf(error)}`;
  }
}
