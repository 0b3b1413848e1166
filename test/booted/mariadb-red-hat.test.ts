// Tests docs/guides/mysql.md on hosts with the places of Red Hat's family: the server is not in the PATH, its socket is
// in the data directory, and only the first host has data. The programs are Debian's.
import { fetchPackages } from './guest-packages.ts';
import { testMysqlPage } from './mysql-family-page.ts';

const PACKAGES = ['mariadb-server', 'mariadb-backup', 'openssl'];

const INSTALL = `set -e
apt install -y ${PACKAGES.join(' ')}
systemctl disable --now mariadb
rm -r /etc/mysql /run/mysqld /var/lib/mysql
install -d -o mysql -g mysql /var/lib/mysql /var/log/mariadb
mkdir /etc/my.cnf.d
echo '!includedir /etc/my.cnf.d' >/etc/my.cnf
cat >/etc/my.cnf.d/mariadb-server.cnf <<'END'
[client-server]
socket=/var/lib/mysql/mysql.sock
[mysqld]
datadir=/var/lib/mysql
log-error=/var/log/mariadb/mariadb.log
pid-file=/run/mariadb/mariadb.pid
END
echo 'd /run/mariadb 0755 mysql mysql' >/etc/tmpfiles.d/mariadb.conf
systemd-tmpfiles --create mariadb.conf
[ "$(hostname)" != a ] || mariadb-install-db --user=mysql
mv /usr/sbin/mariadbd /usr/libexec/
cat >/lib/systemd/system/mariadb.service <<'END'
[Service]
Type=notify
User=mysql
ExecStart=/usr/libexec/mariadbd --basedir=/usr
Restart=on-abort
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
[ "$(hostname)" != a ] || systemctl enable --now mariadb`;

testMysqlPage('mariadb', async (cluster) => {
  await fetchPackages(cluster, ...PACKAGES);
  await cluster.typeEverywhere(() => INSTALL);
});
