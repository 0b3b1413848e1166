// Tests docs/guides/mysql.md with Debian's packages, which only the first host has.
import { fetchPackages } from './guest-packages.ts';
import { testMysqlPage } from './mysql-family-page.ts';

testMysqlPage('mariadb', async (cluster) => {
  await fetchPackages(cluster, 'mariadb-server', 'mariadb-backup', 'openssl');
  await cluster.guest('a').type('apt install -y mariadb-server');
});
