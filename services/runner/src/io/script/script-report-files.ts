// Reads the reports of scripts that are not exit codes. The functions of koi-service.sh write them to small files, in a
// directory for each service, and koi-runner reads them when the script has ended. If a service asks for its status
// script, the kernel reports the new file at once.
import {
  existsSync,
  type FSWatcher,
  lstatSync,
  readdirSync,
  readFileSync,
  rmSync,
  unlinkSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import { fileNameOf, makeDirectory, readText, writeText } from '../process/text-file.ts';
import type { CheckedReport } from '../reports/report-check.ts';
import { ASK } from '../reports/report-directory.ts';
import { parseReportTexts } from '../reports/report-texts.ts';

/**
 * The name of the file for health reports. Scripts only append to it if it exists, so they need no process to create it
 * with the right mode.
 */
const HEALTH = 'health';

/** D16: a service creates this file when its writes wait for a lost standby. */
const STALLED = 'stalled';

/** D16: koi-runner keeps this file while the electors have recorded that this host alone is in sync. */
const ALONE = 'alone';

/** The largest report file that is read. koi-runner parses it on the thread that renews the lease. */
export const REPORT_BYTES_MAX = 64 * 1024;

/** Whether the path is an empty regular file, which is how a service requests a run of its status script. */
export function isStatusRequest(path: string): boolean {
  const status = lstatSync(path, { throwIfNoEntry: false });
  return status?.isFile() === true && status.size === 0;
}

export class ScriptReportFiles {
  readonly #directory: string;
  readonly #names = new Map<string, string>();
  #watcher: FSWatcher | undefined;
  #onAsk: ((service: string) => void) | undefined;
  /** D16: the services that should have the file `alone`. */
  #alone: readonly string[] = [];

  constructor(stateDirectory: string) {
    this.#directory = join(stateDirectory, 'tell');
    makeDirectory(join(this.#directory, ASK));
  }

  /** Creates the directories and files again that somebody has removed, for these services or for all. */
  restore(services: Iterable<string> = this.#names.values()): void {
    if (!existsSync(join(this.#directory, ASK))) {
      makeDirectory(join(this.#directory, ASK));
      if (this.#onAsk !== undefined) this.listen(this.#onAsk);
    }
    for (const service of services) {
      const directory = this.directoryOf(service);
      if (!existsSync(join(directory, HEALTH))) prepare(directory);
      if (this.#alone.includes(service)) this.#createAlone(service);
    }
  }

  /** The directory to which the scripts of a service write. */
  directoryOf(service: string): string {
    const name = fileNameOf(service);
    const directory = join(this.#directory, name);
    if (!this.#names.has(name)) {
      prepare(directory);
      this.#names.set(name, service);
    }
    return directory;
  }

  /** The file with the cgroups that a service has named (cgroup-place.ts). */
  cgroupsOf(service: string): string {
    return join(this.directoryOf(service), 'cgroups');
  }

  /** S1: whether `demote` has left the primary frozen (agents/resident/suspension). */
  isSuspended(service: string): boolean {
    return existsSync(join(this.directoryOf(service), 'suspended'));
  }

  /** M4: whether a suspension in this epoch has found all processes of the server in the service's cgroup. */
  isServerInCgroup(service: string, epoch: number): boolean {
    return readText(join(this.directoryOf(service), 'in-cgroup')) === `${epoch}\n`;
  }

  /** D16: returns whether the service has reported that its writes wait, and removes that report. */
  takeStall(service: string): boolean {
    const file = join(this.directoryOf(service), STALLED);
    try {
      unlinkSync(file);
    } catch {
      // Usually there is none. One that cannot be removed does not count, since it may be from an earlier promotion.
      return false;
    }
    // The service may be waiting because the file could not be created earlier.
    if (this.#alone.includes(service)) this.#createAlone(service);
    return true;
  }

  /**
   * D16: removes the file `alone` of all other services, and creates it for these. Throws if a file cannot be removed,
   * since that service could then confirm commits that its standby lacks. Returns the services whose file could not be
   * created.
   */
  keepAlone(services: readonly string[]): readonly string[] {
    this.#alone = services;
    const kept = [ASK, ...services.map(fileNameOf)];
    // Any other error must not be taken for an empty directory.
    const isGone = lstatSync(this.#directory, { throwIfNoEntry: false }) === undefined;
    for (const entry of isGone ? [] : readdirSync(this.#directory, { withFileTypes: true })) {
      if (entry.isDirectory() && !kept.includes(entry.name))
        rmSync(join(this.#directory, entry.name, ALONE), { force: true });
    }
    return services.filter((service) => !this.#createAlone(service));
  }

  /** Creates the file `alone` if it is missing. Returns whether it exists now. */
  #createAlone(service: string): boolean {
    const file = join(this.directoryOf(service), ALONE);
    if (!existsSync(file)) ensureFile(file, 'a');
    return existsSync(file);
  }

  /** Until when the script asks for time, in milliseconds since the host's boot. 0: it has not asked for more. */
  untilOf(service: string): Duration {
    return Number(readText(join(this.directoryOf(service), 'until'))) || 0;
  }

  /**
   * Returns the value that a service has written since its last script ended, if it is valid. The file is not removed.
   */
  valueOf(service: string): string | undefined {
    const file = join(this.directoryOf(service), 'value');
    const value = namesIn(this.directoryOf(service)).includes('value') ? readText(file) : '';
    return value === '' ? undefined : parseReportTexts({ value }).report.value;
  }

  /** Returns the reports of the service's last script, and removes them. Only the amount of data stays. */
  take(service: string): CheckedReport {
    const directory = this.directoryOf(service);
    const names = namesIn(directory);
    const large: string[] = [];
    const read = (name: string, isKept = false): string | undefined => {
      if (!names.includes(name)) return undefined;
      try {
        const isLarge = lstatSync(join(directory, name)).size > REPORT_BYTES_MAX;
        if (isLarge) large.push(name);
        const text = isLarge ? undefined : readFileSync(join(directory, name), 'utf8');
        if (!isKept || isLarge) rmSync(join(directory, name), { force: true });
        return text;
      } catch {
        // It cannot be read. An empty text instead would replace the value in the cluster.
        return undefined;
      }
    };
    const pending = read('pending', true);
    // The file stays, so that the next script need not create it.
    if (pending) writeText(join(directory, 'pending'), '');
    const health = read(HEALTH, true);
    if (health !== '') ensureFile(join(directory, HEALTH), 'w');
    read('until');
    const told = parseReportTexts({
      data: read('data', true),
      declined: read('declined'),
      value: read('value'),
      rest: read('rest'),
      replication: read('replication'),
      pending,
      health,
    });
    if (large.length === 0) return told;
    return {
      ...told,
      problem: `its report is ignored, because it is larger than 64 KiB: ${large.join(', ')}`,
    };
  }

  /** Calls `onAsk` with each service that asks for its status script. */
  listen(onAsk: (service: string) => void): void {
    this.#watcher?.close();
    this.#onAsk = onAsk;
    const directory = join(this.#directory, ASK);
    const takeRequests = (): void => {
      for (const name of namesIn(directory)) {
        if (!isStatusRequest(join(directory, name))) continue;
        rmSync(join(directory, name), { force: true });
        const service = this.#names.get(name);
        if (service !== undefined) onAsk(service);
      }
    };
    try {
      this.#watcher = watch(directory, { persistent: false }, takeRequests).on('error', () => {});
    } catch {
      // The directory is gone, or the kernel has no watch left. Then the service waits for its next regular status.
    }
  }

  close(): void {
    this.#watcher?.close();
  }
}

/** Creates the directory to which the scripts of a service write. */
function prepare(directory: string): void {
  makeDirectory(directory);
  // A script of the previous koi-runner may have written to it already.
  ensureFile(join(directory, HEALTH), 'a');
}

/** Creates a file if it is missing. With the flag `w` it is also emptied. */
function ensureFile(file: string, flag: 'a' | 'w'): void {
  try {
    writeFileSync(file, '', { flag, mode: STATE_FILE_MODE });
  } catch {
    // The directory is gone or its disk is full. Scripts must run and end all the same; the next end tries again.
  }
}

/** The names in a directory. None if it does not exist. */
function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
