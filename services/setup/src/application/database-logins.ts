// Finds where dbconfig-common keeps the login with which a package's installation scripts reach the database. The file
// has the name that these scripts pass to `dbc_go`: roundcube.conf for the package roundcube-core.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MISSING, unless } from '@koi/lib/base/files';
import { dpkgDirectory } from '@koi/lib/installation/installed-packages';

export const DBCONFIG = '/etc/dbconfig-common';

interface SourcedPackage {
  readonly name: string;
  readonly source: string;
}

/** Returns the names that a package's file or directory in `DBCONFIG` may have, without `.conf`. */
export function loginNamesIn(scripts: string, { name, source }: SourcedPackage): readonly string[] {
  // Of "redmine/instances/$name", the directory is enough. A name with a variable is usually the source package's.
  const passed = [...scripts.matchAll(/^[^#\n]*\bdbc_go[ \t]+["']?([^\s"'/;]+)/gm)].map(
    ([, word = '']) => (/^\w[\w.+-]*$/.test(word) ? word : source),
  );
  return [...new Set([name, ...passed])];
}

/** Reads the scripts of an installed package, and returns the names that its login may have in `DBCONFIG`. */
export function loginNamesHere(one: SourcedPackage): readonly string[] {
  const scripts = ['postinst', 'config'].map((ending) =>
    unless(MISSING, () =>
      readFileSync(join(dpkgDirectory(), 'info', `${one.name}.${ending}`), 'latin1'),
    ),
  );
  return loginNamesIn(scripts.join('\n'), one);
}
