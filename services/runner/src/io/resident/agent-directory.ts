// The directory of a running resident agent, below the service's KOI_TELL. agents/resident/script makes a new one for
// each process, which only root may enter:
//   process    the agent's number and start time; it leads a process group
//   socket     the socket on which it listens
//   programs   the inode, the time and the path of each file of its program, when it started
//   settings   the variables KOI_SET_… at that time, each with a zero byte after it
//   needed     not empty: it has answered, and koi-runner has not ended it on purpose
//   dismissed  a script ends it on purpose. Otherwise the end of a needed agent is unexpected
//   ends       when the last processes of the same program were replaced after such an end, in ms since the boot
//   stopped    after a stop: the path of a file that exists if the service runs again
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import { scriptFlaw } from '@koi/lib/config/script-check';
import {
  findLiving,
  isGroupOf,
  killLiving,
  type ProcessIdentity,
  parseIdentity,
  signalGroup,
} from '../process/living-process.ts';
import { readText, writeText } from '../process/text-file.ts';
import { FileReadings } from './file-readings.ts';

/** The line that each file would have in `programs` now. Empty: it is missing. */
const programLines = new FileReadings((path, status) =>
  status === undefined ? '' : `${status.ino} ${status.mtimeNs / 1_000_000_000n} ${path}`,
);

const programFlaws = new FileReadings((path) => scriptFlaw(path, '/'));

export class AgentDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Returns the agent directory of the service with this KOI_TELL. */
  static below(reportDirectory: string): AgentDirectory {
    return new AgentDirectory(join(reportDirectory, 'agent'));
  }

  /** The process of the last agent, unless koi has killed it. */
  get process(): ProcessIdentity | undefined {
    const file = join(this.path, 'process');
    // Most services have none, and errors are costly.
    return existsSync(file) ? parseIdentity(readText(file)) : undefined;
  }

  /** The agent's process, if it still runs. */
  get livingProcess(): ProcessIdentity | undefined {
    const { process } = this;
    return process && findLiving(process) && process;
  }

  /** Whether a script is ending the agent on purpose. It notes that before the kill, and empties `process` after it. */
  get isDismissed(): boolean {
    return existsSync(join(this.path, 'dismissed'));
  }

  /** When earlier processes were replaced after an unexpected end, in milliseconds since boot. */
  get unexpectedEnds(): readonly Duration[] {
    const file = join(this.path, 'ends');
    return existsSync(file) ? (readText(file).match(/\d+/g) ?? []).map(Number) : [];
  }

  get socket(): string {
    return join(this.path, 'socket');
  }

  /** Whether the process runs the program of the agent in the directory `agent`. */
  isOf(agent: string): boolean {
    const [first = ''] = this.#programLines;
    return pathIn(first) === programOf(agent);
  }

  /** Whether the program was started with the settings in these variables. */
  hasSettings(variables: Readonly<Record<string, string | undefined>>): boolean {
    const noted = readText(join(this.path, 'settings')).split('\0');
    return Object.entries(variables).every(
      ([name, text]) => !name.startsWith('KOI_SET_') || noted.includes(`${name}=${text}`),
    );
  }

  /** Whether an upgrade or a build has replaced the program. `agent`: the directory that has it now. */
  async isProgramReplaced(agent: string): Promise<boolean> {
    const lines = this.#programLines;
    const program = programOf(agent);
    const paths = [`${program}.koi-starter`, program, ...lines.slice(1).map(pathIn)];
    const [starter, ...present] = await Promise.all(paths.map((path) => programLines.of(path)));
    // A local agent that is gone has no new program, and neither has koi-runner's copy of it.
    if (starter !== '' || present[0] === '' || deepEqual(lines, present)) return false;
    // A process that works is better than a new file that cannot start.
    return (await programFlaws.of(program)) === '';
  }

  get #programLines(): readonly string[] {
    return readText(join(this.path, 'programs')).trimEnd().split('\n');
  }

  /** Kills an agent with the programs that it has started, even if it has ended itself. */
  kill(process: ProcessIdentity): void {
    killLiving(process, 'process');
    if (isGroupOf(process)) signalGroup(process.pid, 'SIGKILL');
    // A script may have started the next one.
    if (deepEqual(this.process, process)) rmSync(join(this.path, 'process'), { force: true });
  }

  /** Records that koi ends the agent on purpose, so that its end does not count as unexpected. */
  noteIntendedEnd(): void {
    rmSync(join(this.path, 'needed'), { force: true });
  }

  /** Records, after a stop, the path of a file that exists if the service runs again. */
  noteStopped(runningFile: string): void {
    writeText(join(this.path, 'stopped'), `${runningFile}\n`);
  }
}

/** Returns the path of an agent's program, spelled as the script writes it to `programs`. */
function programOf(agent: string): string {
  return `${agent}/resident`;
}

function pathIn(programLine: string): string {
  return programLine.replace(/^\d+ -?\d+ /, '');
}
