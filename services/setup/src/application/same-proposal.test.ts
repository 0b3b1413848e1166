// Tests which packages and paths `add-service` proposes, with excerpts from the lists of Debian's packages.
import { pathsTo } from '@koi/lib/installation/differences';
import test from 'ava';
import { proposeSame } from './same-proposal.ts';

/** A name that ends in a slash is an empty directory. */
const PACKAGES = {
  'base-files': '/etc/issue /var/lib/ /srv/',
  apache2: `/usr/lib/systemd/system/apache2.service /etc/apache2/apache2.conf /etc/default/apache-htcacheclean
    /etc/init.d/apache2 /etc/logrotate.d/apache2 /etc/ufw/applications.d/apache2 /var/www/html/`,
  'libapache2-mod-passenger': '/etc/apache2/mods-available/passenger.load',
  redmine: '/etc/redmine/ /var/lib/redmine/',
  'roundcube-core': '/etc/roundcube/ /var/lib/roundcube/',
  'nginx-common': '/usr/lib/systemd/system/nginx.service /etc/nginx/nginx.conf',
  nginx: '/usr/sbin/nginx',
  certbot: '/lib/systemd/system/certbot.timer /etc/letsencrypt/cli.ini /etc/cron.d/certbot',
  'php8.4-fpm': '/usr/lib/systemd/system/php8.4-fpm.service /etc/php/8.4/fpm/php-fpm.conf',
  'php-redis': '/etc/php/8.4/mods-available/redis.ini',
  'postgresql-common':
    '/usr/lib/systemd/system/pg_dump@.timer /etc/postgresql/ /etc/postgresql-common/',
  'libapache2-mod-php8.4': '/etc/apache2/mods-available/php8.4.load /etc/php/8.4/apache2/',
  'libapache2-mod-security2':
    '/usr/lib/apache2/modules/mod_security2.so /etc/modsecurity/unicode.mapping',
  'php8.4-cli': '/usr/bin/php8.4',
  bash: '/usr/bin/bash /etc/bash.bashrc',
  'uwsgi-core': '/usr/lib/systemd/system/uwsgi-app@.service /usr/bin/uwsgi-core',
  uwsgi: '/etc/uwsgi/apps-enabled/',
  'uwsgi-plugin-php': '/usr/lib/uwsgi/plugins/php_plugin.so',
  'openssh-server': '/usr/lib/systemd/system/ssh.service /etc/ssh/moduli /etc/default/ssh',
};

const UNLISTED = ['/etc/dbconfig-common/redmine/', '/etc/dbconfig-common/roundcube.conf'];

function proposalFor(
  unitFiles: readonly string[],
  directories: readonly string[] = [],
  programs: readonly string[] = [],
) {
  const listOf = (text: string) => text.split(/\s+/);
  const all = [...Object.values(PACKAGES).flatMap(listOf), ...UNLISTED];
  const withParents = (list: readonly string[]) =>
    list.flatMap((one) => pathsTo(one.replace(/\/$/, '')));
  const files = new Map(
    Object.entries(PACKAGES).map(([name, text]) => [name, withParents(listOf(text))]),
  );
  const kindOf = (path: string) => {
    if (!withParents(all).includes(path)) return undefined;
    return all.includes(path) ? 'file' : 'directory';
  };
  const loginNamesOf = (name: string) => [name.replace('-core', '')];
  const units = unitFiles.map((file) => ({ file, programs }));
  return proposeSame({
    files,
    units,
    directories,
    managed: ['/etc/postgresql'],
    kindOf,
    loginNamesOf,
  });
}

test('K6: a unit brings its package, its configuration, and those of its modules', (t) => {
  t.deepEqual(proposalFor(['/lib/systemd/system/apache2.service']), {
    packages: [
      'apache2',
      'libapache2-mod-passenger',
      'libapache2-mod-php8.4',
      'libapache2-mod-security2',
      'php-redis',
      'php8.4-fpm',
    ],
    paths: ['/etc/apache2', '/etc/default/apache-htcacheclean', '/etc/modsecurity', '/etc/php'],
  });
  t.deepEqual(proposalFor(['/usr/lib/systemd/system/php8.4-fpm.service']), {
    packages: ['libapache2-mod-php8.4', 'php-redis', 'php8.4-fpm'],
    paths: ['/etc/php'],
  });
  t.deepEqual(proposalFor(['/usr/lib/systemd/system/certbot.timer']).paths, ['/etc/letsencrypt']);
});

test('K6: a copied directory brings the package above it, with its login to the database', (t) => {
  t.deepEqual(proposalFor([], ['/var/lib/redmine/default/files']), {
    packages: ['redmine'],
    paths: ['/etc/dbconfig-common/redmine', '/etc/redmine'],
  });
});

test("K6: nothing is proposed for somebody's own unit and directories, and never the host's keys", (t) => {
  const own = proposalFor(
    ['/etc/systemd/system/shop.service'],
    ['/srv/uploads', '/var/www/shop', '/var/lib/shop'],
  );
  t.deepEqual(own, { packages: [], paths: [] });
  t.deepEqual(proposalFor(['/usr/lib/systemd/system/ssh.service']).paths, ['/etc/default/ssh']);
});

test('K6: the login to the database may have another name than its package', (t) => {
  t.deepEqual(proposalFor([], ['/var/lib/roundcube/temp']).paths, [
    '/etc/dbconfig-common/roundcube.conf',
    '/etc/roundcube',
  ]);
});

test("K6: a package's unit brings the package of its program", (t) => {
  t.deepEqual(proposalFor(['/usr/lib/systemd/system/nginx.service'], [], ['/sbin/nginx']), {
    packages: ['nginx', 'nginx-common'],
    paths: ['/etc/nginx'],
  });
});

test('K6: whatever runs PHP brings /etc/php, and a shell brings nothing', (t) => {
  const uwsgi = proposalFor(['/usr/lib/systemd/system/uwsgi-app@.service']);
  t.deepEqual(uwsgi.paths, ['/etc/php', '/etc/uwsgi']);
  t.true(uwsgi.packages.includes('uwsgi-plugin-php'));
  const started = (program: string) =>
    proposalFor(['/etc/systemd/system/shop.service'], [], [program]);
  t.deepEqual(started('/usr/bin/php8.4').paths, ['/etc/php']);
  t.deepEqual(started('/usr/bin/bash'), { packages: [], paths: [] });
});

test("K6: another service's configuration is not proposed", (t) => {
  t.deepEqual(proposalFor(['/usr/lib/systemd/system/pg_dump@.timer']).paths, [
    '/etc/postgresql-common',
  ]);
});
