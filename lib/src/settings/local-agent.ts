// Reads the files of a local agent. Unlike a shipped agent, it can lose its scripts, and differ between hosts.
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../base/caught-error.ts';
import { ACTIONS, type Action } from '../base/service-action.ts';
import { ConfigError, type ConfigProblem, problemWith } from '../config/config-error.ts';
import { objectionsToPath, type PathStatusCache } from '../config/path-safety.ts';
import { scriptFlaw } from '../config/script-check.ts';

/**
 * The scripts that a local agent must have. A missing script counts as successful, so an agent that has lost these
 * would seem to take its service down.
 */
const REQUIRED: readonly Action[] = ['demote', 'stop'];

/** The script that takes a resident agent's service down without its program. */
export const FALLBACK = 'fallback';

/** Python writes this directory next to its modules, and each host has its own. */
export const PYTHON_CACHE = '__pycache__';

/**
 * Returns the sorted relative paths below an agent's directory, except Python's caches. Empty if the directory cannot
 * be read.
 */
export async function pathsInAgent(folder: string): Promise<readonly string[]> {
  const paths = await readdir(folder, { recursive: true }).catch((): string[] => []);
  return paths.filter((path) => !path.split('/').includes(PYTHON_CACHE)).toSorted();
}

/** The actions for which a local agent has scripts. Throws a `ConfigError` if it lacks one that it needs. */
export async function localActionsIn(folder: string): Promise<readonly Action[]> {
  const actions = ACTIONS.filter((action) => existsSync(join(folder, action)));
  const text =
    'is missing, but a local agent must have it: create it, even if it only exits with 0';
  const lacking = REQUIRED.filter((action) => !actions.includes(action));
  const problems = [
    ...lacking.map((action) => problemWith(join(folder, action), text)),
    ...(await residentProblems(folder)),
  ];
  if (problems.length > 0) throw new ConfigError(problems);
  return actions;
}

async function residentProblems(folder: string): Promise<readonly ConfigProblem[]> {
  const [program, fallback] = [join(folder, 'resident'), join(folder, FALLBACK)];
  if (!existsSync(program)) return [];
  const text =
    'is missing: write a script that takes the service down when the host loses its lease as master';
  if (!existsSync(fallback)) return [problemWith(fallback, text)];
  return await flawsOf([program, fallback, join(folder, 'root-step')]);
}

async function flawsOf(files: readonly string[]): Promise<readonly ConfigProblem[]> {
  const problems: ConfigProblem[] = [];
  for (const file of files) {
    const flaw = await scriptFlaw(file, '/');
    // A problem begins with its file anyway.
    const text = flaw.startsWith(`${file} `) ? flaw.slice(file.length + 1) : flaw;
    if (text !== '') problems.push(problemWith(file, text));
  }
  return problems;
}

/**
 * Throws a `ConfigError` if a local agent lacks a required script, has one that cannot be run, or has files that other
 * users could change. koi-runner finds these flaws only once a service names the agent.
 */
export async function checkLocalAgent(folder: string): Promise<void> {
  const scripts = (await localActionsIn(folder)).map((action) => join(folder, action));
  const seen: PathStatusCache = new Map();
  const paths = await pathsInAgent(folder);
  const objections = await Promise.all(
    paths.map((path) => objectionsToPath(join(folder, path), {}, seen)),
  );
  const unsafe = [...new Set(objections.flat())].map((text) => problemWith(folder, text));
  const problems = [...(await flawsOf(scripts)), ...unsafe];
  if (problems.length > 0) throw new ConfigError(problems);
}

/**
 * Returns a SHA-256 of the names and contents of an agent's files. Hidden files and backups are skipped: they belong to
 * editors and to version control.
 */
export async function hashOfAgent(folder: string): Promise<string> {
  const hash = createHash('sha256');
  for (const path of await pathsInAgent(folder)) {
    const file = join(folder, path);
    const found = await stat(file).catch(() => undefined);
    if (!found?.isFile() || /(^|\/)\.|~$/.test(path)) continue;
    hash.update(`${path}\0${found.size}\0`);
    try {
      for await (const chunk of createReadStream(file)) hash.update(chunk);
    } catch (error) {
      throw new ConfigError([problemWith(file, `cannot be read: ${messageOf(error)}`)]);
    }
  }
  return hash.digest('hex');
}
