// Lets a master lose its lease, with real scripts: either it is cut off, or its koi-runner is killed. The
// scripts record what they do and when, relative to the end of the lease.

import type { ChildProcess } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { readScheduling } from '@koi/lib/daemon/scheduling';
import { readBootId, uptime } from '@koi/lib/loop/uptime';
import type { ExecutionContext } from 'ava';
import type { ServiceRecord } from '../../core/facts/record.ts';
import type { Action } from '../../core/facts/service-definition.ts';
import { bundled, startBundled } from '../process/bundled-program.fixture.ts';
import { readLease } from '../process/lease-file.ts';
import {
  findLiving,
  killLiving,
  type ProcessIdentity,
  parseIdentity,
} from '../process/living-process.ts';
import { readText } from '../process/text-file.ts';
import { RecordStore } from '../record-store.ts';
import { ScriptRunner } from '../script/script.ts';
import { endJobs, parseResult } from './deadman-result.ts';
import type { LostLeaseHostOptions } from './lost-lease-host.fixture.ts';

const HOST = bundled(new URL('./lost-lease-host.fixture.ts', import.meta.url));

/** The length of a lease in these tests, and how long the last renewal may take to be stored. */
const MASTER_LEASE: Duration = 1_000;
const LAST_RENEWAL: Duration = 100;

/** How long the test keeps watching after the end of demoteGrace. */
const AFTERWARDS: Duration = 500;

/** A host with its services, and the circumstances under which it loses its lease. */
export interface Loss {
  /** The bodies of the scripts, in bash, by entry of the services directory. They can call `note WORD`. */
  readonly services: Readonly<Record<string, Readonly<Partial<Record<Action, string>>>>>;
  /** The text of each service's koi-service.yaml. */
  readonly settings?: string;
  /** The lease is renewed until a script has recorded this. Absent: until everything is promoted. */
  readonly until?: string;
  /** Changes to the host's files at that moment. */
  readonly damage?: (directory: string) => void;
  readonly demoteGrace: Duration;
  readonly groupsOnly?: boolean;
  /** koi-runner needs a working koi-deadman in this test. */
  readonly needsDeadman?: boolean;
}

type Undertaker = 'koi-runner' | 'koi-deadman';

/** An entry that a script has recorded, such as "web demote begin", with the time since the end of the lease. */
export interface Note {
  readonly at: Duration;
  readonly text: string;
}

/** The final state of a service. `left`: it was still promoted at the end of demoteGrace. */
export type Fate = 'down' | 'failed' | 'left';

export interface Account {
  readonly notes: readonly Note[];
  readonly fates: Readonly<Record<string, Fate>>;
  readonly log: string;
  /** The scheduling policy and the cgroup of the process that a script has named in the file `daemon`. */
  readonly daemon: { readonly isRealTime: boolean | undefined; readonly cgroup: string };
  /** Whether koi-deadman still runs. */
  readonly isWatched: boolean;
  /** Whether koi-watchdog would have stopped its timer. */
  readonly isDown: boolean;
}

/** Plays the loss, and waits until everything must be over. `by`: the program that has to demote the services. */
export async function loseLease(t: ExecutionContext, loss: Loss, by: Undertaker): Promise<Account> {
  const directory = mkdtempSync(join(tmpdir(), 'koi-lost-lease-'));
  const stateDirectory = join(directory, 'state');
  writeServices(directory, loss);
  const host = startHost(directory, loss, by);
  t.teardown(() => cleanUp(host, directory, loss));
  const read = (name: string): string => readText(join(directory, name));
  const isReady = () => {
    if (loss.until !== undefined) return read('notes').includes(` ${loss.until}\n`);
    const promoted = servicesIn(stateDirectory).filter(({ state }) => state === 'promoted');
    return promoted.length === Object.keys(loss.services).length;
  };
  await until(isReady, { what: 'the host is master', explain: () => read('log') });
  writeFileSync(join(directory, 'cut-off'), '');
  await sleep(LAST_RENEWAL);
  if (by === 'koi-deadman') host.kill('SIGKILL');
  const { end } = readLease(stateDirectory);
  const deadman = deadmanOf(stateDirectory);
  loss.damage?.(directory);
  await sleep(end + loss.demoteGrace + AFTERWARDS - uptime());
  return {
    notes: read('notes')
      .split('\n')
      .filter(Boolean)
      .map((line) => {
        const [at = '', ...words] = line.split(' ');
        return { at: Number(at) - end, text: words.join(' ') };
      }),
    fates: by === 'koi-runner' ? fatesByRunner(stateDirectory) : fatesByDeadman(stateDirectory),
    log: read('log'),
    daemon: {
      isRealTime: readScheduling(Number(read('daemon')))?.realTime,
      cgroup: readText(`/proc/${Number(read('daemon'))}/cgroup`),
    },
    isDown: existsSync(join(stateDirectory, 'deadman/down.1')),
    isWatched: deadman !== undefined && findLiving(deadman) !== undefined,
  };
}

function deadmanOf(stateDirectory: string): ProcessIdentity | undefined {
  return parseIdentity(readText(join(stateDirectory, 'deadman/pid')));
}

function fatesByRunner(stateDirectory: string): Account['fates'] {
  const fates = servicesIn(stateDirectory).map(
    ({ definition: { name }, promoted, leftover, failure }): [string, Fate] => {
      if (promoted || leftover !== undefined) return [name, 'left'];
      return [name, failure === '' ? 'down' : 'failed'];
    },
  );
  return Object.fromEntries(fates);
}

function fatesByDeadman(stateDirectory: string): Account['fates'] {
  const result = parseResult(readText(join(stateDirectory, 'deadman/result')));
  const fates = (result?.services ?? []).map(({ name, outcome }): [string, Fate] => {
    if (outcome === 'left' || outcome === 'stop-failed') return [name, 'left'];
    return [name, outcome.startsWith('killed') ? 'failed' : 'down'];
  });
  return Object.fromEntries(fates);
}

/** The services in koi-runner's record. */
function servicesIn(stateDirectory: string): readonly ServiceRecord[] {
  const clocks = { now: uptime, uptime, boot: readBootId() };
  return new RecordStore(stateDirectory, clocks).read().record?.services ?? [];
}

function writeServices(directory: string, { services, settings }: Loss): void {
  const notes = join(directory, 'notes');
  const write = (path: string, body: string): void => {
    const lines = [
      '#!/bin/bash',
      'note() {',
      '  read -r up idle </proc/uptime',
      `  echo "$((10#\${up/./} * 10)) $KOI_SERVICE $KOI_ACTION $*" >>'${notes}'`,
      '}',
      body,
    ];
    writeFileSync(join(directory, path), `${lines.join('\n')}\n`, { mode: 0o755 });
  };
  mkdirSync(join(directory, 'state'), { mode: 0o700 });
  writeFileSync(notes, '');
  write('hook', 'KOI_SERVICE=the KOI_ACTION=hook note "$KOI_NODE $KOI_EPOCH $KOI_REASON"');
  for (const [entry, scripts] of Object.entries(services)) {
    mkdirSync(join(directory, 'services', entry), { recursive: true });
    if (settings !== undefined)
      writeFileSync(join(directory, 'services', entry, 'koi-service.yaml'), settings);
    for (const [action, body] of Object.entries({ promote: '', ...scripts })) {
      write(`services/${entry}/${action}`, body);
    }
  }
}

function startHost(directory: string, loss: Loss, by: Undertaker): ChildProcess {
  const { demoteGrace, groupsOnly = false, needsDeadman = false } = loss;
  const hook = join(directory, 'hook');
  // Answers, but never acts. On a busy host the real koi-deadman may be faster than koi-runner.
  const idle = join(directory, 'idle-deadman');
  writeFileSync(idle, '#!/bin/bash\nwhile read -r -N 1 letter; do printf s; done\n', {
    mode: 0o755,
  });
  const options: LostLeaseHostOptions = {
    directory,
    demoteGrace,
    masterLease: MASTER_LEASE,
    hook,
    groupsOnly,
    program: by === 'koi-runner' && !needsDeadman ? idle : undefined,
  };
  // A file, because koi-deadman keeps writing to it.
  const log = openSync(join(directory, 'log'), 'a');
  const host = startBundled(HOST, options, ['pipe', 'ignore', log]);
  closeSync(log);
  return host;
}

async function cleanUp(host: ChildProcess, directory: string, loss: Loss): Promise<void> {
  host.kill('SIGKILL');
  keepLogs(directory, ['log', 'notes']);
  const stateDirectory = join(directory, 'state');
  const deadman = deadmanOf(stateDirectory);
  if (deadman !== undefined) {
    killLiving(deadman, 'process');
    endJobs(join(stateDirectory, 'deadman'));
  }
  const killed = new Set<string>();
  const say = (): void => {};
  const scripts = new ScriptRunner({
    cluster: 'shop',
    node: 'a',
    workingDirectory: directory,
    stateDirectory,
    groupsOnly: loss.groupsOnly ?? false,
    log: { info: say, warn: say, error: say },
    tell: (event) => {
      if (event.kind === 'killed') killed.add(event.service);
    },
  });
  const names = Object.keys(loss.services).map((entry) => entry.replace(/^\d\d-/, ''));
  for (const name of names) scripts.kill(name, 'the test is over');
  await until(() => names.every((name) => killed.has(name)));
  await scripts.close();
  rmSync(directory, { recursive: true, force: true });
}
