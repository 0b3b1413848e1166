// Opens everything that running scripts need in the state directory and on the host: FIFOs for their output,
// records of running scripts, cgroups, and waiting wrappers.
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { STATE_DIRECTORY_MODE } from '@koi/lib/daemon/state-directory';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { CgroupTrees } from '../process/cgroup.ts';
import { openCgroupPlace } from '../process/cgroup-place.ts';
import { GroupTrees, type ProcessTrees } from '../process/process-tree.ts';
import { readText, restoreText } from '../process/text-file.ts';
import { removeEarlierBoot } from './boot-cleanup.ts';
import { RunDirectories } from './run-directory.ts';
import { ScriptCopies } from './script-copies.ts';
import { ServiceOutput } from './script-output.ts';
import { ScriptReportFiles } from './script-report-files.ts';
import { installWrapper } from './script-wrapper.ts';
import { WrapperPool } from './wrapper-pool.ts';

export interface ScriptStateOptions {
  /** It contains everything that must survive this process. */
  readonly stateDirectory: string;
  /** Receives the output of scripts, and messages about them. */
  readonly log: SentenceLog;
  /** Uses process groups even if this host has cgroups. */
  readonly groupsOnly?: boolean;
  /**
   * The state directory of the koi-runner that manages the services, if that is another process. The scripts
   * then use its cgroups and report to it.
   */
  readonly home?: string | undefined;
}

export type ScriptState = Readonly<ReturnType<typeof openScriptState>>;

/**
 * Prepares the state directory for running scripts, and removes the files of an earlier boot. Returns the objects that
 * manage the scripts' output, runs, processes, wrappers, copies and reports.
 */
export function openScriptState(options: ScriptStateOptions) {
  const { stateDirectory, log, home = stateDirectory } = options;
  const path = (name: string): string => join(stateDirectory, name);
  mkdirSync(stateDirectory, { recursive: true, mode: STATE_DIRECTORY_MODE });
  removeEarlierBoot(stateDirectory, log);
  const output = new ServiceOutput(path('output'), log);
  const runs = new RunDirectories(path('runs'));
  const trees = openTrees(options, join(home, 'groups'));
  const wrappers = new WrapperPool(installWrapper(stateDirectory), trees);
  const copies = new ScriptCopies(path('copies'), log);
  const reportFiles = new ScriptReportFiles(home);
  // The next koi-runner needs these two to find the scripts and the processes of this boot.
  const marks = ['boot', 'cgroup'].map(path).map((file) => ({ file, text: readText(file) }));
  /** Creates again what somebody has removed, unless its next use does that. */
  const restore = (): void => {
    for (const { file, text } of marks) if (text !== '') restoreText(file, text);
    trees.restore?.();
    reportFiles.restore();
  };
  return { output, runs, trees, wrappers, copies, reportFiles, restore };
}

/** Tracks the services' processes by cgroups, or with a warning by process groups if cgroups cannot be used. */
function openTrees(options: ScriptStateOptions, groups: string): ProcessTrees {
  const { log, home, groupsOnly = false } = options;
  try {
    if (groupsOnly) throw new Error('process groups were requested');
    return new CgroupTrees(
      home === undefined ? openCgroupPlace(options.stateDirectory) : placeIn(home),
    );
  } catch (error) {
    log.warn(
      `services have no cgroups of their own: ${messageOf(error)}. koi can kill only the process groups of ` +
        'their scripts, so a process that leaves its group (timeout, su, setsid, a double fork) survives the kill',
    );
    return new GroupTrees(groups);
  }
}

/** The cgroup directory of the koi-runner that uses this state directory. */
function placeIn(home: string): string {
  const directory = readText(join(home, 'cgroup')).trim();
  if (!existsSync(directory)) throw new Error('koi-runner has none');
  return directory;
}
