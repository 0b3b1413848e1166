// Makes a later version of Debian's package of Redmine, whose only change is a migration of the database.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GuestCluster } from './guest-cluster.ts';

/** Each later version adds a column to the table `issues`: this name with the version's number. */
export const LATER_COLUMN = 'later_note';

/** Returns the file and the text of a later version's migration. Rails refuses one that is dated in the future. */
function migrationOf(number: number) {
  return {
    file: `usr/share/redmine/db/migrate/2025060100000${number}_add_later_note${number}_to_issues.rb`,
    text: `class AddLaterNote${number}ToIssues < ActiveRecord::Migration[7.2]
  def change
    add_column :issues, :${LATER_COLUMN}${number}, :string
  end
end
`,
  };
}

/**
 * Adds the next version to the archive of `fetchPackages`, and updates the lists of the running guests. All versions
 * can then be installed, as `redmine=VERSION`. redmine-pgsql stays, because it only recommends the same version.
 */
export async function addLaterRedmine(
  guests: Pick<GuestCluster, 'shared' | 'typeEverywhere'>,
): Promise<{ readonly present: string; readonly later: string }> {
  const debs = join(guests.shared, 'packages');
  const all = readdirSync(debs).filter((name) => name.startsWith('redmine_'));
  const deb = all.find((name) => !name.includes('later'));
  if (deb === undefined) throw new Error(`${debs} lacks Debian's redmine`);
  const run = (program: string, ...words: readonly string[]) =>
    execFileSync(program, words, { cwd: debs, encoding: 'utf8', stdio: 'pipe' });
  const present = run('dpkg-deb', '--field', deb, 'Version').trim();
  const later = `${present}+later${all.length}`;

  const unpacked = join(mkdtempSync(join(guests.shared, 'redmine-')), 'unpacked');
  run('dpkg-deb', '--raw-extract', deb, unpacked);
  const control = join(unpacked, 'DEBIAN/control');
  const fields = readFileSync(control, 'utf8');
  writeFileSync(control, fields.replace(/^Version: .*$/m, `Version: ${later}`));
  for (const { file, text } of all.map((_, index) => migrationOf(index + 1)))
    writeFileSync(join(unpacked, file), text);
  run('dpkg-deb', '-Znone', '--build', unpacked, `redmine_${later}_all.deb`);
  rmSync(join(unpacked, '..'), { recursive: true });

  const list = run('dpkg-scanpackages', '--multiversion', '--hash', 'sha256', '.');
  writeFileSync(join(debs, 'Packages'), list);
  await guests.typeEverywhere(() => 'apt-get update');
  return { present, later };
}
