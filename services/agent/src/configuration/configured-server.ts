// What each database provides for the copy of its configuration.
import * as v from 'valibot';
import type { Line, Root, Tree } from './core/configuration-tree.ts';
import type { SettingRules } from './core/kept-settings.ts';

/** Something that the primary has installed and uses. */
export const SoftwareNeed = v.object({
  kind: v.picklist(['extension', 'library', 'locale', 'tablespace']),
  name: v.string(),
  /** The database that uses it; empty for the configuration. */
  database: v.string(),
  /** The primary's package that has it; empty if none does. */
  package: v.string(),
});

export type SoftwareNeed = v.InferOutput<typeof SoftwareNeed>;

/** A problem, as a message for the user. It includes the name of a package if installing that package would fix it. */
export type Fault = string | { readonly text: string; readonly package: string };

/** Returns the fault for a host that lacks `need`: `cause`, and advice to install it, with its package if known. */
export function missingNeedFault(need: SoftwareNeed | undefined, cause: string): Fault {
  if (!need?.package) return `${cause}: install it as you did on the primary`;
  return { text: `${cause}: install the package ${need.package}`, package: need.package };
}

/** Returns the fault's message for the user. */
export function faultText(fault: Fault): string {
  return typeof fault === 'string' ? fault : fault.text;
}

/** Returns the names of the packages whose installation would fix these faults, without duplicates. */
export function packagesFor(faults: readonly Fault[]): string[] {
  return [...new Set(faults.flatMap((fault) => (typeof fault === 'string' ? [] : fault.package)))];
}

/** A private copy of the files, below a directory that stands for `/`. */
export interface Stage {
  readonly directory: string;
  readonly tree: Tree;
  /** The host's data will be replaced by a copy of the primary's. */
  readonly isNew: boolean;
  /**
   * Certificates are missing, so the files are checked without TLS. Either their absence has been reported already, or
   * they will arrive with the data.
   */
  readonly lacksFiles: boolean;
}

/** This host's database server, as far as `koi-setup copy-config` needs to know it. */
export interface ConfiguredServer {
  readonly rules: SettingRules;
  /** The service's setting `differs`: the settings and files that are meant to differ between hosts. */
  readonly differs: readonly string[];
  /** The top-level configuration files. `isRoots` is true if the database's user could not influence the path. */
  readonly roots: readonly (Root & { readonly isRoots: boolean })[];
  /** The server's version, in a form that is equal on all hosts that can share configuration files. */
  readonly version: string;
  /** The data directory. Relative paths of certificates start here. */
  readonly data: string;
  /** Whether the data directory still waits for its copy. koi writes nothing into it meanwhile. */
  readonly awaitsData?: boolean;
  /** Whether a copy of the data includes all files in the data directory. */
  readonly copiesFiles?: boolean;
  /** Whether a server with this configuration opens the file that a setting of the kind `file` names. */
  opensFile(line: Line, tree: Tree): boolean;
  /** Lists the extensions, libraries, locales and tablespaces that the server uses. Called on the primary. */
  needs?(tree: Tree): Promise<readonly SoftwareNeed[]>;
  /** Returns a fault for each thing that clients would miss after a takeover by this host. */
  lacking?(tree: Tree, needs: readonly SoftwareNeed[]): Promise<readonly Fault[]>;
  /** Returns the reasons why a server would not start with the staged files. The server's own program checks them. */
  mistakes(stage: Stage, needs: readonly SoftwareNeed[]): Promise<readonly Fault[]>;
  /** Reloads the configuration if the server can. Resolves with notes on the changes that still need a restart. */
  reload(tree: Tree): Promise<readonly string[]>;
}

export const NOT_RUNNING = 'the server is not running, and will read the files when it next starts';
