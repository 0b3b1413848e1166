// Makes a later version of Debian's package of Redmine, whose only change is a migration of the database.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GuestCluster } from './guest-cluster.ts';

/** The column that the later version adds to the table `issues`. */
export const LATER_COLUMN = 'later_note';

/** Rails refuses a migration that is dated in the future. */
const MIGRATION_FILE = 'usr/share/redmine/db/migrate/20250601000000_add_later_note_to_issues.rb';

const MIGRATION = `class AddLaterNoteToIssues < ActiveRecord::Migration[7.2]
  def change
    add_column :issues, :${LATER_COLUMN}, :string
  end
end
`;

/**
 * Adds it to the archive of `fetchPackages`, and updates the lists of the running guests. Both versions can then be
 * installed, as `redmine=VERSION`. redmine-pgsql stays, because it only recommends the same version.
 */
export async function addLaterRedmine(
  guests: Pick<GuestCluster, 'shared' | 'typeEverywhere'>,
): Promise<{ readonly present: string; readonly later: string }> {
  const debs = join(guests.shared, 'packages');
  const [deb, ...others] = readdirSync(debs).filter((name) => name.startsWith('redmine_'));
  if (deb === undefined || others.length > 0) throw new Error(`${debs} needs exactly one redmine`);
  const run = (program: string, ...words: readonly string[]) =>
    execFileSync(program, words, { cwd: debs, encoding: 'utf8', stdio: 'pipe' });
  const present = run('dpkg-deb', '--field', deb, 'Version').trim();
  const later = `${present}+later1`;

  const unpacked = join(mkdtempSync(join(guests.shared, 'redmine-')), 'unpacked');
  run('dpkg-deb', '--raw-extract', deb, unpacked);
  const control = join(unpacked, 'DEBIAN/control');
  const fields = readFileSync(control, 'utf8');
  writeFileSync(control, fields.replace(/^Version: .*$/m, `Version: ${later}`));
  writeFileSync(join(unpacked, MIGRATION_FILE), MIGRATION);
  run('dpkg-deb', '-Znone', '--build', unpacked, `redmine_${later}_all.deb`);
  rmSync(join(unpacked, '..'), { recursive: true });

  const list = run('dpkg-scanpackages', '--multiversion', '--hash', 'sha256', '.');
  writeFileSync(join(debs, 'Packages'), list);
  await guests.typeEverywhere(() => 'apt-get update');
  return { present, later };
}
