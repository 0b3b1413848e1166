// Compares an idle host with one of koi's last release, without a service, and with one whose status runs each second.
// Each version starts with the settings of its own launcher. The status scripts count their runs, because the
// comparison is worthless if one version runs them more often.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildRelease, LAST_RELEASE, missingRelease } from '../booted/released-programs.ts';
import type { ClusterOptions } from '../daemons/cluster/cluster-options.ts';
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

/** koi's CPU time in percent of the last release's. */
const SHARE_MAX = 130;

/** Status scripts a minute. */
const STATUSES = 60;

/** By how many a minute may miss that, depending on where it starts and on late timers. */
const STATUSES_OFF_MAX = 2;

function withoutService(name: string, options: ClusterOptions): Subject {
  return { name, open: (network) => openKoi({ ...options, network }) };
}

/** `counts`: the start of the path of the files to which each run of a status script adds a byte. */
function withService(name: string, options: ClusterOptions, counts: string): Subject {
  const addServices = (host: string, services: string) =>
    writeService(services, { ...EACH_SECOND, status: `#!/bin/sh\necho >>${counts}-${host}\n` });
  return {
    name,
    open: (network) => openKoi({ ...options, network, addServices }),
    statusesOf: (host) => statSync(`${counts}-${host}`).size,
  };
}

/** Returns the costs in each round: of koi and of the release without a service, and then of both with one. */
async function measureAll(rounds: number): Promise<readonly (readonly IdleCost[])[]> {
  const built = mkdtempSync(join(tmpdir(), 'koi-release-'));
  const counts = await inMemory(async () => mkdtempSync(join(tmpdir(), 'koi-counts-')));
  try {
    const released = { programs: await buildRelease(LAST_RELEASE, built) };
    const subjects = [
      withoutService('koi', {}),
      withoutService('its last release', released),
      withService('koi', {}, join(counts, 'present')),
      withService('its last release', released, join(counts, 'released')),
    ];
    return await measureIdle(subjects, rounds);
  } finally {
    for (const folder of [built, counts]) rmSync(folder, { recursive: true });
  }
}

/** `rounds`: the costs of koi and of the release. */
function compare(what: string, rounds: readonly (readonly IdleCost[])[]): readonly Result[] {
  const medianOf = (version: 0 | 1, key: keyof IdleCost) =>
    median(rounds.map((round) => round[version]?.[key] ?? 0));
  const shares = rounds.map(([present, released]) => {
    if (present === undefined || released === undefined) throw new Error('a version is missing');
    return (100 * present.cpu) / released.cpu;
  });
  const range = `${Math.min(...shares).toFixed(0)} to ${worst(shares).toFixed(0)} %`;
  const times = `${medianOf(0, 'cpu').toFixed(2)} s a minute, the release ${medianOf(1, 'cpu').toFixed(2)} s`;
  return [
    {
      what: `${what}, CPU time against the last release`,
      value: median(shares),
      unit: '%',
      bound: SHARE_MAX,
      remark: `${range}; ${times}`,
    },
    {
      what: `${what}, memory`,
      value: medianOf(0, 'memory'),
      unit: 'MB',
      bound: MEMORY_MAX,
      remark: `the release ${medianOf(1, 'memory').toFixed(1)} MB`,
    },
  ];
}

export const lastReleaseFigure: Figure = {
  name: 'last-release',
  rounds: 5,
  minutes: true,
  async measure(rounds): Promise<readonly Result[]> {
    const missing = missingRelease(LAST_RELEASE);
    if (missing !== undefined) {
      console.log(`  last-release is not measured: it needs ${missing}`);
      return [];
    }
    const found = await measureAll(rounds);
    const bare = found.map((round) => round.slice(0, 2));
    const scripted = found.map((round) => round.slice(2));
    return [
      ...compare('the dearest idle host', bare),
      ...compare('the dearest idle host with one scripted service', scripted),
      {
        what: `statuses more or less than ${STATUSES} a minute`,
        value: worst(scripted.flat().map(({ statuses }) => Math.abs(statuses - STATUSES))),
        unit: '',
        bound: STATUSES_OFF_MAX,
        remark: 'the worst round of both versions',
      },
    ];
  },
};
