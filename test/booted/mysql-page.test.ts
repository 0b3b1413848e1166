// Tests docs/guides/mysql.md. Debian has no MySQL, so the hosts get this machine's, with a unit and the usual places.
import { cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MYSQL, MYSQL_PROGRAMS } from '../databases/mysql-family/server-kind.ts';
import type { GuestCluster } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { testMysqlPage } from './mysql-family-page.ts';

const installation = (home: string) => `set -e
apt install -y openssl
for name in mysqld mysql mysqldump my_print_defaults; do ln -s '${home}'/bin/$name /usr/bin; done
useradd --system --user-group mysql
cat >/etc/my.cnf <<'END'
[client]
socket = /run/mysqld/mysqld.sock
[mysqld]
basedir = ${home}
user = mysql
datadir = /var/lib/mysql
socket = /run/mysqld/mysqld.sock
log_error = /var/log/mysql/error.log
bind-address = 127.0.0.1
performance_schema = OFF
END
cat >/usr/lib/systemd/system/mysql.service <<'END'
[Service]
User=mysql
ExecStart=/usr/bin/mysqld
RuntimeDirectory=mysqld
Restart=on-failure
[Install]
WantedBy=multi-user.target
END
install -d -o mysql -g mysql /var/log/mysql
mysqld --initialize-insecure
systemctl enable --now mysql`;

/** As on Ubuntu, root logs in by its user ID. As with Oracle's RPM packages, weak passwords are refused. */
const LOGINS = `mysql -e "install plugin auth_socket soname 'auth_socket.so';
  alter user root@localhost identified with auth_socket;
  install component 'file://component_validate_password'"`;

async function install(cluster: GuestCluster): Promise<void> {
  const home = join(cluster.shared, 'mysql');
  cpSync(dirname(MYSQL_PROGRAMS), home, { recursive: true, verbatimSymlinks: true });
  await fetchPackages(cluster, 'openssl');
  await cluster.typeEverywhere(() => installation(home));
  for (const guest of cluster.others()) await guest.untilSucceeds('mysql -e "do 1"', 500);
  await cluster.typeEverywhere(() => LOGINS);
}

testMysqlPage('mysql', install, MYSQL.missing);
