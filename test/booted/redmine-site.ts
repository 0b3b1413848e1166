// Installs Debian 13's Redmine on a guest, with PostgreSQL, Apache and Passenger, as its README.Debian says.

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
