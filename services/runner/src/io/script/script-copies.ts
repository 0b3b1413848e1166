// Keeps a copy of the scripts that services have of their own, and of their local agents. So a service can still be
// demoted and stopped when somebody has removed it from the services directory, or has removed its agent.
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { quotePath } from '@koi/lib/base/quote-path';
import { ACTIONS } from '@koi/lib/base/service-action';
import { firstLineOf, HEAD_BYTES } from '@koi/lib/config/first-line';
import { STATE_DIRECTORY_MODE, STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { FolderEntry } from '@koi/lib/services/service-place';
import { AGENT_FILE } from '@koi/lib/settings/agent-folders';
import { FALLBACK, pathsInAgent } from '@koi/lib/settings/local-agent';
import { fileNameOf } from '../process/text-file.ts';

/** The largest file that is copied. The state directory is in memory, and larger files are not scripts. */
const FILE_BYTES_MAX = 256 * 1024;
const FILES_MAX = 64;

const NEEDED: readonly string[] = [...ACTIONS, AGENT_FILE, FALLBACK];

const OWNER_EXECUTES = 0o100;

/** The empty file that marks a directory as a copy. An older copy without it is recognised by its starters. */
const MARK = '.koi-copy';

interface CopiedFile {
  readonly path: string;
  /** Its path in the copy. */
  readonly name: string;
  readonly mode: number;
  /** The file's change time and size. */
  readonly fingerprint: string;
}

/** The directory of a copy, and the file that starts one of its scripts. */
interface ScriptCopy {
  readonly directory: string;
  readonly starter: string;
}

/** Whether a path is a directory of script copies that koi has made, or an empty one, so that koi may remove it. */
export function isCopyDirectory(path: string): boolean {
  if (!lstatSync(path).isDirectory()) return false;
  const names = readdirSync(path);
  return names.length === 0 || names.some((name) => name === MARK || name.endsWith(starterOf('')));
}

export class ScriptCopies {
  readonly #directory: string;
  readonly #log: Pick<SentenceLog, 'warn'>;
  /** By the directory of a copy: which files were copied, in which version. */
  readonly #copied = new Map<string, string>();
  /** By the directory of an agent's copy: the version of that agent at the last refresh. */
  readonly #seen = new Map<string, string>();
  #refreshing: Promise<void> | undefined;

  constructor(directory: string, log: Pick<SentenceLog, 'warn'>) {
    this.#directory = directory;
    this.#log = log;
  }

  /** Copies what has changed. Files that others could have changed are never copied. */
  refresh(entries: readonly FolderEntry[]): Promise<void> {
    const safe = entries.filter(({ objection }) => objection === undefined);
    this.#refreshing ??= this.#refreshAll(safe).finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** The copy of a service's own script. Undefined: there is none, or it is a binary. */
  copyOf(service: string, original: string): ScriptCopy | undefined {
    return copyIn(this.#directoryOf(service), original);
  }

  /** Returns the copy of a script of the service's local agent, like `copyOf`. */
  agentCopyOf(service: string, original: string): ScriptCopy | undefined {
    return copyIn(this.#agentDirectoryOf(service, dirname(original)), original);
  }

  #directoryOf(service: string): string {
    return join(this.#directory, fileNameOf(service));
  }

  /**
   * Returns the directory for the copy of a local agent. Each agent has its own, because a service that gets another
   * agent needs the old one until its restart.
   */
  #agentDirectoryOf(service: string, agent: string): string {
    return `${this.#directoryOf(service)}.${basename(agent)}.agent`;
  }

  async #refreshAll(entries: readonly FolderEntry[]): Promise<void> {
    for (const entry of entries) {
      try {
        await this.#refreshOne(entry);
      } catch (error) {
        // The service is being changed or removed at this moment. The last copy stays.
        if (hasCode(error, 'ENOENT')) continue;
        const text = `its scripts cannot be copied, so it would be killed if it were removed: ${messageOf(error)}`;
        this.#log.warn(text, { service: entry.name });
      }
    }
  }

  async #refreshOne(entry: FolderEntry): Promise<void> {
    const { name, place, noWayDown } = entry;
    await this.#store(this.#directoryOf(name), await ownFiles(entry), entry);
    const settings = place.kind === 'directory' ? place.settings : undefined;
    // A broken agent must not replace its copy.
    if (!settings?.isLocalAgent || noWayDown !== undefined) return;
    const target = this.#agentDirectoryOf(name, settings.agent);
    const files = await agentFiles(settings.agent);
    // The agent may have broken since it was checked, unless its files were the same before that check.
    const isChecked = this.#seen.get(target) === versionOf(files);
    this.#seen.set(target, versionOf(files));
    if (isChecked || !existsSync(target)) await this.#store(target, files, entry);
  }

  /** Replaces the copy in `target` if the files have changed. */
  async #store(target: string, files: readonly CopiedFile[], entry: FolderEntry): Promise<void> {
    const version = versionOf(files);
    if (version === this.#copied.get(target) && existsSync(join(target, MARK))) return;
    const next = `${target}.new`;
    const foreign = [target, next].find((path) => existsSync(path) && !isCopyDirectory(path));
    if (foreign !== undefined)
      throw new Error(`${foreign} does not look like one of koi's directories: move it elsewhere`);
    await rm(next, { recursive: true, force: true });
    await mkdir(next, { recursive: true, mode: STATE_DIRECTORY_MODE });
    await writeFile(join(next, MARK), '', { mode: STATE_FILE_MODE });
    for (const { path, name, mode } of files) {
      const copy = join(next, name);
      await mkdir(dirname(copy), { recursive: true, mode: STATE_DIRECTORY_MODE });
      // A script may run a program that lies next to it.
      const copyMode = STATE_FILE_MODE | (mode & OWNER_EXECUTES);
      await writeFile(copy, await readFile(path), { mode: copyMode });
      const text = await starterText(copy, join(target, name), entry);
      if (text !== undefined) await writeFile(starterOf(copy), text, { mode: STATE_FILE_MODE });
    }
    await rm(target, { recursive: true, force: true });
    await rename(next, target);
    this.#copied.set(target, version);
  }
}

function versionOf(files: readonly CopiedFile[]): string {
  return files.map(({ path, fingerprint }) => `${path} ${fingerprint}`).join('\n');
}

function copyIn(directory: string, original: string): ScriptCopy | undefined {
  const starter = starterOf(join(directory, basename(original)));
  return existsSync(starter) ? { directory, starter } : undefined;
}

function starterOf(copy: string): string {
  return `${copy}.koi-starter`;
}

/**
 * Returns the text of a starter: a shell script that runs a copy by its interpreter, since /run often forbids programs.
 * koi-deadman passes only one argument, which is too few for that. `final`: where the copy will be. Undefined if the
 * file is no script.
 */
async function starterText(copy: string, final: string, { place }: FolderEntry) {
  const line = firstLineOf(copy, (await readFile(copy)).subarray(0, HEAD_BYTES));
  if (line.kind !== 'script') return undefined;
  const words = [line.program, line.argument, final].filter(Boolean).map(quotePath);
  return `exec ${words.join(' ')}${place.kind === 'executable' ? ' "$KOI_ACTION"' : ' "$@"'}\n`;
}

/** The files next to a service's own demote or stop script, which may read them. None if it has no such script. */
async function ownFiles({ place, missing = [] }: FolderEntry): Promise<readonly CopiedFile[]> {
  if (place.kind === 'executable')
    return await smallFiles(dirname(place.file), [basename(place.file)], place.file);
  const elsewhere = [...missing, ...(place.settings?.shared ?? [])];
  const { directory } = place;
  const isNeeded = !elsewhere.includes('demote') || !elsewhere.includes('stop');
  // Scripts also seem to be missing while their directory is moved away. Then this throws, and the last copy stays.
  return await smallFiles(
    directory,
    isNeeded ? (await readdir(directory)).toSorted() : [],
    directory,
  );
}

async function agentFiles(agent: string): Promise<readonly CopiedFile[]> {
  const paths = (await pathsInAgent(agent)).filter((path) => !path.startsWith('.git/'));
  return await smallFiles(agent, paths, join(agent, 'demote'));
}

/**
 * Returns the files among `names` that are small enough to copy, `FILES_MAX` at most. Throws if `witness` was removed
 * meanwhile, so that the last copy stays.
 */
async function smallFiles(folder: string, names: readonly string[], witness: string) {
  const first = names.toSorted((one, other) => rankOf(one) - rankOf(other)).slice(0, FILES_MAX);
  const files: CopiedFile[] = [];
  for (const name of first) {
    const path = join(folder, name);
    const found = await stat(path).catch(() => undefined);
    if (found?.isFile() && found.size <= FILE_BYTES_MAX)
      files.push({ path, name, mode: found.mode, fingerprint: `${found.ctimeMs} ${found.size}` });
  }
  await stat(witness);
  return files;
}

/** Ranks the files of a directory that has too many: koi's own come first, and those in subdirectories last. */
function rankOf(name: string): number {
  return NEEDED.includes(name) ? 0 : name.split('/').length;
}
