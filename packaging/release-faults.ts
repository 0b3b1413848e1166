// Decides whether the sources are ready to be published under a tag.
import { maintainerIn } from './debian-changelog.ts';

export interface ReleaseFacts {
  readonly tag: string;
  /** The version in package.json. */
  readonly version: string;
  /** The texts of CHANGELOG.md and of Debian's control file. */
  readonly changelog: string;
  readonly control: string;
  /** Debian packages that this machine needs for one of the processors. */
  readonly missingPackages: readonly string[];
}

/**
 * Returns the reasons why the sources cannot be published under the tag, each with its remedy. Empty if they are ready.
 */
export function faultsOfRelease(facts: ReleaseFacts): readonly string[] {
  const { tag, version, changelog, control, missingPackages } = facts;
  const faults: string[] = [];
  if (tag !== `v${version}`) {
    faults.push(`the tag is ${tag}, but package.json has ${version}: use the tag v${version}`);
  }
  const [, released] =
    /^## (.*), \d{4}-\d\d-\d\d$/.exec(/^## .*/m.exec(changelog)?.[0] ?? '') ?? [];
  if (released !== version) {
    faults.push(`CHANGELOG.md must begin with the section "## ${version}, YYYY-MM-DD"`);
  }
  if (maintainerIn(control).endsWith('.invalid>')) {
    faults.push('packaging/debian/control has a placeholder as Maintainer: write a real address');
  }
  return [...faults, ...missingPackages.map((name) => `type: apt-get install ${name}`)];
}
