// Tests which host's files count after switchovers, failures and administrators' accidents.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { FilesCluster, missingForFiles, serviceOn } from './files-cluster.ts';

const here = skipIfMissing(test.serial, missingForFiles());
let files: FilesCluster;

const FILL = 'for n in {1..12}; do echo $n >$n; done';

async function leader() {
  const view = await files.cluster.until('somebody leads', () => true);
  return files.cluster.admin.of(view.leader);
}

here('a switchover and a shutdown lose nothing, and set nothing aside', async (t) => {
  files = await FilesCluster.start({
    prepare: { a: FILL, b: 'mount -t tmpfs -o size=40m disk "$D"' },
  });
  await files.untilReady('a');
  files.type('a', 'echo last >last; rm 1');
  await files.switchTo('b');
  t.is(files.type('b', 'cat last; test ! -e 1; echo later >last; rm 2'), 'last\n');
  await files.cluster.host('b').stop('runner');
  await files.cluster.untilSettled('a');
  await files.untilCheck('a', 'sees-changes', /^$/);
  t.is(files.type('a', 'cat last; test ! -e 2; echo again >last; rm 3'), 'later\n');
  files.cluster.host('b').start();
  await files.untilEqual();
  t.deepEqual([files.takeAside('a'), files.takeAside('b')], [[], []]);
});

test.after.always(() => files?.close());

here('a full disk and killed agents fail no host', async (t) => {
  const { epoch } = await files.untilReady('a');
  files.type('a', 'head -c 50M /dev/urandom >large');
  await files.untilCheck('b', 'follows', /nearly full|No space/);
  t.notRegex(files.type('b', 'ls'), /large/);
  for (const host of ['a', 'b'])
    for (const id of files.processesOf(host, /koi-agent/)) process.kill(id, 'SIGKILL');
  files.type('a', 'rm large; echo 1 >small');
  await files.untilEqual();
  t.is((await files.untilReady('a')).epoch, epoch);
});

here('an idle host notices that its rsync has gone, and fails no host', async (t) => {
  const { epoch } = await files.untilReady('a');
  const rsync = files.type('b', 'command -v rsync').trim();
  files.type('b', `mount --bind /dev/null ${rsync}`);
  await files.untilCheck('b', 'can-copy', /rsync is not installed/);
  files.type('b', `umount ${rsync}`);
  await files.untilCheck('b', 'can-copy', /^$/);
  t.is((await files.untilReady('a')).epoch, epoch);
});

here('a lagging standby gets no switchover, but a failover. The rest is set aside', async (t) => {
  const open = files.block('a');
  files.type('a', 'echo only a | tee lost 4');
  const view = await files.untilCheck('b', 'follows', /may be missing the files/);
  t.true((serviceOn('a', view)?.lags[0]?.delay?.seconds ?? 0n) > 0n);
  await (await leader()).promoteRunner({ runner: 'b' });
  await files.cluster.untilTrue('a declines', () =>
    files.cluster
      .host('a')
      .lines('runner')
      .some((line) => line.includes('b does not have the latest files')),
  );
  files.cluster.host('a').kill();
  await files.untilCheck('b', 'sees-changes', /^$/);
  files.type('b', 'echo b | tee 4 5; rm 6');
  open();
  files.cluster.host('a').start();
  await files.untilEqual();
  t.is(files.type('a', `cat ${files.stateOf('a')}/aside/*-last/"$D"/lost`), 'only a\n');
  t.deepEqual(files.takeAside('a'), ['4:only a', 'lost:only a']);
  t.is(files.type('a', `cat ${files.stateOf('a')}/kept/*/"$D"/[56] | sort`), '5\n6\n');
});

here(
  'a returning master notices a last write that has kept its date and lost its content',
  async (t) => {
    files.type('b', 'echo new >torn');
    await files.untilEqual();
    files.cluster.host('b').kill();
    await files.cluster.untilSettled('a');
    files.type('b', 'touch -r torn /srv/date; echo old >torn; touch -r /srv/date torn');
    files.cluster.host('b').start();
    await files.untilEqual();
    await files.switchTo('b');
    t.is(files.type('b', 'cat torn; rm torn'), 'new\n');
    t.deepEqual(files.takeAside('b'), ['torn:old']);
  },
);

here('a master without its mount is no source, and gets no copy until it is mounted', async (t) => {
  await files.untilReady('b');
  await files.untilEqual();
  const before = files.listingOf('b');
  files.type('b', 'cd /; mkdir /srv/away; mount --move "$D" /srv/away');
  await files.untilCheck('b', 'has-all-files', /is not mounted, so the standbys are keeping/);
  await (await leader()).promoteRunner({ runner: 'a' });
  await files.untilCheck('b', 'has-all-files', /is not mounted: mount it/);
  t.is(files.type('b', 'ls -A; cd /; mount --move /srv/away "$D"'), '');
  await files.untilReady('a');
  t.is(files.listingOf('a'), before);
});

here('an emptied master empties no standby, until an administrator accepts that', async (t) => {
  await files.untilEqual();
  const before = files.listingOf('b');
  files.type(
    'a',
    'sample=$(ls -U | head -1); for n in *; do rm $n; sleep 0.3; done; echo 1 | tee new $sample',
  );
  await files.untilCheck('a', 'has-all-files', /was emptied/);
  await sleep(3_000);
  t.is(files.listingOf('b'), before);
  files.type('a', `touch ${files.stateOf('a')}/accept`);
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), []);
  t.is(files.type('b', `cat ${files.stateOf('b')}/kept/*/"$D"/12`), '12\n');
});

here('an emptied standby becomes master only by an accepted loss', async (t) => {
  await files.untilReady('a');
  const open = files.block('a');
  files.type('b', 'rm ./*');
  await files.untilCheck('b', 'has-all-files', /was emptied/);
  files.cluster.host('a').kill();
  await files.cluster.until('koi waits', ({ waiting }) => waiting.includes('--accept-loss'));
  await (await leader()).promoteRunner({ runner: 'b', acceptLoss: true });
  await files.untilCheck('b', 'sees-changes', /^$/);
  files.type('b', 'echo fresh >new');
  open();
  files.cluster.host('a').start();
  await files.untilReady('b');
  await files.untilEqual();
  t.true(files.takeAside('a').includes('new:1'));
});
