// The files of services and their local agents, as they travel between a host and a user's directory. As in git, a file
// has its content and whether it is executable, and a link has its target. Owners do not travel.
import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ACTIONS } from '@koi/lib/base/service-action';
import { localAgentsOf } from '@koi/lib/settings/agent-folders';
import { PYTHON_CACHE } from '@koi/lib/settings/local-agent';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { parseMessage } from '@koi/lib/terminal/json-message';
import * as v from 'valibot';
import { namedAgents } from './list-agents.ts';
import { serviceEntries } from './service-entries.ts';

const TreeFile = v.variant('kind', [
  v.object({
    kind: v.literal('file'),
    base64: v.string(),
    isExecutable: v.boolean(),
    /** Whether other users may not read it. */
    isPrivate: v.boolean(),
  }),
  v.object({ kind: v.literal('link'), target: v.string() }),
  /** A file or a directory that may have secrets, and stays on its host. */
  v.object({ kind: v.literal('withheld') }),
]);

const Tree = v.pipe(
  v.record(v.string(), TreeFile),
  v.check((tree) => Object.keys(tree).every((path) => staysInside(path, tree))),
);

export type TreeFile = v.InferOutput<typeof TreeFile>;

/** Files by paths such as `services/20-web/start` and `agents/counter/agent.yaml`. */
export type ServiceTree = Readonly<Record<string, TreeFile>>;

/** The files of a service that koi reads. Any others may be a host's own. */
export const MANAGED_FILES: readonly string[] = [...ACTIONS, 'dry-run', SERVICE_FILE];

/** The names of files from git, editors and merge tools, which are not copied. */
const IGNORED_FILES =
  /^\.git(ignore|attributes|keep|modules)?$|^\.DS_Store$|~$|^#.*#$|^\.#|^\..*\.sw.$|\.(orig|rej|bak)$/;

/** Whether a path stays inside `services/` or `agents/`. It may not lead through a link of the tree itself either. */
function staysInside(path: string, tree: object): boolean {
  const parts = path.split('/');
  return (
    /^(services|agents)\//.test(path) &&
    parts.every(
      (part, at) =>
        !['', '.', '..'].includes(part) && !Object.hasOwn(tree, parts.slice(0, at).join('/')),
    )
  );
}

/**
 * Parses the files of services from JSON. Throws if the JSON is invalid, or a path would leave the services and agents
 * directories.
 */
export function parseTree(json: string): ServiceTree {
  return parseMessage(Tree, json, 'the copy of the services');
}

/**
 * Converts a path of a `ServiceTree` (`services/…` or `agents/…`) into the path on disk, for this services directory.
 */
export function placeOf(directory: string, path: string): string {
  const [top, ...rest] = path.split('/');
  return join(top === 'agents' ? localAgentsOf(directory) : directory, ...rest);
}

/**
 * Reads the files of the services in a directory, and of the local agents that they use. With `withholds`, files that
 * may have secrets are listed without their content.
 */
export async function readTree(directory: string, withholds = false): Promise<ServiceTree> {
  const tree: Record<string, TreeFile> = {};
  const visit = (path: string, isInPrivate: boolean) => {
    const place = placeOf(directory, path);
    const found = lstatSync(place);
    const isPrivate = isInPrivate || (found.mode & 0o004) === 0;
    const isExecutable = found.isFile() && (found.mode & 0o100) !== 0;
    const isCode =
      path.startsWith('agents/') || isExecutable || MANAGED_FILES.includes(basename(path));
    // A1: root does not descend into the directory of another user.
    const isForeign = found.uid !== process.geteuid?.() && found.uid !== 0;
    if (found.isSymbolicLink()) tree[path] = { kind: 'link', target: readlinkSync(place) };
    else if (withholds && (isForeign || (found.isFile() && isPrivate && !isCode)))
      tree[path] = { kind: 'withheld' };
    else if (found.isFile())
      tree[path] = { kind: 'file', base64: readFileSync(place, 'base64'), isExecutable, isPrivate };
    else if (found.isDirectory())
      for (const name of readdirSync(place).toSorted())
        if (!IGNORED_FILES.test(name) && name !== PYTHON_CACHE) visit(`${path}/${name}`, isPrivate);
  };
  for (const { path } of serviceEntries(directory)) {
    visit(`services/${path}`, false);
    // The file `disabled` is meant for one host.
    delete tree[`services/${path}/disabled`];
  }
  for (const folder of await namedAgents(directory, [])) visit(`agents/${basename(folder)}`, false);
  return tree;
}

/**
 * Whether two entries are links with the same target, or files with the same content and executable bit. A withheld
 * file equals nothing.
 */
export function isSameFile(one: TreeFile, other: TreeFile | undefined): boolean {
  if (one.kind === 'link') return other?.kind === 'link' && one.target === other.target;
  if (one.kind !== 'file' || other?.kind !== 'file') return false;
  return one.base64 === other.base64 && one.isExecutable === other.isExecutable;
}

/**
 * Returns the permission bits with which a file is written: 755 if it is executable, else 600 if it is private, else
 * 644. A private executable is taken for the work of a strict umask.
 */
export function modeOf({ isExecutable, isPrivate }: TreeFile & { kind: 'file' }): number {
  if (isExecutable) return 0o755;
  return isPrivate ? 0o600 : 0o644;
}

/** The directories above a path of the tree, the outermost first. */
export function parentsOf(path: string): readonly string[] {
  return path.includes('/') ? [...parentsOf(dirname(path)), dirname(path)] : [];
}
