// Tests that a master whose disk is full hands over once, with all of its files (M20).
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { FilesCluster, missingForFiles } from './files-cluster.ts';

const here = skipIfMissing(test.serial, missingForFiles());

const MOUNT = 'mount -t tmpfs -o size=40m disk /srv && mkdir "$D"';
const FILL = 'cat /dev/zero >>/srv/stray 2>/dev/null || true';

here('M20: a full disk is announced, and then moves the role once', async (t) => {
  const files = await FilesCluster.start({ prepare: { a: MOUNT, b: MOUNT } });
  t.teardown(() => files.close());
  await files.untilReady('a');
  files.type('a', 'head -c 37M /dev/zero >/srv/stray');
  await files.untilCheck('a', 'disk-has-room', /up loads is nearly full/);
  const { epoch, warnings } = await files.untilReady('a');
  t.regex(warnings.join('\n'), /^files on a: the disk that holds .* is nearly full/m);

  files.type('a', `echo last >last; ${FILL}`);
  await files.cluster.untilSettled('b');
  t.is(files.type('b', 'cat last'), 'last\n');

  files.type('a', 'rm /srv/stray');
  await files.untilReady('b');
  files.type('b', FILL);
  await files.untilCheck('b', 'disk-has-room', /is full/);
  await sleep(20_000);
  t.like(await files.cluster.until('somebody leads', () => true), {
    master: 'b',
    epoch: epoch + 1n,
  });
  t.deepEqual([files.takeAside('a'), files.takeAside('b')], [[], []]);
});
