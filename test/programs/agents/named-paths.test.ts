// Tests that root follows no link that another user can make: in scripts, in koi's programs, and in root's steps.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import test, { type ExecutionContext } from 'ava';
import { ROOT, TrialService } from './trial-service.ts';

const asRoot = skipIfMissing(test, missingRoot());

/** `home` belongs to the user daemon, who may read neither of the files `key`. */
const LAYOUT = `
  umask 022 && mkdir -m 700 private && mkdir -p home/keys && mkdir -m 775 team && mkdir -m 1777 sticky
  echo secret >private/key && echo own >home/keys/key && chmod 600 home/keys/key && chown daemon home
  for place in . home team sticky; do ln -s "$PWD/private" $place/link; done
  ln -s link/key chain && ln -s home/link onward && ln -s loop loop && ln -s ../private/key home/last
  ln -s ../private sticky/theirs && chown -h daemon sticky/theirs && mkfifo home/pipe`;

function folderFor(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-paths-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  execFileSync('sh', ['-c', LAYOUT], { cwd: folder });
  return folder;
}

/** Runs a line with the functions of the agent mariadb, for the user daemon. */
function inScript(line: string, words: readonly string[], settings = {}) {
  const files = ['command/basics', 'resident/root-steps', 'mysql-family/root-steps'];
  const script = `owner=daemon; ${files.map((file) => `. "$KOI_AGENT/../${file}"; `).join('')}${line}`;
  const env = { PATH: process.env['PATH'], KOI_AGENT: join(ROOT, 'agents/mariadb'), ...settings };
  const options = { env, encoding: 'utf8', timeout: 60_000 } as const;
  return spawnSync('bash', ['-c', script, 'script', ...words], options);
}

function readByProgram(path: string): string {
  try {
    using place = new GuardedPath(path);
    return place.read().bytes.toString();
  } catch {
    return '';
  }
}

asRoot("scripts and programs follow root's links, and no others", (t) => {
  const folder = folderFor(t);
  for (const [text, paths] of Object.entries({
    'secret\n': ['private/key', 'link/key', 'chain', 'sticky/link/key', 'link/../private/./key'],
    'own\n': ['home/keys/key'],
    '': ['home/link/key', 'home/last', 'team/link/key', 'sticky/theirs/key', 'onward/key'],
  })) {
    for (const path of text === '' ? [...paths, 'loop', 'home/pipe'] : paths) {
      const file = `${folder}/${path}`;
      t.is(inScript('print_named_file "$1"', [file]).stdout, text, `script: ${path}`);
      t.is(readByProgram(file), text, `program: ${path}`);
    }
  }
});

asRoot('a link that comes and goes is not followed either', async (t) => {
  const folder = folderFor(t);
  const swap = `for (const end = Date.now() + 60_000; Date.now() < end; )
    for (const [from, to] of [['keys', 'away'], ['link', 'keys'], ['keys', 'link'], ['away', 'keys']])
      fs.renameSync(from, to)`;
  const user = spawn(process.execPath, ['-e', `console.log(); ${swap}`], { cwd: `${folder}/home` });
  await once(user.stdout, 'data');
  const file = `${folder}/home/keys/key`;
  const { stdout } = inScript('for _ in {1..300}; do print_named_file "$1"; done', [file]);
  const read = Array.from({ length: 5_000 }, () => readByProgram(file)).join('');
  user.kill();
  await once(user, 'exit');
  t.notRegex(stdout + read, /secret/);
  t.regex(read, /own/);
});

asRoot('root makes a data directory only where its own files say so', (t) => {
  const folder = folderFor(t);
  const makes = (data: string, programs: string, configuration: string) => {
    const printer = `printf '#!/bin/sh\\necho --datadir=%s\\n' "$1" | install /dev/stdin "$2/my_print_defaults"`;
    const settings = {
      KOI_SET_CONFIGURATION: join(folder, configuration),
      KOI_SET_PROGRAMS: join(folder, programs),
    };
    const words = [join(folder, data), join(folder, programs)];
    return inScript(`${printer} && make_data_directory "$1"`, words, settings).status === 0;
  };
  t.false(makes('data', 'home', 'private/key'), 'the user can replace the program');
  t.false(makes('data', 'private', 'home/keys/key'), 'the user can replace the configuration');
  t.false(existsSync(join(folder, 'data')));
  t.false(makes('private', 'private', 'private/key'), 'it has files of root');
  t.true(makes('data', 'private', 'private/key'));
  t.is(statSync(join(folder, 'data')).uid, 1);
});

asRoot("root gives a directory away through its own link, but not through the user's", (t) => {
  const cwd = folderFor(t);
  const layout = `mkdir disk other && ln -s disk direct
    ln -s ../other home/data && ln -s home/data indirect`;
  execFileSync('sh', ['-ec', layout], { cwd });
  const make = (data: string) =>
    inScript('may_hold_data() { :; }; make_data_directory "$1"', [join(cwd, data)]).status;
  t.deepEqual([make('direct'), statSync(join(cwd, 'disk')).uid], [0, 1]);
  t.deepEqual([make('indirect'), statSync(join(cwd, 'other')).uid], [1, 0]);
});

asRoot("a file that root replaces gets no rights from the target of a user's link", (t) => {
  const cwd = folderFor(t);
  execFileSync('sh', ['-c', 'chmod 666 private/key && ln -s home/last rules'], { cwd });
  t.is(inScript('cd "$1" && replace_here rules text', [cwd]).status, 0);
  t.is(statSync(join(cwd, 'rules')).mode & 0o777, 0o640);
});

asRoot("MariaDB's and MySQL's data may be where any usual spelling of datadir leads", (t) => {
  const folder = folderFor(t);
  // As the real ones, MariaDB's knows the groups of its server, and MySQL's tells its version.
  const printer = `#!/bin/sh
    case "$*" in
      --version) echo 'my_print_defaults  Ver 8.4.3 for Linux' ;;
      *--mysqld* | *mysqld-8.4*) echo "$OPTION" ;;
    esac`;
  writeFileSync(join(folder, 'my_print_defaults'), printer, { mode: 0o755 });
  for (const [option, data, isAllowed] of [
    ['--datadir=@/data//', 'data', true],
    ['--loose-datadir=@/data', 'data', true],
    ['--DataDir=@/data', 'data', true],
    ['--loose_datadir=@/data/', 'data', true],
    ['--datadir=@/link/data', 'private/data', true],
    ['--datadir=@/link', 'link', true],
    ['--datadir=@/home/link/data', 'private/data', false],
    ['--datadir=@/data', 'data/below', false],
    ['--tmpdir=@/data', 'data', false],
  ] as const) {
    for (const database of ['mariadb', 'mysql']) {
      const settings = { database, KOI_SET_PROGRAMS: folder, OPTION: option.replace('@', folder) };
      const { status } = inScript('may_hold_data "$1"', [join(folder, data)], settings);
      t.is(status === 0, isAllowed, `${database}: ${option} for ${data}`);
    }
  }
});

asRoot("PostgreSQL's data may be where its unit says, with or without a last slash", (t) => {
  const unit = 'systemctl() { echo "A=b PGDATA=/one/ PGDATA=/two"; }';
  const line = `${unit}; KOI_AGENT+=/../postgresql; . "$KOI_AGENT/root-step" none; may_hold_data "$1"`;
  const allowed = ['/one', '/two', '/three'].filter((data) => inScript(line, [data]).status === 0);
  t.deepEqual(allowed, ['/one', '/two']);
});

asRoot("an agent does not get root's file as its password, and says why", (t) => {
  const file = join(folderFor(t), 'home/last');
  const service = new TrialService({ agent: 'mariadb', settings: { 'password-file': file } });
  t.teardown(() => service.remove());
  const { code, said } = service.run('start');
  t.is(code, 1);
  t.regex(said, /last contains a symbolic link that a user other than root .*, and mysql/);
});
