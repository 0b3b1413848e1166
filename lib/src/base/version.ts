// The version and the commit of this build, and the version of the protocol that its daemons speak.

/** The version for people. Every package.json has the same. */
export const VERSION = '0.4.0';

/** `npm run build` defines it in the bundles. */
declare const KOI_COMMIT: string | undefined;

/** The commit from which this program was built. Empty if that is unknown, as when it runs from the sources. */
const COMMIT = typeof KOI_COMMIT === 'string' ? KOI_COMMIT : '';

/** What a program is built from. Builds of 0.1.0 report no commit. */
export interface Build {
  readonly version: string;
  readonly commit: string;
}

export const BUILD: Build = { version: VERSION, commit: COMMIT };

/** Formats a build for people: "0.2.0 (167020fc3515)". */
export function formatBuild({ version, commit }: Build): string {
  return commit === '' ? version : `${version} (${commit})`;
}

/** Returns the answer to `--version`. Only a terminal gets the commit, because scripts compare the whole output. */
export function versionText(isTerminal: boolean, { version, commit } = BUILD): string {
  return isTerminal && commit !== '' ? `${version}\ncommit ${commit}` : version;
}

/** The version of the protocol. A daemon refuses a peer that speaks another one. */
export const PROTOCOL = 1;

/** The version of the protocol while the cluster has service groups, which earlier versions of koi do not know. */
export const GROUPS_PROTOCOL = 2;
