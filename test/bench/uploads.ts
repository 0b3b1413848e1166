// Measures what a stream of uploads costs a database on the master's file system, with the agent `files` of this
// checkout and with that of the last release. Both clusters run all the time, and take turns in getting the uploads.
// The server is the same for both, and koi does not manage it.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Missing } from '@koi/lib/base/needs.fixture';
import { LAST_RELEASE, missingRelease } from '../booted/released-programs.ts';
import { ReleasedHosts } from '../daemons/cluster/released-hosts.ts';
import {
  DIRECTORY,
  FilesCluster,
  type FilesOptions,
  missingForFiles,
} from '../daemons/files/files-cluster.ts';
import { BIN } from '../databases/postgresql/postgres-files.ts';
import { type Figure, meanWithError, median, type Result } from './figure.ts';
import { type Speed, tailOf } from './postgresql/pgbench-load.ts';
import { PlainServer } from './postgresql/plain-server.ts';

const UPLOADS_PER_SECOND = 20;
const UPLOAD = randomBytes(100_000);

/** 75 MB, which fit into `shared_buffers`. So the server waits for the disk only when it commits. */
const SCALE = 5;
const CLIENTS = 4;
const SECONDS = 8;

/** The copies get going, and the server logs most whole pages after the checkpoint. */
const UNCOUNTED_SECONDS = 2;

/** With the usual rounds, two equal agents differ by more standard errors than this in one run of fifty. */
const NOISE = 2.4;

/** In percent of the rate. With a larger standard error, a slower agent would pass. */
const ERROR_MAX = 4;

const EXT4 = 0xef53;

/** A real standby's syncs do not reach the master's disk. */
const IN_MEMORY = 'mount -t tmpfs srv /srv; mount -t tmpfs state /var/lib; mkdir "$D"';

interface Side {
  readonly name: string;
  readonly files: FilesCluster;
  readonly speeds: Speed[];
}

function missingForUploads(): Missing {
  if (statfsSync(tmpdir()).type !== EXT4) return `ext4 in ${tmpdir()}: set TMPDIR`;
  if (!existsSync(`${BIN}/pgbench`)) return 'PostgreSQL';
  return missingForFiles() ?? missingRelease(LAST_RELEASE);
}

/** Writes uploads without syncing them, as PHP does. A late one does not delay the next. Returns their paths. */
async function upload(files: FilesCluster, folder: string, seconds: number): Promise<string[]> {
  const paths = Array.from({ length: seconds * UPLOADS_PER_SECOND }, (_, n) => `${folder}/${n}`);
  const begun = performance.now();
  mkdirSync(files.pathOn('a', folder));
  for (const [index, path] of paths.entries()) {
    await sleep(Math.max(0, begun + (1_000 * index) / UPLOADS_PER_SECOND - performance.now()));
    writeFileSync(files.pathOn('a', path), UPLOAD);
  }
  return paths;
}

async function takeTurn(server: PlainServer, { files, speeds }: Side): Promise<Speed> {
  // No turn pays for the writes of the one before.
  server.checkpoint();
  execFileSync('sync', ['--file-system', tmpdir()]);
  const [paths, speed] = await Promise.all([
    upload(files, `${DIRECTORY}/${speeds.length}`, UNCOUNTED_SECONDS + SECONDS),
    server.measure(CLIENTS, UNCOUNTED_SECONDS).then(() => server.measure(CLIENTS, SECONDS)),
  ]);
  const countCopies = () => paths.filter((path) => existsSync(files.pathOn('b', path))).length;
  // An agent that copied only afterwards would cost nothing.
  const copies = countCopies();
  if (copies < paths.length / 2)
    throw new Error(`only ${copies} of ${paths.length} uploads were copied under load`);
  await files.cluster.untilTrue('b has all uploads', () => countCopies() === paths.length);
  speeds.push(speed);
  return speed;
}

function compare(own: Side, released: Side): readonly Result[] {
  const cost = (key: 'rate' | 'tail', unit: string) => {
    const valuesOf = ({ speeds }: Side) =>
      speeds.map((speed) => (key === 'rate' ? speed.rate : tailOf(speed)));
    const [ours, theirs] = [valuesOf(own), valuesOf(released)];
    const percent = meanWithError(theirs).mean / (key === 'rate' ? -100 : 100);
    const { mean, error } = meanWithError(
      ours.map((value, round) => (value - (theirs[round] ?? Number.NaN)) / percent),
    );
    const [one, other] = [ours, theirs].map((values) => Number(median(values).toPrecision(4)));
    const medians = `median ${one} ${unit}, the release ${other}`;
    const remark = `standard error ${error.toFixed(1)} in ${ours.length} rounds; ${medians}`;
    return { error, result: { value: mean, unit: '%', remark } };
  };
  const rate = cost('rate', 'a second');
  return [
    {
      ...rate.result,
      what: 'pgbench next to uploads, fewer transactions than with the last release',
      // A single round has no known noise.
      bound: Number((NOISE * (rate.error || 0)).toFixed(1)),
    },
    {
      what: 'the standard error of that',
      value: rate.error,
      unit: '%',
      bound: ERROR_MAX,
      remark: 'more needs a quieter machine, or more rounds',
    },
    {
      ...cost('tail', 'ms').result,
      what: 'pgbench next to uploads, more latency at the 99th percentile',
      bound: Number.POSITIVE_INFINITY,
    },
  ];
}

export const uploadsFigure: Figure = {
  name: 'uploads',
  rounds: 10,
  places: 2,
  async measure(rounds, note) {
    const missing = missingForUploads();
    if (missing !== undefined) {
      console.log(`  uploads is not measured: it needs ${missing}`);
      return [];
    }
    const installed = new ReleasedHosts();
    const closes: (() => unknown)[] = [() => installed.remove()];
    const openSide = async (name: string, options: FilesOptions): Promise<Side> => {
      const files = await FilesCluster.start({ ...options, prepare: { b: IN_MEMORY } });
      closes.unshift(() => files.close());
      await files.untilReady('a');
      return { name, files, speeds: [] };
    };
    try {
      await installed.install(['all'], LAST_RELEASE);
      const own = await openSide('koi', {});
      const released = await openSide('its last release', {
        programs: installed.programsOf('all'),
      });
      const server = await PlainServer.start(tmpdir(), SCALE);
      closes.unshift(() => server.close());
      // A new server is slower while it creates its WAL files.
      await server.measure(CLIENTS, SECONDS);
      for (let round = 0; round < rounds; round += 1) {
        // A machine that gets slower or faster favors neither.
        for (const side of round % 2 === 0 ? [own, released] : [released, own]) {
          const speed = await takeTurn(server, side);
          const [rate, tail] = [speed.rate, tailOf(speed)];
          note(`${side.name}: ${rate.toFixed(0)} a second, 99 % within ${tail.toFixed(2)} ms`);
        }
      }
      return compare(own, released);
    } finally {
      for (const close of closes) await close();
    }
  },
};
