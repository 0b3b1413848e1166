// Runs the scripts of the service for `koi-admin try`, one at a time, with the same code as koi-runner.

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TakedownReason } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { type Config, scriptTimeouts } from '@koi/lib/config/config';
import { electorHosts } from '@koi/lib/config/config-address';
import { lostLeaseTimes } from '@koi/lib/config/lost-lease-times';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import { uptime } from '@koi/lib/loop/uptime';
import type { FolderEntry } from '@koi/lib/services/service-place';
import type { ScriptEnd, ScriptReport } from '../core/facts/input.ts';
import { isTimeoutSet, timeoutOf } from '../core/facts/options.ts';
import type { Action } from '../core/facts/service-definition.ts';
import { allProcesses, killLiving, readProcess } from '../io/process/living-process.ts';
import { fileNameOf, readText } from '../io/process/text-file.ts';
import { askForStatus } from '../io/reports/report-directory.ts';
import { AgentDirectory } from '../io/resident/agent-directory.ts';
import { ScriptRunner } from '../io/script/script.ts';
import { groupDirectoriesOf } from '../io/service-places.ts';
import type { Permission } from './trial-permission.ts';

/** How many lines of a script's output are kept: enough for a traceback. */
const LINES_KEPT = 20;

/** The service that is tried, and its surroundings. */
export interface TrialSetting {
  readonly config: Config;
  readonly entry: FolderEntry;
  /** The service group. Undefined if the service is in none. */
  readonly group: string | undefined;
  /** A temporary directory, removed after the trial. */
  readonly directory: string;
  /** Registers a function that is called whenever the user interrupts the trial. */
  readonly onInterrupt: (interrupt: () => void) => void;
}

/**
 * Returns the functions with which `koi-admin try` runs the service's scripts one at a time, and lists and kills its
 * processes. `standing`: the state of this host's koi-runner, if one runs. The scripts then use its cgroups and report
 * to it.
 */
export function openTrialScripts(setting: TrialSetting, standing: Permission['runner']) {
  const { config, group, entry, directory } = setting;
  const { cluster, name: node, electors } = config;
  const { workingDirectory, stateDirectory } = groupDirectoriesOf(config, group);
  const home = standing && stateDirectory;
  const epoch = Number(standing?.epoch ?? 1);
  let runs = 0;
  let onEnded = (_end: ScriptEnd, _reported: ScriptReport): void => {};
  let onKilled = (): void => {};
  let value: string | undefined;
  let lastLines: readonly string[] = [];
  let startedAt: Duration = 0;
  const runner = new ScriptRunner({
    cluster,
    node,
    electors,
    tls: config.tls,
    group,
    workingDirectory,
    stateDirectory: directory,
    home,
    log: {
      info: (text) => {
        lastLines = [...lastLines, text].slice(-LINES_KEPT);
      },
      warn: () => {},
      // Processes have survived SIGKILL; the trial does not wait any longer.
      error: () => onKilled(),
    },
    tell: (event) => {
      if (event.kind === 'script-ended') onEnded(event.end, event.reported ?? {});
      if (event.kind === 'killed') onKilled();
    },
  });
  runner.place([entry]);
  /** The directory in which scripts leave messages for koi. */
  const reportDirectory = runner.state.reportFiles.directoryOf(entry.name);
  // M4: just before a promote script starts, its wrapper checks the lease in this directory.
  const deadman = join(directory, 'deadman');
  if (home === undefined) {
    mkdirSync(deadman);
    writeFileSync(join(deadman, 'lease'), `${epoch} 0 1\n`);
  } else {
    symlinkSync(join(home, 'deadman'), deadman);
  }

  /** The running processes of the service. Their environment identifies them, even if they have detached. */
  const processIds = () =>
    allProcesses().filter((id) =>
      readText(`/proc/${id}/environ`).split('\0').includes(`KOI_TELL=${reportDirectory}`),
    );

  /** Whether a process is in the resident agent's process group, which koi kills with the agent. */
  function isOfAgent(id: number): boolean {
    const agent = AgentDirectory.below(reportDirectory).process;
    return agent !== undefined && readProcess(id)?.group === agent.pid;
  }

  return {
    /** Runs a script to its end. */
    run(action: Action, promoted: boolean, reason?: TakedownReason) {
      const timeout = timeoutOf(action, entry, scriptTimeouts(config));
      const longest = reason === 'lost-lease' ? lostLeaseTimes(config.timing).kill : timeout;
      const begun = performance.now();
      lastLines = [];
      startedAt = uptime();
      // The first script is the status that finds out whether a service runs that no koi-runner has started.
      const unpromoted = runs === 0 && standing === undefined ? 'stopped' : 'standby';
      runs += 1;
      return new Promise<{ end: ScriptEnd; reported: ScriptReport; took: Duration }>((resolve) => {
        onEnded = (end, reported) => {
          value = reported.value ?? value;
          resolve({ end, reported, took: performance.now() - begun });
        };
        const environment = {
          promoted,
          reason,
          epoch,
          time: Math.min(timeout, longest),
          value: value ?? '',
          isTimeSet: isTimeoutSet(action, entry, scriptTimeouts(config)),
          state: promoted ? 'master' : unpromoted,
          master: promoted ? node : undefined,
          members: electorHosts(electors).map(({ name, host }) => ({ name, address: host })),
        } as const;
        runner.run({ run: runs, service: entry.name, action, timeout, environment });
      });
    },
    /** Where the command of a check runs. */
    checkPlace: () => runner.plans.checkPlaceOf(entry.name),
    /** The last lines of the last script's output. */
    lastLines: () => lastLines,
    /** Whether the last script had to replace a resident agent that had ended or hung. */
    hasReplacedAgent: () =>
      AgentDirectory.below(reportDirectory).unexpectedEnds.some((end) => end > startedAt),
    /** Ends the running script early, if there is one. */
    cutShort: () => runner.cutShort(runs),
    /** Kills the service as at the end of a lease, and waits until all processes that such a kill finds are gone. */
    kill: () =>
      new Promise<void>((resolve) => {
        onKilled = resolve;
        runner.kill(entry.name, 'the trial is killing it');
      }),
    /** Whether a kill only reaches processes in the process groups of the scripts. */
    hasGroupsOnly: () => runner.state.trees.treeOf(entry.name).kind === 'groups',
    /**
     * Lists the running processes of the service, as "123 (sleep)". A resident agent is left out: each status starts
     * it.
     */
    processes: () =>
      processIds()
        .filter((id) => !isOfAgent(id))
        .map((id) => `${id} (${readText(`/proc/${id}/comm`).trim()})`),
    /** Kills the processes that a kill of the service does not find. */
    endEscaped(): void {
      for (const found of processIds().map(readProcess)) {
        if (found !== undefined) killLiving(found, 'process');
      }
    },
    /** Lets koi-runner read the output of the next scripts, because their processes stay after the trial. */
    handOver(): void {
      for (const action of ['start', 'promote']) {
        const fifo = join('output', `${fileNameOf(entry.name)}.${action}`);
        rmSync(join(directory, fifo), { force: true });
        symlinkSync(join(stateDirectory, fifo), join(directory, fifo));
      }
    },
    async close(): Promise<void> {
      if (home === undefined) return await runner.close();
      runner.detach();
      const own = { mode: STATE_FILE_MODE };
      if (value !== undefined) writeFileSync(join(reportDirectory, 'value'), value, own);
      // Asks koi-runner to check the service as soon as it can.
      askForStatus(reportDirectory);
    },
  };
}
