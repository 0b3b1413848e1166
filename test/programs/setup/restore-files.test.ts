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
import { RestoreRequest } from '../../../services/setup/src/restoring/restore-request.ts';
import { takeStep } from '../../../services/setup/src/restoring/restore-step.ts';
import { basicsOn, memberFacts, printed } from './memory/executor-basics.ts';
import { quietSession } from './memory/interruptions.ts';

const test = skipIfMissing(
  anyTest,
  missingRoot(),
  missingProgram('setfacl', 'acl'),
  missingProgram('setfattr', 'attr'),
);

/** In memory, so that the syncs do not wait for other tests' writes. */
const MEMORY = '/dev/shm';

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
      B: `${this.folder}/b/aside/T1${this.#directory}`,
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
    const request = { ...v.parse(RestoreRequest, body), state: `${this.folder}/${host.name}` };
    await using pipe = await open(`${this.folder}/pipe`, request.step === 'receive' ? 'r' : 'w');
    const answer = takeStep(request, pipe.fd, pipe.fd);
    this.afterStep(request.step);
    return printed(answer);
  }

  async restore(dryRun = false): Promise<string> {
    const lines: string[] = [];
    await restoreFilesOn({
      ...basicsOn(REAL_CLOCK),
      facts: async ({ name }) => memberFacts(name, ['a', 'b'], '{}'),
      cluster: async () => this.cluster,
      order: async () => printed(),
      request: (request) => this.#answer(request),
      pipe: (from, to) => this.#answer(from).then(() => this.#answer(to)),
    })(quietSession(lines), [], { via: 'a', dryRun });
    return lines.join('\n');
  }
}

const VERSIONS = `put "$B/1" added 5; put "$B/2" newer 5; put "$D/2" older 4; put "$B/3" stale 5; put "$D/3" live 6
  put "$B/4" same 5; put "$D/4" same 6; put "$B/5" tie 5; put "$D/5" own 5`;

function assertRestored(t: ExecutionContext, site: Site): void {
  t.is(site.sh('cd "$D"; ls -A; cat *'), '1 2 3 4 5 added newer live same own');
  t.is(site.sh('grep -rh . a/kept | sort -u; ls -A b/aside'), 'older stale tie');
}

test('R5: the newest version is served, and all others are kept, also on another disk', async (t) => {
  const site = new Site(t, VERSIONS, tmpdir());
  const before = site.sh('find b "$D" -ls');
  t.regex(await site.restore(true), /aside: 5 files\n.*# copies 5 files/s);
  t.is(site.sh('find b "$D" -ls'), before);
  const said = await site.restore();
  t.regex(
    said,
    /added: 1 file\n.*older version: 1 file\n.*kind: 2 files\n.*kept in \S+\/a\/kept\//s,
  );
  assertRestored(t, site);
  t.regex(await site.restore(), /b has set no files/);
});

for (const last of ['receive', 'place', 'discard'])
  test(`restore-files continues after the step ${last}`, async (t) => {
    const site = new Site(t, VERSIONS);
    site.afterStep = (step) => {
      if (step === last) throw new Error('interrupted');
    };
    await t.throwsAsync(site.restore(), { message: 'interrupted' });
    site.afterStep = () => {};
    await site.restore();
    assertRestored(t, site);
  });

test('R5: nothing is removed after a cut archive, or without the same complete master', async (t) => {
  const site = new Site(t, VERSIONS);
  site.afterStep = (step) => step === 'pack' && truncateSync(`${site.folder}/pipe`, 7 * 512);
  await t.throwsAsync(site.restore(), { message: /other files have arrived/ });
  site.afterStep = (step) => {
    if (step === 'place') site.cluster = clusterOf('b');
  };
  await t.throwsAsync(site.restore(), { message: 'a is no longer master' });
  site.cluster = clusterOf('');
  await t.throwsAsync(site.restore(), { message: /not promoted/ });
  site.cluster = clusterOf('a', CheckResult.FAILED);
  await t.throwsAsync(site.restore(), { message: /it was emptied/ });
  t.is(site.sh('ls "$B"'), '1 2 3 4 5');
});

test('R7: links are not followed, and no file replaces one of another kind', async (t) => {
  const site = new Site(
    t,
    `put out/x outside 1; ln -s "$PWD/out" "$D/sub"; ln -s "$PWD/out/x" "$D/x"; mkdir "$D/dir"
    put "$B/sub/x" 1 4000000000; put "$B/x" 2 4000000000; put "$B/dir" 3 4000000000; ln -s "$PWD/out" "$D/.koi-files"`,
  );
  await t.throwsAsync(site.restore(), { message: /must be a directory of root/ });
  site.sh('rm "$D/.koi-files"');
  await site.restore();
  t.is(site.sh('grep -r . out "$D"; grep -rh . a/kept | sort'), 'out/x:outside 1 2 3');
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

test("the master's own files come too, those of former directories are kept, and later ones wait", async (t) => {
  const site = new Site(
    t,
    'put "$B/f" b 5; put "a/aside/T0$D/f" a 6; put b/aside/T0/gone/g stray 5',
  );
  site.afterStep = (step) =>
    step === 'place' && site.sh('[ ! -e a/kept ] || put "b/aside/T2$D/late" late 5');
  t.regex(await site.restore(), /no longer has are kept in/);
  t.is(site.sh('grep -rh . "$D" a/kept b/kept b/aside; ls a/aside'), 'a b stray late');
});

test('remove-host has a warning for files that are set aside on its host', (t) => {
  t.regex(asideWarnings(clusterOf('a'), 'b').join(), /set aside on b/);
  t.deepEqual(asideWarnings(clusterOf('a'), 'c'), []);
  t.regex(asideRisks(clusterOf('a'), 'files').join(), /files on b .*restore-files/);
  t.deepEqual(asideRisks(clusterOf('a'), 'other'), []);
});
