// The hidden command that compares and copies an application's files, on real files. Both hosts use the same path, so
// their trees take turns in it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import {
  compareFiles,
  type FilesComparison,
} from '../../../../services/setup/src/hosts/application-files.ts';
import type { Request, Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';
import { HostDirectory } from '../host-directory.ts';
import { printed } from '../memory/executor-basics.ts';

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

  async compare() {
    const scope = { packages: [], paths: this.#paths, skipped: [] };
    const request = async ({ host, body }: Request) =>
      printed(JSON.parse(this.#step(host.name as Name, Object(body)).out));
    const [master, host] = [overSsh('a', 'a', 'root'), overSsh('b', 'b', 'root')];
    const found = await compareFiles({ request } as Requester, {
      service: 'web',
      scope,
      master,
      host,
    });
    const shorten = (line: string) => line.replaceAll(`${this.#top}/`, '');
    return { ...found, changes: found.changes.map(shorten), notes: found.notes.map(shorten) };
  }

  /** Returns the errors of both hosts. `carry` may spoil the parcel on its way. */
  async copy(shown?: FilesComparison, carry = (parcel: Buffer) => parcel): Promise<string> {
    const { order } = shown ?? (await this.compare());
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

asRoot("K6: b gets a's files with their owners, and saves its own", async (t) => {
  const pair = new Pair(
    t,
    `mkdir -p app/new/deep app/was-link app/empty; cd app; echo new >new/deep/é; echo a >changed; echo a >was-directory
    ln -s changed link; echo same >secret; chown nobody secret; chmod 640 secret; echo inner >was-link/passwd
    head -c 300000 /dev/zero | tr '\\0' x >large; : >nothing`,
    `mkdir -p app/was-directory app/old; cd app; echo b >changed; echo gone >old/file; echo child >was-directory/child
    ln -s other link; echo same >secret; mkdir ../outside; echo outside >../outside/passwd; ln -s ../outside was-link`,
  );
  const { changes } = await pair.compare();
  for (const line of [
    '+ app/new/deep/é',
    '~ app/changed',
    '~ app/secret (only its owner or mode)',
    '- app/old/file',
  ])
    t.true(changes.includes(line), line);
  t.is(await pair.copy(), '');
  t.is(pair.type('b', `cd app; ${LISTING}`), pair.type('a', `cd app; ${LISTING}`));
  t.deepEqual((await pair.compare()).changes, []);
  t.is(pair.type('b', 'cat outside/passwd'), 'outside\n');
  t.is(pair.type('b', 'cat $(find ../state/former -type f) | sort | xargs'), 'b child gone same\n');
});

asRoot('K6: intended differences and leftovers stay', async (t) => {
  const pair = new Pair(
    t,
    'mkdir -p app/own; echo a | tee app/own/file app/file >app/file.bak',
    'mkdir -p app/own app/old; echo b | tee app/own/file app/old/file >app/old/file~',
    ['app'],
    'app/own',
  );
  t.is(await pair.copy(), '');
  t.is(
    pair.type('b', 'grep -r . app | sort | xargs'),
    'app/file:a app/old/file~:b app/own/file:b\n',
  );
  t.deepEqual((await pair.compare()).changes, []);
});

asRoot(
  'K6: nothing changes after a broken transfer, or a change since the comparison',
  async (t) => {
    const pair = new Pair(t, 'mkdir app; echo a | tee app/1 >app/2', 'mkdir app; echo b >app/1');
    const shown = await pair.compare();
    t.regex(await pair.copy(shown, (parcel) => parcel.subarray(0, -1)), /incomplete/);
    pair.type('a', 'echo c >app/2');
    t.regex(await pair.copy(shown), /app\/2 changed on the master/);
    const again = await pair.compare();
    pair.type('b', 'echo d >app/1');
    t.regex(await pair.copy(again), /have changed since they were compared/);
    const written = again.order.written.map((one) => ({ ...one, access: '644:no-such-user:root' }));
    t.regex(
      await pair.copy({ ...again, order: { ...(await pair.compare()).order, written } }),
      /user no-such-user, which does not exist on this host/,
    );
    t.is(pair.type('b', 'grep -r . app'), 'app/1:d\n');
    t.deepEqual(pair.saved, []);
  },
);

const RELEASES = 'mkdir -p shop/1 shop/2; echo 1 >shop/1/app; echo 2 >shop/2/app';

asRoot("K6: a new host gets the master's release and its link", async (t) => {
  const pair = new Pair(t, `${RELEASES}; ln -s 2 shop/current; chown -hR nobody shop`, ':', [
    'shop/current',
  ]);
  t.is(await pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', `rm -r shop/1; ${LISTING}`));
});

asRoot('K6: a link to an older release is changed, and that release stays as it is', async (t) => {
  const older = 'mkdir -p shop/1; echo 1 >shop/1/app; ln -s 1 shop/current';
  const pair = new Pair(t, `${RELEASES}; ln -s 2 shop/current`, older, ['shop/current']);
  t.deepEqual((await pair.compare()).changes, [
    '~ shop/current (koi copies shop/2, and points the link to it)',
  ]);
  t.is(await pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot('K6: a single file is copied, also through a link', async (t) => {
  const pair = new Pair(t, 'mkdir etc; echo a | tee etc/1 >etc/real; ln -s real etc/2', ':', [
    'etc/1',
    'etc/2',
  ]);
  t.is(await pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot("A1: root does not follow a user's link to files of somebody else", async (t) => {
  const misled =
    'mkdir shop etc; echo root >etc/passwd; ln -s ../etc shop/current; chown -hR nobody shop';
  const plain = 'mkdir -p shop/current; echo user >shop/current/passwd; chown -R nobody shop';
  for (const pair of [
    new Pair(t, plain, misled, ['shop/current']),
    new Pair(t, misled, plain, ['shop/current']),
  ]) {
    const before = pair.type('b', LISTING);
    t.regex(await pair.copy(), /shop\/current is a link that a user other than root can change/);
    t.is(pair.type('b', LISTING), before);
  }
});

asRoot(
  'K6: a path that is missing or empty on the master is refused, and stays on b',
  async (t) => {
    const good = `${RELEASES}; ln -s 1 shop/current`;
    for (const broken of ['mkdir shop; ln -s 3 shop/current', 'mkdir -p shop/current']) {
      const { changes, obstacles } = await new Pair(t, broken, good, ['shop/current']).compare();
      t.deepEqual(changes, []);
      t.regex(obstacles.join(), /shop\/current is missing or empty on the master a/);
    }
  },
);

asRoot(
  'K6: a directory with an ignored file does not become a link, and nothing changes',
  async (t) => {
    const pair = new Pair(
      t,
      'mkdir app; echo a >app/first; ln -s first app/ssl',
      'mkdir -p app/ssl; echo b | tee app/first app/ssl/key >app/ssl/key.bak',
    );
    const before = pair.type('b', LISTING);
    t.regex(await pair.copy(), /app\/ssl\/key.bak.*nothing was changed.*move/s);
    t.is(pair.type('b', LISTING), before);
    pair.type('b', 'rm app/ssl/key.bak');
    t.is(await pair.copy(), '');
    t.is(pair.type('b', LISTING), pair.type('a', LISTING));
  },
);

asRoot('K6: a copy that fails halfway says where the former files are', async (t) => {
  const pair = new Pair(t, 'mkdir app; echo a >app/1', 'mkdir -p app/.koi-draft; echo b >app/1');
  t.regex(await pair.copy(), /previous files are in \S+\/former\/web-/);
});

asRoot(
  'K6: a change of the release lists what it replaces there, and what stays behind',
  async (t) => {
    const pair = new Pair(
      t,
      `${RELEASES}; echo same >shop/2/same; ln -s 2 shop/current`,
      `${RELEASES}; echo same >shop/2/same; echo edited >shop/2/app; touch shop/1/local; ln -s 1 shop/current`,
      ['shop/current'],
      'shop/current/local',
    );
    const { changes, notes } = await pair.compare();
    t.deepEqual(changes.slice(1), ['~ shop/2/app']);
    t.regex(notes.join(), /^keeps shop\/1\/local in its old release.*shop\/2\/local/);
    t.is(await pair.copy(), '');
    t.is(pair.type('b', 'cat shop/current/app $(find ../state/former -name app)'), '2\nedited\n');
  },
);
