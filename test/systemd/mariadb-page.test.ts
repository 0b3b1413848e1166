// Tests docs/guides/mysql.md with Debian's packages.
import { fetchPackages } from './guest-packages.ts';
import { testSqlPage } from './sql-page.ts';

testSqlPage('mariadb', async (cluster) => {
  await fetchPackages(cluster, 'mariadb-server', 'mariadb-backup', 'openssl');
});
