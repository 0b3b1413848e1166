// Tests that deleting and moving files is ordinary work, in a service with two directories.
import { existsSync, readdirSync } from 'node:fs';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { DIRECTORY, FilesCluster, missingForFiles } from './files-cluster.ts';

const here = skipIfMissing(test.serial, missingForFiles());
let files: FilesCluster;

/** The second directory is on a disk of 40 MB. */
const OTHER = '/srv/disk/other';

const fill = (directory: string, count: number, bytes = 10) =>
  `mkdir -p "${directory}"; head -c ${count * bytes} /dev/urandom | split -b ${bytes} -d -a 6 - "${directory}/"`;

const countOn = (host: string, path: string) =>
  existsSync(files.pathOn(host, path)) ? readdirSync(files.pathOn(host, path)).length : 0;

async function untilFollows(master: string): Promise<void> {
  const listingOf = (host: string) =>
    files.type(host, `find . ${OTHER} -printf '%p %y\\n' 2>&1 | sort | cksum`);
  await files.cluster.untilTrue(
    'both hosts have the same names',
    () => listingOf('a') === listingOf('b'),
  );
  await files.untilReady(master);
}

const allAside = () =>
  ['a', 'b']
    .map((host) => files.type(host, `find ${files.stateOf(host)}/aside -type f 2>/dev/null | head`))
    .join('');

here('a retention job removes the oldest files', async (t) => {
  const disk = `mkdir /srv/disk; mount -t tmpfs -o size=40m disk /srv/disk; mkdir ${OTHER}`;
  const prepare = { a: `${disk}; ${fill('monday', 10)}; ${fill(OTHER, 10)}`, b: disk };
  files = await FilesCluster.start({ prepare, addsLater: true });
  await files.cluster.untilSettled();
  files.configure(`status: { every: 1s }\ndirectory: [${DIRECTORY}, ${OTHER}]`);
  for (const host of files.holders) files.cluster.host(host).signal('runner', 'SIGHUP');
  await untilFollows('a');
  files.type('a', fill('tuesday', 20));
  await untilFollows('a');
  files.type('a', 'rm -r monday; echo new >upload');
  await untilFollows('a');
  t.is(allAside(), '');
});

test.after.always(() => files?.close());

here('a folder that moves to the other directory is never missing on the standby', async (t) => {
  files.type('a', fill('year', 3_000));
  await untilFollows('a');
  files.type('a', `mv year ${OTHER}`);
  await files.cluster.untilTrue(
    'the old name goes',
    () => countOn('b', `${DIRECTORY}/year`) < 3_000,
  );
  t.is(countOn('b', `${OTHER}/year`), 3_000);
  files.type('a', `rm -r ${OTHER}/year`);
});

here(
  "a standby's own folder is set aside although the master makes one of that name meanwhile",
  async (t) => {
    // The copy of a large file holds the pass between its comparison and its removals.
    const open = files.block('a');
    files.type('a', 'head -c 200M /dev/zero >slow');
    files.type('b', 'mkdir today; echo own >today/own');
    await files.untilCheck('b', 'follows', /./);
    open();
    const fetchers = () => files.processesOf('b', /^rsync.*--fsync/s);
    await until(() => fetchers().length > 0, { every: 5, what: 'b fetches the file' });
    files.type('a', 'mkdir today');
    await untilFollows('a');
    t.deepEqual(files.takeAside('b'), ['today/own:own']);
    files.type('a', 'rm -r slow today');
  },
);

here('uploads arrive while the standby is busy with removals', async (t) => {
  files.type('a', fill('many', 20_000));
  await untilFollows('a');
  files.type('a', 'mv many /srv');
  const removers = () => files.processesOf('b', /^rsync.*--delete-missing-args/s);
  await until(() => removers().length > 0, { every: 10, what: 'b removes the files' });
  const stopped = removers();
  for (const id of stopped) process.kill(id, 'SIGSTOP');
  files.type('a', 'echo 1 >meanwhile');
  await files.cluster.untilTrue('b has the upload', () =>
    files.type('b', 'ls').includes('meanwhile'),
  );
  t.true(countOn('b', `${DIRECTORY}/many`) > 0);
  for (const id of stopped) process.kill(id, 'SIGCONT');
  await untilFollows('a');
  t.is(allAside(), '');
});

here(
  'a cleanup that the master has forgotten sets nothing aside, also after two more epochs',
  async (t) => {
    files.type('a', fill('cache', 500));
    await untilFollows('a');
    files.cluster.host('b').kill();
    files.type('a', 'rm -r cache; echo changed >upload');
    for (const _ of [1, 2]) {
      const { epoch } = await files.cluster.untilSettled('a');
      await files.cluster.host('a').stop('runner');
      for (const id of files.processesOf('a', /koi-agent/)) process.kill(id, 'SIGKILL');
      files.cluster.host('a').start();
      await files.cluster.until(
        'a is master again',
        (view) => view.epoch > epoch && view.master === 'a',
      );
    }
    files.cluster.host('b').start();
    await untilFollows('a');
    t.is(allAside(), '');
    t.is(files.type('b', `ls ${files.stateOf('b')}/kept/*/"$D"/cache | wc -l`), '500\n');
  },
);

here('a full standby recovers after a cleanup, and after a log was truncated', async (t) => {
  for (const cleanup of ['rm -r old', ': >old/000000']) {
    files.type('a', fill(`${OTHER}/old`, 1, 30 * 2 ** 20));
    await untilFollows('a');
    await files.cluster.untilTrue(
      'b has it',
      () => files.type('b', `stat -c %s ${OTHER}/old/*`) === `${30 * 2 ** 20}\n`,
    );
    files.type('b', 'head -c 9M /dev/zero >/srv/disk/database');
    files.type('a', `cd ${OTHER}; head -c 2M /dev/urandom >large; ${cleanup}`);
    await untilFollows('a');
    files.type('a', `rm -rf ${OTHER}/{large,old}`);
    files.type('b', 'rm /srv/disk/database');
    await untilFollows('a');
  }
  t.is(allAside(), '');
});

here('kept files give way to an upload on the same disk', async (t) => {
  const kept = `${files.stateOf('b')}/kept`;
  const entry = `${kept}/${new Date().toISOString().replaceAll(':', '')}`;
  // The state directory has to be on the small disk for that.
  files.type(
    'b',
    `S=${files.stateOf('b')}; mkdir /srv/disk/state; cp -a $S/mark /srv/disk/state; mount --bind /srv/disk/state $S`,
  );
  files.type('b', fill(entry, 1, 25 * 2 ** 20));
  files.type('a', `head -c 20M /dev/urandom >${OTHER}/large`);
  await untilFollows('a');
  t.is(countOn('b', kept), 0);
  files.type('a', `rm ${OTHER}/large`);
  await untilFollows('a');
});

here('an emptied directory holds up no other one, and a switchover loses no upload', async (t) => {
  files.type('a', `rm ${OTHER}/*`);
  await files.untilCheck('a', 'has-all-files', /other was emptied/);
  files.type('a', 'echo 1 >during');
  await files.cluster.untilTrue('b has the upload', () => files.type('b', 'ls').includes('during'));
  const { leader } = await files.cluster.until('somebody leads', () => true);
  files.type('a', 'echo 2 >last');
  await files.cluster.admin.of(leader).promoteRunner({ runner: 'b' });
  await untilFollows('b');
  t.deepEqual(
    [files.type('b', 'cat during last'), countOn('a', OTHER), allAside()],
    ['1\n2\n', 10, ''],
  );
});

here("a restore of yesterday's files while koi is stopped sets nothing aside", async (t) => {
  files.type('b', 'cp -a . /srv/backup; sleep 1; echo today | tee today upload');
  await untilFollows('b');
  const { leader, epoch } = await files.untilReady('b');
  await files.cluster.admin.of(leader).demoteMaster({});
  await files.cluster.until('nobody is master', ({ master }) => master === '');
  files.type('b', 'rsync -aHAX --delete /srv/backup/ ./');
  await files.cluster.admin.of(leader).promoteRunner({ runner: 'b' });
  await files.cluster.until('b is master again', (view) => view.epoch > epoch);
  await untilFollows('b');
  t.deepEqual([files.type('a', 'cat upload'), allAside()], ['changed\n', '']);
});
