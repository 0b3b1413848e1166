// Compares an idle host with one of koi's first version, each with one scripted service whose status runs each second.
// Each version starts with the settings of its own launcher. The status scripts count their runs, because the
// comparison is worthless if one version runs them more often.
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { buildFirstRelease, hasFirstRelease } from '../systemd/other-version.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import {
  EACH_SECOND,
  type IdleCost,
  MEMORY_MAX,
  measureIdle,
  openKoi,
  type Subject,
  writeService,
} from './idle-hosts.ts';
import { inMemory } from './in-memory.ts';

/** koi's CPU time in percent of its first version's. */
const SHARE_MAX = 40;

/** Status scripts a minute. */
const STATUSES = 60;

/** By how many a minute may miss that, depending on where it starts and on late timers. */
const STATUSES_OFF_MAX = 2;

/** `counts`: the start of the path of the files to which each run of a status script adds a byte. */
function counted(name: string, counts: string, options: ClusterOptions, settings = {}): Subject {
  const addServices = (host: string, services: string) =>
    writeService(services, { ...settings, status: `#!/bin/sh\necho >>${counts}-${host}\n` });
  return {
    name,
    open: (network) => openKoi({ ...options, network, addServices }),
    statusesOf: (host) => statSync(`${counts}-${host}`).size,
  };
}

async function measureBoth(rounds: number): Promise<readonly (readonly IdleCost[])[]> {
  const built = mkdtempSync(join(tmpdir(), 'koi-first-'));
  const counts = await inMemory(async () => mkdtempSync(join(tmpdir(), 'koi-counts-')));
  try {
    await buildFirstRelease(built);
    const programs = {
      elector: join(built, 'services/elector/dist/koi-elector.js'),
      runner: join(built, 'services/runner/dist/koi-runner.js'),
      launcher: readFileSync(join(built, 'packaging/koi-daemon'), 'utf8'),
    };
    // The first version has only `timing.status`, with which it also reads the services directory.
    const first = { programs, unknownKeys: ['http'], times: { status: 1_000 } };
    const subjects = [
      counted('koi', join(counts, 'present'), {}, EACH_SECOND),
      counted('its first version', join(counts, 'first'), first),
    ];
    return await measureIdle(subjects, rounds);
  } finally {
    for (const folder of [built, counts]) rmSync(folder, { recursive: true });
  }
}

function describe({ cpu, clusterCpu, statuses, memory }: IdleCost): string {
  return `${cpu.toFixed(2)} s CPU (all hosts ${clusterCpu.toFixed(2)}), ${statuses} statuses, ${memory.toFixed(0)} MB`;
}

export const firstVersionFigure: Figure = {
  name: 'first-version',
  rounds: 5,
  minutes: true,
  async measure(rounds, note): Promise<readonly Result[]> {
    if (!hasFirstRelease()) {
      console.log('  first-version is not measured: this clone does not contain that version');
      return [];
    }
    const found = await measureBoth(rounds);
    const shares = found.map(([present, first]) => {
      if (present === undefined || first === undefined) throw new Error('a version is missing');
      const share = (100 * present.cpu) / first.cpu;
      note(`${share.toFixed(1)} %: ${describe(present)}; first version: ${describe(first)}`);
      return share;
    });
    const what = 'an idle host with one scripted service';
    const range = `${Math.min(...shares).toFixed(1)} to ${worst(shares).toFixed(1)} %`;
    const off = worst(found.flat().map(({ statuses }) => Math.abs(statuses - STATUSES)));
    const memory = median(found.map(([present]) => present?.memory ?? 0));
    return [
      {
        what: `${what}, CPU time against the first version`,
        value: median(shares),
        unit: '%',
        bound: SHARE_MAX,
        remark: range,
      },
      {
        what: `${what}, statuses more or less than ${STATUSES} a minute`,
        value: off,
        unit: '',
        bound: STATUSES_OFF_MAX,
        remark: 'the worst round of both versions',
      },
      { what: `${what}, memory`, value: memory, unit: 'MB', bound: MEMORY_MAX, remark: '' },
    ];
  },
};
