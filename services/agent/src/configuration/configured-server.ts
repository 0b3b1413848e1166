// What each database provides for the copy of its configuration.
import * as v from 'valibot';
import type { Line, Root, Tree } from './core/configuration-tree.ts';
import type { SettingRules } from './core/kept-settings.ts';

/** Something that the primary has installed and uses. */
export const Need = v.object({
  kind: v.picklist(['extension', 'library', 'locale', 'tablespace']),
  name: v.string(),
  /** The database that uses it; empty for the configuration. */
  database: v.string(),
  /** The primary's package that has it; empty if none does. */
  package: v.string(),
});

export type Need = v.InferOutput<typeof Need>;

/** A sentence for people. If a package of the primary would mend the fault, it comes with that. */
export type Fault = string | { readonly text: string; readonly package: string };

/** The fault of a host that lacks a need, with its remedy. */
export function lackOf(need: Need | undefined, cause: string): Fault {
  if (!need?.package) return `${cause}: install it as on the primary`;
  return { text: `${cause}: install the package ${need.package}`, package: need.package };
}

export function sentenceOf(fault: Fault): string {
  return typeof fault === 'string' ? fault : fault.text;
}

export function packagesFor(faults: readonly Fault[]): string[] {
  return [...new Set(faults.flatMap((fault) => (typeof fault === 'string' ? [] : fault.package)))];
}

/** A private copy of the files, below a directory that stands for `/`. */
export interface Stage {
  readonly directory: string;
  readonly tree: Tree;
  /** The host's data will be replaced by a copy of the primary's. */
  readonly isNew: boolean;
  /** Certificates are missing. That is reported already, or they come with the data: so the trial goes without TLS. */
  readonly lacksFiles: boolean;
}

export interface ConfiguredServer {
  readonly rules: SettingRules;
  readonly differs: readonly string[];
  /** `isRoots`: the database's user has had no say in the path. */
  readonly roots: readonly (Root & { readonly isRoots: boolean })[];
  /** The same on all hosts that can share files. */
  readonly version: string;
  /** Relative paths of certificates start here. */
  readonly data: string;
  /** koi writes nothing into a data directory that still waits for its copy. */
  readonly awaitsData?: boolean;
  /** The copy of the data brings all files in that directory. */
  readonly copiesFiles?: boolean;
  /** Whether a server with this configuration opens the file that a setting of the kind `file` names. */
  opensFile(line: Line, tree: Tree): boolean;
  /** On the primary. */
  needs?(tree: Tree): Promise<readonly Need[]>;
  /** What clients would miss after a takeover by this host. */
  lacking?(tree: Tree, needs: readonly Need[]): Promise<readonly Fault[]>;
  /** Why a server would not start with these files. Its own program judges them. */
  mistakes(stage: Stage, needs: readonly Need[]): Promise<readonly Fault[]>;
  /** Resolves with what still needs a restart. */
  reload(tree: Tree): Promise<readonly string[]>;
}

export const NOT_RUNNING = 'the server does not run, and reads the files at its next start';
