// Tests which packages koi-setup is told to install for the faults of a host.
import test from 'ava';
import {
  faultText,
  missingNeedFault,
  packagesFor,
  type SoftwareNeed,
} from './configured-server.ts';

const CRON: SoftwareNeed = {
  kind: 'library',
  name: 'pg_cron',
  database: '',
  package: 'postgresql-15-cron',
};

test('a package counts once, and never because a sentence names it', (t) => {
  const faults = [
    missingNeedFault(CRON, 'no library'),
    missingNeedFault(CRON, 'no extension'),
    missingNeedFault({ ...CRON, package: '' }, 'no own build'),
    'the server says: install the package other',
  ];
  t.deepEqual(packagesFor(faults), ['postgresql-15-cron']);
  t.deepEqual(faults.slice(1, 3).map(faultText), [
    'no extension: install the package postgresql-15-cron',
    'no own build: install it as you did on the primary',
  ]);
});
