// Tests what a standby copies, and what it sets aside, while the master stays.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { TESTER } from '../cluster/cluster-pki.ts';
import { DIRECTORY, FilesCluster, missingForFiles, serviceOn } from './files-cluster.ts';

const here = skipIfMissing(test.serial, missingForFiles());
let files: FilesCluster;

const account = (name: string, id: number) => `echo ${name}:x:${id}:${id}::/: >>/etc/passwd`;

here('a joining host gets the files, and sets aside those that only it has', async (t) => {
  const prepare = {
    a: `${account('wiki', 4001)}; mkdir old; for n in {1..9}; do echo $n >old/$n; done; echo a >both; echo x >same`,
    b: `${account('wiki', 4002)}; mkdir cache; echo b | tee both own cache/kept; echo x >same`,
  };
  files = await FilesCluster.start({ prepare });
  await files.untilReady('a');
  await files.untilEqual();
  await files.untilCheck('b', 'files-set-aside', /^2 files .* koi-setup restore-files files/);
  t.deepEqual(files.takeAside('b'), ['both:b', 'own:b']);
  t.is(files.type('b', 'cat cache/kept'), 'b\n');
});

test.after.always(() => files?.close());

const CHANGES: Readonly<Record<string, string>> = {
  'names are data': String.raw`for n in '#x' ' y ' --delete '*' '[a]' 'e\*' '$(id)' '\#012' $'a\nb' $'\xff' ä; do
    mkdir -- "$n"; echo 1 >"$n/$n"; done`,
  'a change may keep size and date':
    'touch -r both /srv/date; echo c >both; touch -r /srv/date both',
  'the directory itself gets other rights': 'chmod 750 .',
  'a directory is renamed': 'mv old renamed; echo 10 >renamed/10',
  'a directory is replaced': 'mkdir /srv/next; echo n >/srv/next/n; mv ä /srv/last; mv /srv/next ä',
  'its files may keep size and date':
    'cp -a ä /srv/next; echo m >/srv/next/n; touch -r ä/n /srv/next/n; rm -r ä; mv /srv/next ä',
  'files and directories swap their kinds': 'rm -r both ä; mkdir both; echo 1 | tee both/x ä',
  'removals are copied': String.raw`rm -r -- '*' $'\xff' $'a\nb' renamed/1`,
};

for (const [title, lines] of Object.entries(CHANGES)) {
  here(title, async (t) => {
    files.type('a', lines);
    await files.untilEqual();
    t.deepEqual(files.takeAside('b'), []);
  });
}

here('owners go by name, and attributes stay', async (t) => {
  files.type(
    'a',
    'echo 1 >f; chown wiki f; setfacl -m u:wiki:r f; setfattr -n user.k -v v f; chmod 2750 f; ln f g',
  );
  await files.untilEqual();
  t.is(files.type('b', 'stat -c %u f'), '4002\n');
  // If the two names arrive apart, only the next comparison links them.
  await files.cluster.untilTrue('f has two names', () => files.type('b', 'stat -c %h f') === '2\n');
  t.regex(files.type('b', 'getfacl f; getfattr -d f'), /user:wiki:r--.*user.k="v"/s);
  files.type('a', `${account('late', 4003)}; chown late same`);
  await files.untilCheck('b', 'knows-owners', /no user late/);
  files.type('b', account('late', 4004));
  await files.untilEqual();
});

here('no link leads out of the directory', async (t) => {
  for (const host of ['a', 'b']) files.type(host, `mkdir /srv/secret; echo ${host} >/srv/secret/x`);
  files.type('a', 'echo 2 >both/x; rm -r both; ln -s /srv/secret both');
  await files.untilEqual();
  files.type('a', 'rm both; mkdir both; echo 3 >both/x');
  await files.untilEqual();
  t.is(files.type('b', 'cat /srv/secret/*'), 'b\n');
});

here('what somebody changes on the standby is set aside, and copied again', async (t) => {
  files.type('b', 'echo mine | tee stray same; rm renamed/2');
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), ['same:mine', 'stray:mine']);
});

here('locks and empty files on the standby raise no warning', async (t) => {
  files.type('b', 'touch .certbot.lock stamp; echo 4711 >worker.pid');
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), []);
  t.is(files.type('b', `cat ${files.stateOf('b')}/kept/*/"$D"/{stamp,worker.pid}`), '4711\n');
});

here('a sparse file stays sparse', async (t) => {
  files.type('a', 'echo start >sparse; truncate -s 50M sparse');
  await files.untilEqual();
  t.true(Number(files.type('b', 'stat -c %b sparse')) < 1_000);
  files.type('a', 'rm sparse');
});

here("changes arrive although the kernel's queue of events has overflowed", async (t) => {
  const [agent = Number.NaN] = files.processesOf('a', /koi-agent/);
  const events = '$(</proc/sys/fs/inotify/max_queued_events)';
  const flood = `exec 3>p 4>q; for ((n = 0; n < ${events}; n += 2)); do echo >&3; echo >&4; done`;
  files.type('a', `kill -STOP ${agent}; ${flood}; mkdir unseen; kill -CONT ${agent}`);
  await files.untilEqual();
  files.type('a', 'echo 1 >unseen/x');
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), []);
});

here('a work directory that another user has got is set aside', async (t) => {
  files.type('b', 'mkdir -p .koi-files/new; echo 1 >.koi-files/new/x; chown -R wiki .koi-files');
  files.type('a', 'echo 2 >unseen/x');
  await files.untilEqual();
  t.regex(files.takeAside('b').join(), /^\.koi-files\..*\/new\/x:1$/);
});

here('an excluded file outlasts the removal of its directory', async (t) => {
  files.type('b', 'echo own >unseen/cache');
  files.type('a', 'rm -r unseen');
  await files.cluster.untilTrue('b follows', () => files.type('b', 'ls unseen') === 'cache\n');
  t.is(files.type('b', 'cat unseen/cache; rm -r unseen'), 'own\n');
});

here('an excluded file is set aside if a link takes the place of its directory', async (t) => {
  files.type('a', 'mkdir d; echo 1 >d/x');
  await files.untilEqual();
  files.type('b', 'echo own >d/cache');
  files.type('a', 'mv d d2; ln -s d2 d');
  await files.untilEqual();
  await files.untilCheck('b', 'files-set-aside', /^1 file/);
  t.deepEqual(files.takeAside('b'), ['d/cache:own']);
});

here('the temporary files of dpkg and rpm stay on a standby', async (t) => {
  const rpm = `x.rpm;${Math.floor(Date.now() / 1_000).toString(16)}`;
  files.type('b', `echo 1 | tee x.dpkg-new x.dpkg-tmp '${rpm}' 'invoice;20240101'; rm same`);
  await files.untilCheck('b', 'files-set-aside', /^1 file/);
  t.is(files.type('b', 'cat x.dpkg-* x.rpm*; rm x.dpkg-* x.rpm*'), '1\n1\n1\n');
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), ['invoice;20240101:1']);
});

here('an old file that somebody moves into a standby is set aside', async (t) => {
  files.type('b', 'mv /srv/secret/x both/moved');
  await files.untilEqual();
  t.deepEqual(files.takeAside('b'), ['both/moved:b']);
});

here('the master answers only runners of its group, and only in its epoch', async (t) => {
  const { epoch } = await files.untilReady('a');
  const answerTo = (name: string, asked: bigint) => {
    const { certificate, key } = files.cluster.pki?.tlsOf(name) ?? {};
    const url = `https://${files.network.addressOf('a')}:42013/koi.files.v1.FilesService/ConfirmChanges`;
    const options = `--protocol grpc --insecure --cert ${certificate} --key ${key} --schema ${ROOT}`;
    return files.type(
      'c',
      `${ROOT}/node_modules/.bin/buf curl ${options} -d '{"epoch":${asked}}' ${url} 2>&1 || :`,
    );
  };
  t.is(answerTo('b', epoch), '{}\n');
  t.regex(answerTo('b', epoch + 1n), /a is not master in epoch/);
  t.regex(answerTo('c', epoch), /does not recognize this host as a runner/);
  t.regex(answerTo(TESTER, epoch), /needs the role runner/);
});

here(
  'each database, repository and maildir fails a check, unless its loss is accepted',
  async (t) => {
    files.type(
      'a',
      'echo picture >Thumbs.db; echo SQLite format 3 | tee app.db state; : >state-wal',
    );
    files.type(
      'a',
      'git init -q --bare bare; git init -q work; mkdir -p box/{,.Sent/}{cur,new,tmp}',
    );
    const view = await files.untilCheck('a', 'plain-files', /can corrupt ("[^"]+", ){5}because/);
    const { text = '' } =
      serviceOn('a', view)?.checks.find(({ name }) => name === 'plain-files') ?? {};
    const names = [...text.matchAll(/loads\/([^"]+)"/g)].map(([, name]) => name);
    t.deepEqual(names.sort(), ['app.db', 'bare', 'box', 'state', 'work/.git']);
    t.regex(view.blocked.join(), /can corrupt/);
    files.configure(`directory: ${DIRECTORY}\nmay-lose: [sqlite, git, maildir]`);
    await files.untilReady('a');
    files.type('a', 'rm -r app.db state state-wal bare work box');
  },
);

here("a further directory is adopted, unless it has a database's files", async (t) => {
  const { epoch } = await files.untilReady('a');
  files.type('a', 'mkdir /srv/more; echo 15 | tee /srv/more/{x,PG_VERSION}');
  files.configure(`directory: [${DIRECTORY}, /srv/more/]\nexclude: cache`);
  await files.untilCheck('a', 'can-copy', /would include a database/);
  files.type('a', 'rm /srv/more/PG_VERSION');
  await files.cluster.untilTrue(
    'b has it',
    () => files.type('b', 'ls -A /srv/more || :') === 'x\n',
  );
  t.is((await files.untilReady('a')).epoch, epoch);
});

here('files that were excluded until now are set aside, however old they are', async (t) => {
  files.configure(`directory: [${DIRECTORY}, /srv/more/]`);
  await files.untilCheck('b', 'files-set-aside', /^1 file/);
  t.deepEqual(files.takeAside('b'), ['cache/kept:b']);
});
