// The version and the commit of this build, and the version of the protocol that its daemons speak.

/** The version for people. Every package.json has the same. */
export const VERSION = '0.5.0';

/** `npm run build` defines it in the bundles. */
declare const KOI_COMMIT: string | undefined;

/** The commit from which this program was built. Empty if that is unknown, as when it runs from the sources. */
const COMMIT = typeof KOI_COMMIT === 'string' ? KOI_COMMIT : '';

/** What a program is built from. */
export interface Build {
  readonly version: string;
  readonly commit: string;
}

export const BUILD: Build = { version: VERSION, commit: COMMIT };

/** Formats a build for people: "0.3.0 (f0966d52052d)". */
export function formatBuild({ version, commit }: Build): string {
  return commit === '' ? version : `${version} (${commit})`;
}

/** Returns the answer to `--version`. Only a terminal gets the commit, because scripts compare the whole output. */
export function versionText(isTerminal: boolean, { version, commit } = BUILD): string {
  return isTerminal && commit !== '' ? `${version}\ncommit ${commit}` : version;
}

/** The version of the protocol. A daemon refuses a peer that speaks another one. */
export const PROTOCOL = 1;

/** What a daemon announces instead if it deals with service groups. Daemons accept both numbers. */
export const GROUPS_PROTOCOL = 2;

/** Whether this is a version before 0.3.0, with which today's programs do not work. */
export function isOutdated(version: string): boolean {
  return version === '0.1.0' || version === '0.2.0';
}

/** Says why a daemon with an outdated version is refused, and what to do. `who`: as in "runner a". */
export function describeOutdated(who: string, version: string): string {
  return (
    `koi ${version} on ${who} is too old to work with ${VERSION}: ` +
    'upgrade all hosts to 0.3.0 first and restart the services once, or stop koi on all hosts and upgrade directly'
  );
}
