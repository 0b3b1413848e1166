// The hidden command that compares and copies an application's files, on real files. Both hosts use the same path, so
// their trees take turns in it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { decodeManifest, digestOfManifest } from '@koi/lib/installation/manifest';
import test, { type ExecutionContext } from 'ava';
import { planCopy } from '../../../../services/setup/src/hosts/application-files.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';
import { HostDirectory } from '../host-directory.ts';

const asRoot = skipIfMissing(test, missingRoot());

const LISTING = String.raw`find . -mindepth 1 -printf '%p %y %m %u %l\n' -type f -exec cat {} \; | sort`;

type Name = 'a' | 'b';

class Pair {
  readonly #host: HostDirectory;
  readonly #top: string;
  readonly #paths: readonly string[];

  /** `a` and `b`: shell lines that make each host's files. `paths`: those that the service names. */
  constructor(t: ExecutionContext, a: string, b: string, paths = ['app'], differs = '') {
    this.#host = new HostDirectory(t);
    this.#top = join(this.#host.folder, 'live');
    this.#paths = paths.map((path) => join(this.#top, path));
    const runner = `runner: { stateDirectory: state, differs: [${differs && join(this.#top, differs)}] }`;
    this.#host.write('.', {
      'koi.yaml': `cluster: shop\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n${runner}`,
    });
    for (const name of ['a', 'b']) mkdirSync(join(this.#host.folder, name));
    this.type('a', a);
    this.type('b', b);
  }

  type(name: Name, lines: string): string {
    return this.#on(name, () =>
      execFileSync('bash', ['-ec', lines], { cwd: this.#top, encoding: 'utf8' }),
    );
  }

  /** The contents of the files that b has saved. */
  get saved(): readonly string[] {
    return Object.values(this.#host.read('state/former')).sort();
  }

  compare() {
    const scope = { packages: [], paths: this.#paths, skipped: [] };
    const survey = (name: Name) =>
      Buffer.from(
        JSON.parse(this.#step(name, { kind: 'survey', service: 'web', scope }).out),
        'base64',
      );
    const [own, master] = [survey('b'), survey('a')];
    const manifests = {
      own: decodeManifest(own),
      master: decodeManifest(master),
      expected: digestOfManifest(own),
    };
    const { order, changes, obstacles } = planCopy(
      { service: 'web', scope, master: overSsh('a', 'a', 'root') },
      manifests,
    );
    return {
      order,
      obstacles,
      changes: changes.map((line) => line.replaceAll(`${this.#top}/`, '')),
    };
  }

  /** Returns the errors of both hosts. `carry` may spoil the parcel on its way. */
  copy({ order } = this.compare(), carry = (parcel: Buffer) => parcel): string {
    const { bytes, err } = this.#step('a', { kind: 'pack' }, JSON.stringify(order));
    return err + this.#step('b', { kind: 'take' }, carry(bytes)).err;
  }

  #step(name: Name, request: object, input?: string | Uint8Array) {
    return this.#on(name, () =>
      this.#host.setup(['installation-step', JSON.stringify(request)], input),
    );
  }

  #on<Result>(name: Name, work: () => Result): Result {
    const own = join(this.#host.folder, name);
    renameSync(own, this.#top);
    try {
      return work();
    } finally {
      renameSync(this.#top, own);
    }
  }
}

asRoot("K6: b gets a's files with their owners, and saves its own", (t) => {
  const pair = new Pair(
    t,
    `mkdir -p app/new/deep app/was-link app/empty; cd app; echo new >new/deep/é; echo a >changed; echo a >was-directory
    ln -s changed link; echo same >secret; chown nobody secret; chmod 640 secret; echo inner >was-link/passwd
    head -c 300000 /dev/zero | tr '\\0' x >large; : >nothing`,
    `mkdir -p app/was-directory app/old; cd app; echo b >changed; echo gone >old/file; echo child >was-directory/child
    ln -s other link; echo same >secret; mkdir ../outside; echo outside >../outside/passwd; ln -s ../outside was-link`,
  );
  const { changes } = pair.compare();
  for (const line of [
    '+ app/new/deep/é',
    '~ app/changed',
    '~ app/secret (only its owner or mode)',
    '- app/old/file',
  ])
    t.true(changes.includes(line), line);
  t.is(pair.copy(), '');
  t.is(pair.type('b', `cd app; ${LISTING}`), pair.type('a', `cd app; ${LISTING}`));
  t.deepEqual(pair.compare().changes, []);
  t.is(pair.type('b', 'cat outside/passwd'), 'outside\n');
  t.is(pair.type('b', 'cat $(find ../state/former -type f) | sort | xargs'), 'b child gone same\n');
});

asRoot('K6: intended differences and leftovers stay', (t) => {
  const pair = new Pair(
    t,
    'mkdir -p app/own; echo a | tee app/own/file app/file >app/file.bak',
    'mkdir -p app/own app/old; echo b | tee app/own/file app/old/file >app/old/file~',
    ['app'],
    'app/own',
  );
  t.is(pair.copy(), '');
  t.is(
    pair.type('b', 'grep -r . app | sort | xargs'),
    'app/file:a app/old/file~:b app/own/file:b\n',
  );
  t.deepEqual(pair.compare().changes, []);
});

asRoot('K6: nothing changes after a broken transfer, or a change since the comparison', (t) => {
  const pair = new Pair(t, 'mkdir app; echo a | tee app/1 >app/2', 'mkdir app; echo b >app/1');
  const shown = pair.compare();
  t.regex(
    pair.copy(shown, (parcel) => parcel.subarray(0, -1)),
    /not arrived completely/,
  );
  pair.type('a', 'echo c >app/2');
  t.regex(pair.copy(shown), /app\/2 has changed on the master/);
  const again = pair.compare();
  pair.type('b', 'echo d >app/1');
  t.regex(pair.copy(again), /have changed since they were compared/);
  const written = again.order.written.map((one) => ({ ...one, access: '644:no-such-user:root' }));
  t.regex(
    pair.copy({ ...again, order: { ...pair.compare().order, written } }),
    /user no-such-user, which this host lacks/,
  );
  t.is(pair.type('b', 'grep -r . app'), 'app/1:d\n');
  t.deepEqual(pair.saved, []);
});

const RELEASES = 'mkdir -p shop/1 shop/2; echo 1 >shop/1/app; echo 2 >shop/2/app';

asRoot("K6: a new host gets the master's release and its link", (t) => {
  const pair = new Pair(t, `${RELEASES}; ln -s 2 shop/current; chown -hR nobody shop`, ':', [
    'shop/current',
  ]);
  t.is(pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', `rm -r shop/1; ${LISTING}`));
});

asRoot('K6: a link to an older release is changed, and that release stays as it is', (t) => {
  const older = 'mkdir -p shop/1; echo 1 >shop/1/app; ln -s 1 shop/current';
  const pair = new Pair(t, `${RELEASES}; ln -s 2 shop/current`, older, ['shop/current']);
  t.deepEqual(pair.compare().changes, [
    '~ shop/current (koi copies shop/2, and makes the link lead there)',
  ]);
  t.is(pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot('K6: a single file is copied, also through a link', (t) => {
  const pair = new Pair(t, 'mkdir etc; echo a | tee etc/1 >etc/real; ln -s real etc/2', ':', [
    'etc/1',
    'etc/2',
  ]);
  t.is(pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot("A1: root does not follow a user's link to files of somebody else", (t) => {
  const misled =
    'mkdir shop etc; echo root >etc/passwd; ln -s ../etc shop/current; chown -hR nobody shop';
  const plain = 'mkdir -p shop/current; echo user >shop/current/passwd; chown -R nobody shop';
  for (const pair of [
    new Pair(t, plain, misled, ['shop/current']),
    new Pair(t, misled, plain, ['shop/current']),
  ]) {
    const before = pair.type('b', LISTING);
    t.regex(pair.copy(), /shop\/current is a link that another user than root can change/);
    t.is(pair.type('b', LISTING), before);
  }
});

asRoot('K6: a path that is missing or empty on the master is refused, and stays on b', (t) => {
  const good = `${RELEASES}; ln -s 1 shop/current`;
  for (const broken of ['mkdir shop; ln -s 3 shop/current', 'mkdir -p shop/current']) {
    const { changes, obstacles } = new Pair(t, broken, good, ['shop/current']).compare();
    t.deepEqual(changes, []);
    t.regex(obstacles.join(), /shop\/current is missing or empty on the master a/);
  }
});

asRoot('K6: a directory with an ignored file does not become a link, and nothing changes', (t) => {
  const pair = new Pair(
    t,
    'mkdir app; echo a >app/first; ln -s first app/ssl',
    'mkdir -p app/ssl; echo b | tee app/first app/ssl/key >app/ssl/key.bak',
  );
  const before = pair.type('b', LISTING);
  t.regex(pair.copy(), /app\/ssl\/key.bak.*nothing was changed.*move/s);
  t.is(pair.type('b', LISTING), before);
  pair.type('b', 'rm app/ssl/key.bak');
  t.is(pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot('K6: a copy that fails halfway says where the former files are', (t) => {
  const pair = new Pair(t, 'mkdir app; echo a >app/1', 'mkdir -p app/.koi-draft; echo b >app/1');
  t.regex(pair.copy(), /former files are in \S+\/former\/web-/);
});
