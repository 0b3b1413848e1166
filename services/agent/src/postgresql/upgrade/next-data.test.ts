// Tests on real files that a check removes only what an earlier attempt of koi has left.
import test from 'ava';
import { fillNext } from './next-claim.ts';
import { claimNext } from './next-data.ts';
import { dataFiles, FileHost } from './upgrade-files.fixture.ts';

const LAYOUT = { data: 'data', configuration: 'data' };

test('the data of an interrupted attempt are removed', async (t) => {
  const host = new FileHost(t, LAYOUT);
  await claimNext(host);
  await fillNext(host, async () => host.write(dataFiles('data-18', 8n)));
  await claimNext(host);
  t.deepEqual(host.files(), ['data.koi-upgrade/claim']);
});

test('data that somebody has created after an interrupted attempt stay', async (t) => {
  const host = new FileHost(t, LAYOUT);
  await claimNext(host);
  await fillNext(host, async () => host.write(dataFiles('data-18', 8n)));
  host.write(dataFiles('data-18', 9n));
  await t.throwsAsync(claimNext(host), { message: /needs \S+data-18: move the existing/ });
});

test('the work directory of an earlier release proves nothing to a check', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({ ...dataFiles('data-18'), 'data.koi-upgrade/complete': '' });
  await t.throwsAsync(claimNext(host), { message: /needs \S+data-18: move the existing/ });
});

test('the WAL of data that were moved away stays', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({ 'data/pg_wal': '-> /wal', 'wal/koi.18/000000010000000000000003': '' });
  await t.throwsAsync(claimNext(host), { message: /needs \S+koi\.18: move the existing/ });
});

test('a tablespace that a link puts into the data directory is refused before any change', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({
    'data/pg_tblspc/16400': '-> /space',
    space: '-> /data/inner',
    'data/inner/one': '',
  });
  const before = host.files();
  await t.throwsAsync(claimNext(host), { message: /^the tablespace in \S+data\/inner is inside/ });
  t.deepEqual(host.files(), before);
});
