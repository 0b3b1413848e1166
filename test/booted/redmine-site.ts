// Installs Debian 13's Redmine on a guest, with PostgreSQL, Apache and Passenger, as its README.Debian says.
// Also has the commands that put it under koi.

const SERVER = 'postgresql redmine-pgsql redmine apache2 libapache2-mod-passenger certbot';
const INSTALL = 'DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends';

/** For `Workstation.open`. koi copies files with rsync, and the workstation needs curl. */
export const REDMINE_PACKAGES: readonly string[] = [
  '--no-install-recommends',
  ...SERVER.split(' '),
  'openssl',
  'rsync',
  'curl',
];

export const SITE_NAME = 'redmine.example.org';
export const PROJECT = 'trial';
export const API_KEY = '0123456789abcdef0123456789abcdef01234567';

/** Installs the packages. Redmine's package also creates its database. */
export const INSTALL_REDMINE = `${INSTALL} ${SERVER}`;

/** Makes Redmine the only site of Apache. */
export const MAKE_VIRTUAL_HOST = `set -e
sed 's/# ServerName .*/ServerName ${SITE_NAME}/' \\
  /usr/share/doc/redmine/examples/apache2-passenger-host.conf >/etc/apache2/sites-available/redmine.conf
a2ensite redmine
a2dissite 000-default
systemctl reload apache2`;

/** Switches the REST API on, gives the administrator `API_KEY`, and creates `PROJECT`. */
export const MAKE_API_KEY = `cd /usr/share/redmine &&
runuser -u www-data -- env RAILS_ENV=production bundle exec ruby - <<'END'
require './config/environment'
Setting.rest_api_enabled = '1'
admin = User.find_by_login('admin')
admin.update_column(:must_change_passwd, false)
Token.create!(user: admin, action: 'api').update_column(:value, '${API_KEY}')
Project.create!(name: 'Trial', identifier: '${PROJECT}')
END`;

/** Prepares host b. Redmine's package creates an empty database there, which koi would not overwrite. */
export const PREPARE_STANDBY = `b# ${INSTALL_REDMINE}
b# runuser -u postgres -- dropdb --force redmine_default`;

/** The steps that put Redmine under koi, with prompts as in the manual. */
export const PROTECT = {
  data: `$ koi-setup init a b --witness c --user ops --package koi.deb
$ koi-setup add-service postgresql
$ koi-setup add-service virtual-ip address=192.0.2.10/32 for-databases=false
$ koi-setup add-service files directory=/var/lib/redmine/default/files directory=/etc/letsencrypt first-host=a`,
  // Redmine can take ten seconds to start, so its health check needs a longer timeout than usual.
  units: `$ koi-setup add-service systemd-unit unit=apache2 \\
    status.master='{url: "http://localhost/login", contains: Redmine}' status.timeout=30s \\
    unit=certbot.timer`,
  copy: '$ koi-setup copy-config',
} as const;
