// Tests `restore-files` on real files. The master is a, and both hosts' state directories lie in one folder.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import * as v from 'valibot';
import { asideRisks, asideWarnings } from '../../../services/setup/src/hosts/files-services.ts';
import type { Request } from '../../../services/setup/src/hosts/host-request.ts';
import { REAL_CLOCK } from '../../../services/setup/src/hosts/setup-steps.ts';
import { restoreFilesOn } from '../../../services/setup/src/restoring/restore-files.ts';
import type { RestoreOptions } from '../../../services/setup/src/restoring/restore-plan.ts';
import { RestoreRequest } from '../../../services/setup/src/restoring/restore-request.ts';
import { takeStep } from '../../../services/setup/src/restoring/restore-step.ts';
import { basicsOn, memberFacts, printed } from './memory/executor-basics.ts';
import { quietSession } from './memory/interruptions.ts';

const test = skipIfMissing(
  anyTest,
  missingRoot(),
  missingProgram('setfacl', 'acl'),
  missingProgram('setfattr', 'attr'),
  missingProgram('git', 'git'),
);

/** In memory, so that the syncs do not wait for other tests' writes. */
const MEMORY = '/dev/shm';

const REPLACE = { replace: true, yes: true };

function clusterOf(master: string, result: CheckResult = CheckResult.PASSED) {
  const checks = [
    { name: 'has-all-files', result, text: 'it was emptied' },
    { name: 'files-set-aside', result: CheckResult.WARNING },
  ];
  const services = [{ name: 'files', state: ServiceState.PROMOTED, checks }];
  const runners = ['a', 'b'].map((name) => ({ name, state: RunnerState.STANDBY, services }));
  return create(ClusterSchema, { leader: 'a', master, runners });
}

class Site {
  cluster = clusterOf('a');
  afterStep: (step: string) => unknown = () => {};
  /** The output of the last command, even if that has failed. */
  lines: string[] = [];
  readonly folder: string;
  readonly #directory: string;

  constructor(t: ExecutionContext, script: string, place = MEMORY) {
    this.folder = mkdtempSync(`${place}/koi-state-`);
    this.#directory = mkdtempSync(`${MEMORY}/koi ü\\n*-`);
    for (const one of [this.folder, this.#directory])
      t.teardown(() => rmSync(one, { recursive: true }));
    this.sh(`mkdir -p "$B"; ${script}`);
  }

  /** $D is the master's directory, and $B has what b has set aside. `put FILE TEXT TIME` writes a file. */
  sh(script: string): string {
    const env = {
      ...process.env,
      D: this.#directory,
      B: `${this.folder}/b/aside/T1-last${this.#directory}`,
    };
    const put = 'put() { mkdir -p "$(dirname "$1")"; echo "$2" >"$1"; touch -d "@$3" "$1"; }';
    return execFileSync('bash', ['--norc', '-ec', `${put}\n${script}`], { env, cwd: this.folder })
      .toString()
      .trim()
      .replaceAll('\n', ' ');
  }

  async #answer({ host, command, body }: Request) {
    const written = { agent: 'files', directory: `${this.#directory}/` };
    if (command[0] === 'add-service-step')
      return printed({ agents: [], services: [{ name: 'files', group: '', text: '', written }] });
    return printed(await this.step(host.name, body));
  }

  async step(host: string, body: unknown) {
    const request = { ...v.parse(RestoreRequest, body), state: `${this.folder}/${host}` };
    const reads = ['receive', 'drop', 'preview'].includes(request.step);
    await using pipe = await open(`${this.folder}/pipe`, reads ? 'r' : 'w');
    const answer = takeStep(request, pipe.fd, pipe.fd);
    this.afterStep(request.step);
    return answer;
  }

  /** `answer` plays a person at a terminal, who has seen this output. */
  async restore(
    options: Partial<RestoreOptions> = {},
    answer?: (shown: string) => string,
  ): Promise<string> {
    const lines: string[] = [];
    this.lines = lines;
    const quiet = quietSession(lines);
    const ask = answer && (async () => answer(lines.join('\n')));
    await restoreFilesOn({
      ...basicsOn(REAL_CLOCK),
      facts: async ({ name }) => memberFacts(name, ['a', 'b'], '{}'),
      cluster: async () => this.cluster,
      order: async () => printed(),
      request: (request) => this.#answer(request),
      pipe: (from, to) => this.#answer(from).then(() => this.#answer(to)),
    })({ ...quiet, terminal: { ...quiet.terminal, ask } }, [], { via: 'a', ...options });
    return lines.join('\n');
  }
}

const VERSIONS = `put "$B/1" added 5; put "$B/2" newer 5; put "$D/2" older 4; put "$B/3" stale 5; put "$D/3" live 6
  put "$B/4" same 5; put "$D/4" same 6; put "$B/5" tie 5; put "$D/5" own 5`;

const KEPT_ENTRY = /^\d{4}-\d\d-\d\dT\d{6}\.\d{3}Z$/;

function assertReplaced(t: ExecutionContext, site: Site): void {
  t.is(site.sh('cd "$D"; ls -A; cat *'), '1 2 3 4 5 added newer stale same tie');
  t.is(site.sh('cat a/kept/*"$D"/*; ls -A b/aside'), 'older live own');
  t.regex(site.sh('ls a/kept'), KEPT_ENTRY);
}

test('R5: by default, missing files are added, and those that differ stay aside', async (t) => {
  const site = new Site(t, `${VERSIONS}; mkdir -p "$B"/box/{new,cur} "$B/old/empty" "$D/old"`);
  const before = site.sh('find b "$D" -ls');
  t.regex(await site.restore({ dryRun: true }), /aside: 5 files\n.*# copies 5 files/s);
  t.is(site.sh('find b "$D" -ls'), before);
  t.regex(
    await site.restore(),
    /added: 1 file\n.*different version: 3 files\n.*stay in `aside`.*files --replace`.*files --dismiss`/s,
  );
  t.is(
    site.sh('cd "$D"; ls -A; cat ?; echo */*'),
    '1 2 3 4 5 box old added older live same own box/cur box/new old/empty',
  );
  t.is(site.sh('ls "$B"; find . -name kept'), '2 3 5');
});

test('--dry-run shows which files the master lacks or has in another version', async (t) => {
  const site = new Site(
    t,
    `${VERSIONS}; put "$B/new/"$'\\xff' 1 5; ln -s 1 "$B/link"; ln -s 2 "$D/link"
    put out/x 1 5; put "$B/sub/x" 1 5; ln -s "$PWD/out" "$D/sub"`,
  );
  const before = site.sh('find b "$D" -ls');
  const said = await site.restore({ dryRun: true });
  t.regex(said, /missing on the master: 3 files\n.*\/1"\n.*\/new\/.*\n.*\/sub\/x"\n/);
  t.regex(said, /different on the master: 4 files\n.*\/2"\n.*\/3"\n.*\/5"\n.*\/link"\n/);
  t.regex(said, /already on the master: 1 file\n.*\/4"\n/);
  t.is(site.sh('find b "$D" -ls'), before);
});

test('what is not from a failed master is only added with --all', async (t) => {
  const site = new Site(
    t,
    'put "$B/last" 1 5; put "b/aside/T2$D/joined" 2 5; put "b/aside/T2$D/settings" package 9; put "$D/settings" live 1',
  );
  t.regex(
    await site.restore(REPLACE),
    /cannot tell that they are the last.*2 files.*files --all`/s,
  );
  t.is(site.sh('ls "$D" b/aside/ | grep -v :'), 'last settings  T2');
  t.regex(await site.restore({ all: true }), /files --all --replace`/);
  t.is(site.sh('cat "$D"/*; grep -rh . b'), '2 1 live package');
});

test('R5: --replace asks, ignores dates, and keeps the live versions, also on another disk', async (t) => {
  const site = new Site(t, VERSIONS, tmpdir());
  const before = site.sh('find b "$D" -type f -ls; ls -A "$D"');
  await t.throwsAsync(site.restore({ replace: true }), { message: /--replace needs --yes/ });
  await t.throwsAsync(
    site.restore({ replace: true }, () => 'no'),
    { message: /not confirmed/ },
  );
  t.is(site.sh('find b "$D" -type f -ls; ls -A "$D"'), before);
  const said = await site.restore({ replace: true }, (shown) => {
    t.regex(
      shown,
      /\/3": the live version \(5 \w+, modified 1970-01-01 00:00:06 UTC\).*\(6 \w+, .*:05 UTC\)/,
    );
    return 'replace';
  });
  t.regex(said, /replaced: 3 files\n.*\/a\/kept\/.* within a week/s);
  assertReplaced(t, site);
  t.regex(await site.restore(), /b has set aside no files/);
});

test('R5: --replace only replaces the versions that it has shown', async (t) => {
  const site = new Site(t, `${VERSIONS}; put "b/aside/T0-last$D/5" earlier 9`);
  await site.restore({ replace: true }, (shown) => {
    t.notRegex(shown, /from T0-last/);
    site.sh('for name in 1 2 4; do echo written >"$D/$name"; done');
    return 'replace';
  });
  t.is(site.sh('cat "$D"/*'), 'written written stale written tie');
  t.is(site.sh('grep -rh . b | sort'), 'added earlier newer same');
});

for (const last of ['receive', 'compare', 'merge', 'receipt', 'drop'])
  test(`restore-files continues after the step ${last}`, async (t) => {
    const site = new Site(t, VERSIONS);
    let isInterrupted = false;
    site.afterStep = (step) => {
      isInterrupted ||= step === last;
      if (isInterrupted) throw new Error('interrupted');
    };
    await t.throwsAsync(site.restore(REPLACE), { message: 'interrupted' });
    site.afterStep = () => {};
    await site.restore(REPLACE);
    assertReplaced(t, site);
  });

test('a receipt that is cut off removes no file whose name it has only begun', async (t) => {
  const site = new Site(t, 'put "$B/ab" new 5; put "$B/a" aside 5; put "$D/a" live 5');
  site.afterStep = (step) =>
    step === 'receipt' && site.sh(`truncate -s $(($(head -zn1 pipe | wc -c) - 2)) pipe`);
  await site.restore();
  t.is(site.sh('ls "$B"'), 'a ab');
});

const SQLITE = String.raw`db() { printf 'SQLite format 3\0%s' "$2" >"$1"; }`;

test('no part of a live SQLite database is added or replaced, but a missing one is added whole', async (t) => {
  const site = new Site(
    t,
    `${SQLITE}; db "$D/one" live; db "$B/one" aside; db "$D/two" same; db "$B/two" same; put "$B/two-wal" log 5
    db "$D/three" live; put "$B/three-journal" log 5; db "$B/four" aside; put "$D/four-wal" live 5
    put "$B/orphan-wal" log 5; db "$D/five" live; : >"$B/five"
    db "$B/whole" aside; put "$B/whole-wal" log 5; put "$B/travel-journal" text 5`,
  );
  t.regex(await site.restore(REPLACE), /SQLite database: 7 files.*with sqlite3/s);
  t.is(site.sh('ls "$D"'), 'five four-wal one three travel-journal two whole whole-wal');
  t.is(
    site.sh('ls "$B"; grep -c live "$D/one"'),
    'five four one orphan-wal three-journal two two-wal 1',
  );
});

test('no part of a live Git repository is added or replaced, but a missing one is added whole', async (t) => {
  const site = new Site(
    t,
    `for one in "$D/bare" "$B/whole"; do git init -q --bare "$one"; done; git init -q "$D/tree"
    put "$B/bare/refs/heads/main.lock" 1 5; put "$B/bare/HEAD" 2 5; put "$B/tree/.git/index.lock" 3 5
    put "$B/tree/upload" 4 5; git init -q --bare "$D/same"; cp -a "$D/same" "$B"
    put "$D/half.git/HEAD" live 5; put "$B/half.git/HEAD" aside 5`,
  );
  const before = site.sh('find "$D/bare" "$D/tree/.git" -ls');
  t.regex(await site.restore(REPLACE), /Git repository: 4 files.*push them again/s);
  t.is(site.sh('find "$D/bare" "$D/tree/.git" -ls'), before);
  t.is(
    site.sh('git -C "$D/whole" rev-parse --is-bare-repository; cat "$D/tree/upload"; ls "$B"'),
    'true 4 bare half.git tree',
  );
});

test('a file in the working tree of a live Git repository is never replaced', async (t) => {
  const site = new Site(
    t,
    `git init -q "$D/tree"; put "$D/linked/.git" 'gitdir: ../tree/.git' 5
    for name in tree/src/page linked/page outside; do put "$D/$name" live 5; put "$B/$name" aside 5; done`,
  );
  t.regex(await site.restore(REPLACE), /replaced: 1 file.*Git repository: 2 files.*working tree/s);
  t.is(site.sh('cd "$D"; cat tree/src/page linked/page outside'), 'live live aside');
});

test('a live mailbox gets the mails that it lacks, but no index and no second copy of a mail', async (t) => {
  const site = new Site(
    t,
    `mkdir -p "$D"/box/{new,cur,tmp}; put "$D/box/cur/read:2,S" read 5; put "$D/box/dovecot-uidlist" live 1
    put "$D/cyrus/cyrus.index" live 1; put "$D/cyrus/7." live 1; cd "$B"
    put box/new/read read 5; put box/new/lost lost 5; put whole/dovecot.index aside 5
    for name in box/{dovecot-uidlist,dovecot.index.log,courierimapuiddb} cyrus/{cyrus.index,7.,8.}; do
      put $name aside 5
    done`,
  );
  t.regex(await site.restore(REPLACE), /damage a mailbox: 6 files.*doveadm import/s);
  t.is(
    site.sh('cd "$D"; grep -r . * | sort'),
    'box/cur/read:2,S:read box/dovecot-uidlist:live box/new/lost:lost ' +
      'cyrus/7.:live cyrus/cyrus.index:live whole/dovecot.index:aside',
  );
  t.is(site.sh('find "$B" -name new'), '');
});

test('--dismiss asks, and moves only what it has shown to where it expires', async (t) => {
  const site = new Site(t, 'put "$B/f" last 5; put b/aside/T0/gone/g stray 5');
  await t.throwsAsync(site.restore({ dismiss: true }), { message: /--dismiss needs --yes/ });
  await site.restore({ dismiss: true, dryRun: true });
  const said = await site.restore({ dismiss: true }, (shown) => {
    t.regex(shown, /T1-last.*\/f".*gone\/g"/s);
    site.sh('put "b/aside/T2$D/late" late 5');
    return 'dismiss';
  });
  t.regex(said, /within a week/);
  t.is(site.sh('ls -A "$D"; ls b/aside; cat b/kept/*/gone/g b/kept/*"$D/f"'), 'T2 stray last');
  for (const name of site.sh('ls b/kept').split(' ')) t.regex(name, KEPT_ENTRY);
});

test('--from restores from each place that this release or an earlier one keeps', async (t) => {
  const [time, id] = ['2027-01-04T190254.123Z', '2027-01-04-from-a-0a1b2c3d'];
  const shelves = [
    'kept',
    'superseded',
    `kept/${id}/replaced`,
    `kept/${id}/not-restored`,
    'kept/other-directories-Ab12Cd',
  ];
  const site = new Site(
    t,
    shelves.map((shelf, at) => `put "b/${shelf}/${time}$D/${at}" ${at} 5`).join('\n'),
  );
  const places = (await site.restore({ dryRun: true })).match(/\S+(?=: 1 file$)/gm) ?? [];
  t.is(places.length, shelves.length);
  await site.restore({ all: true });
  for (const [at, directory] of places.entries()) {
    t.is(site.sh('ls "$D" | wc -l'), `${at}`);
    await site.restore({ from: { host: 'b', directory } });
  }
  t.is(site.sh('cat "$D"/*; rm "$D"/*; grep -rh . b | sort'), '0 1 2 3 4 0 1 2 3 4');
  await site.restore({ from: { host: 'b', directory: `${site.folder}/b/kept/` } });
  t.is(site.sh('cat "$D"/*'), '0 2 3 4');
  for (const from of [
    { host: 'b', directory: site.sh('echo "$D"') },
    { host: 'x', directory: site.folder },
  ])
    await t.throwsAsync(site.restore({ from }), { message: /has no files of files in/ });
});

test('the files that 0.2.0 has kept in the work directory reach the shelf', async (t) => {
  const site = new Site(
    t,
    'mkdir -m 700 "$D/.koi-files"; put "$D/.koi-files/kept.2027-01-04-from-b-00/replaced/T/f" old 5',
  );
  await site.restore();
  t.is(site.sh('ls a/kept'), '2027-01-04-from-b-00');
});

test('a sparse file stays sparse, also the version that is kept on another disk', async (t) => {
  const site = new Site(t, 'truncate -s 64M "$B/f"; truncate -s 65M "$D/f"', tmpdir());
  await site.restore(REPLACE);
  t.is(site.sh('find "$D" a/kept -type f -printf "%s %b\\n"'), `${2 ** 26} 0 ${65 * 2 ** 20} 0`);
});

test('R5: nothing is removed after a cut archive, or without the same complete master', async (t) => {
  const site = new Site(t, VERSIONS);
  site.afterStep = (step) => step === 'pack' && truncateSync(`${site.folder}/pipe`, 7 * 512);
  await t.throwsAsync(site.restore(), { message: /the files that arrived/ });
  site.afterStep = (step) => {
    if (step === 'merge') site.cluster = clusterOf('b');
  };
  await t.throwsAsync(site.restore(), { message: 'a is no longer master' });
  site.cluster = clusterOf('');
  await t.throwsAsync(site.restore(), { message: /not promoted/ });
  site.cluster = clusterOf('a', CheckResult.FAILED);
  await t.throwsAsync(site.restore(), { message: /it was emptied/ });
  t.is(site.sh('ls "$B"'), '1 2 3 4 5');
});

test('a failed command says so if it could not remove its copies on the master', async (t) => {
  const site = new Site(t, 'put "$B/1" added 5');
  const steps: string[] = [];
  site.afterStep = (step) => {
    steps.push(step);
    if (steps.includes('receive')) throw new Error(`no answer to ${step}`);
  };
  await t.throwsAsync(site.restore(), { message: /no answer to receive/ });
  t.regex(
    site.lines.join('\n'),
    /copies may remain on a until you run .* again: no answer to tidy/,
  );
});

test('R7: links are not followed, and no file replaces one of another kind', async (t) => {
  const site = new Site(
    t,
    `put out/x outside 1; ln -s "$PWD/out" "$D/sub"; ln -s "$PWD/out/x" "$D/x"; mkdir "$D/dir"
    put "$B/sub/x" 1 4000000000; put "$B/x" 2 4000000000; put "$B/dir" 3 4000000000; ln -s "$PWD/out" "$D/.koi-files"`,
  );
  await t.throwsAsync(site.restore(), { message: /must be a directory that is owned by root/ });
  site.sh('rm "$D/.koi-files"');
  await site.restore(REPLACE);
  t.is(site.sh('grep -r . out "$D"; grep -rh . b/aside | sort'), 'out/x:outside 1 2 3');
});

test('R8: files keep their attributes and odd names, and so do existing directories', async (t) => {
  const site = new Site(
    t,
    `mkdir -m 751 "$D/old"; setfacl -dm u:daemon:rwx "$D"; cd "$B"; put old/f text 5.123456789
    for name in $'a\\nb' $'\\xff\\e' ü '-r *' 'x\\ty'; do put "./old/$name" odd 5; put "./new/$name/$name" odd 5; done
    ln old/f old/hard; ln -s /nowhere old/link; chown -hR nobody .; chmod 2750 new
    setfacl -m u:bin:r old/f; setfacl -dm g:bin:r new; setfattr -n trusted.tag -v 1 old/f`,
  );
  const describe = (top: string) =>
    site.sh(
      `cd "${top}"; { find new old/* -printf '%p %M %u %n %T@ %l\\n'; getfattr -hRd -m - new old/*; } | cat -v | sort`,
    );
  const before = describe('$B');
  t.false((await site.restore()).includes('\x1b'));
  t.is(describe('$D'), before);
  t.is(site.sh('stat -c "%a %U" "$D" "$D/old"'), '700 root 751 root');
});

test('R8: an ACL with a user that the master lacks is refused', async (t) => {
  const site = new Site(t, 'put "$B/f" text 5; setfacl -m u:daemon:rw "$B/f"');
  site.afterStep = (step) => step === 'pack' && site.sh('sed -i s/:daemon:/:nosuch:/ pipe');
  await t.throwsAsync(site.restore(), { message: /acl_from_text/ });
  t.is(site.sh('ls "$D"; cat "$B/f"'), 'text');
});

test("the master's own files come too, the latest version wins, and other files stay", async (t) => {
  const site = new Site(
    t,
    'put "$B/f" b 5; put "a/aside/T0-last$D/f" a 6; put "a/aside/T0-last$D/g" own 6; put b/aside/T0/gone/g stray 5',
  );
  site.afterStep = (step) => step === 'merge' && site.sh('put "b/aside/T2-last$D/late" late 5');
  t.regex(await site.restore(), /their directory is no longer part of the service/);
  t.is(site.sh('cat "$D"/*; grep -rh . a b | sort'), 'b own a late stray');
});

test('remove-host has a warning for files that are set aside on its host', (t) => {
  t.regex(asideWarnings(clusterOf('a'), 'b').join(), /set aside on b/);
  t.deepEqual(asideWarnings(clusterOf('a'), 'c'), []);
  t.regex(asideRisks(clusterOf('a'), 'files').join(), /files on b .*restore-files/);
  t.deepEqual(asideRisks(clusterOf('a'), 'other'), []);
});
