// The hidden command that compares and copies an application's files, on real files. Both hosts use the same path, so
// their trees take turns in it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { decodeManifest, encodeManifest } from '@koi/lib/installation/manifest';
import test, { type ExecutionContext } from 'ava';
import {
  compareFiles,
  copyToNewHost,
  type FilesComparison,
} from '../../../../services/setup/src/hosts/application-files.ts';
import type { Request, Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';
import { type Files, HostDirectory } from '../host-directory.ts';
import { printed } from '../memory/executor-basics.ts';

const asRoot = skipIfMissing(test, missingRoot());
const withAttributes = skipIfMissing(
  test,
  missingRoot() ?? missingProgram('setfacl', 'acl') ?? missingProgram('getfattr', 'attr'),
);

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
    const runner = `runner: { stateDirectory: state, servicesDirectory: services,
      differs: [${differs && join(this.#top, differs)}] }`;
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

  /** Writes files into the directory that stands for /etc/koi on both hosts. */
  configure(files: Files): void {
    this.#host.write('.', files);
  }

  /** The contents of the files that b has saved. */
  get saved(): readonly string[] {
    return Object.values(this.#host.read('state/former')).sort();
  }

  /** `processor`: the one that b claims to have. */
  async compare(processor?: string) {
    const scope = { packages: [], paths: this.#paths, skipped: [] };
    const request = async ({ host, body }: Request) => {
      const answer = JSON.parse(this.#step(host.name as Name, Object(body)).out);
      if (!processor || host.name === 'a' || Object(body).kind !== 'survey') return printed(answer);
      const manifest = { ...decodeManifest(Buffer.from(answer, 'base64')), processor };
      return printed(encodeManifest(manifest).toString('base64'));
    };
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

  /** Copies as `add-host` does, while a reports this of the service. Returns the outcome, and whether it has copied. */
  async copyToNewHost(reported: object, waited = 0) {
    const runners = [
      { name: 'a', services: [{ name: 'web', state: ServiceState.PROMOTED, ...reported }] },
    ];
    let hasCopied = false;
    const executor: Pick<Requester, 'request' | 'cluster' | 'pipe'> = {
      request: async ({ host, body }) =>
        printed(JSON.parse(this.#step(host.name as Name, Object(body)).out)),
      cluster: async () => create(ClusterSchema, { leader: 'a', master: 'a', runners }),
      pipe: async () => {
        hasCopied = true;
        return printed();
      },
    };
    const [master, host] = [overSsh('a', 'a', 'root'), overSsh('b', 'b', 'root')];
    const scope = { packages: [], paths: this.#paths, skipped: [] };
    const { kind } = await copyToNewHost(
      executor as Requester,
      { service: 'web', scope, master, host },
      waited,
    );
    return [kind, hasCopied];
  }

  /** Returns the obstacles, or the errors of both hosts. `carry` may spoil the archive on its way. */
  async copy(shown?: FilesComparison, carry = (parcel: Buffer) => parcel): Promise<string> {
    const { order, obstacles } = shown ?? (await this.compare());
    if (obstacles.length > 0) return obstacles.join();
    const { bytes, err } = this.send(order);
    return err + this.#step('b', { kind: 'receive' }, carry(bytes)).err;
  }

  send(order: FilesComparison['order']) {
    return this.#step('a', { kind: 'send' }, JSON.stringify(order));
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

asRoot("K6: a new host keeps its files while the master's are in doubt", async (t) => {
  const pair = new Pair(
    t,
    'mkdir app; echo wrong >app/password',
    'mkdir app; echo right >app/password',
  );
  const starting = { state: ServiceState.PROMOTING };
  t.deepEqual(await pair.copyToNewHost({ unlikeHost: 'b' }), ['done', false]);
  t.deepEqual(await pair.copyToNewHost(starting), ['waiting', false]);
  t.deepEqual(await pair.copyToNewHost(starting, 61_000), ['done', false]);
  t.deepEqual(await pair.copyToNewHost({}), ['done', true]);
});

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
    t.regex(await pair.copy(shown, (parcel) => parcel.subarray(0, 3_072)), /Nothing was changed/);
    pair.type('a', 'echo c >app/2');
    t.regex(await pair.copy(shown), /app\/2 changed on the master/);
    const again = await pair.compare();
    pair.type('b', 'echo d >app/1');
    t.regex(await pair.copy(again), /app\/1 has changed on this host/);
    const unknown = (archive: Buffer) =>
      Buffer.from(
        archive.toString('latin1').replaceAll('644:root:root', '644:shop:root'),
        'latin1',
      );
    t.regex(
      await pair.copy(undefined, unknown),
      /644:shop:root on the master.*create the same user/s,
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
  t.deepEqual((await pair.compare()).changes, ['+ shop/2/', '+ shop/2/app', '~ shop/current -> 2']);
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
      t.regex(obstacles.join(), /shop\/current .* missing or empty on the master a/);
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
    t.regex(await pair.copy(), /app\/ssl\/key.bak is in the way.*move/);
    t.is(pair.type('b', LISTING), before);
    pair.type('b', 'rm app/ssl/key.bak');
    t.is(await pair.copy(), '');
    t.is(pair.type('b', LISTING), pair.type('a', LISTING));
  },
);

asRoot('K6: a copy that fails halfway says where the former files are', async (t) => {
  const pair = new Pair(
    t,
    'mkdir app; echo a >app/1',
    'mkdir -p app/old; echo b | tee app/1 >app/old/file',
  );
  const shown = await pair.compare();
  pair.type('b', 'echo late >app/old/late');
  t.regex(
    await pair.copy(shown),
    /app\/old cannot be changed.*incomplete.* saved in \S+\/former\/web-/,
  );
  t.is(await pair.copy(), '');
  t.is(pair.type('b', LISTING), pair.type('a', LISTING));
});

asRoot(
  'K6: a change of the release lists what it replaces there, and what stays behind',
  async (t) => {
    const pair = new Pair(
      t,
      `${RELEASES}; echo same >shop/2/same; ln -s 2 shop/current`,
      `${RELEASES}; echo same >shop/2/same; echo edited >shop/2/app
      touch shop/1/local shop/2/extra; ln -s 1 shop/current`,
      ['shop/current'],
      'shop/current/local',
    );
    const { changes, notes } = await pair.compare();
    t.deepEqual(changes, ['~ shop/2/app', '- shop/2/extra', '~ shop/current -> 2']);
    t.regex(notes.join(), /^keeps shop\/current\/local in its old release/);
    t.is(await pair.copy(), '');
    t.is(pair.type('b', 'cat shop/current/app $(find ../state/former -name app)'), '2\nedited\n');
    t.deepEqual((await pair.compare()).changes, []);
  },
);

withAttributes('K6: a copy keeps ACLs, capabilities, hard links, holes and any name', async (t) => {
  const pair = new Pair(
    t,
    String.raw`mkdir -p app/{old,new}; cd app
    echo a | tee -- plain old/plain secret server $'caf\xe9' $'-C a\\n\nb' >new/plain
    chmod 600 secret; setfacl -m u:nobody:r secret; setfacl -m u:nobody:rwx,d:u:daemon:r old; ln server old/twin
    setfattr -n security.capability -v 0sAQAAAgAEAAAAAAAAAAAAAAAAAAA= server; setfattr -n trusted.note -v x new
    truncate -s 100M sparse; mkdir $'d\xe9'; chown nobody $'d\xe9'; echo a >$'d\xe9/inner'`,
    String.raw`mkdir -p app/old $'app/d\xe9'; cd app; echo b | tee secret $'gone\xe9' >server; ln server ../outside
    chmod g+s .; setfacl -m d:u:nobody:rwx .`,
  );
  t.is(await pair.copy(), '');
  const attributes = `cd app; find . ! -name sparse -printf '%p %m %u %n\\n' | sort
    find . -print0 | sort -z | xargs -0 getfattr -dm - -e hex; du -m sparse`;
  t.is(pair.type('b', attributes), pair.type('a', attributes));
  t.is(pair.type('b', 'cat outside'), 'b\n');
  t.deepEqual((await pair.compare()).changes, []);
});

withAttributes('K6: one copy repairs what differs only in its ACL or capabilities', async (t) => {
  const files =
    'mkdir -p app/{gains,loses,other}; cd app; touch {gains,loses,other}/{acl,cap} noted';
  const capability = (bits: string) =>
    `setfattr -n security.capability -v 0x01000002${bits}${'0'.repeat(24)}`;
  const grant = (place: string, user: string, bits: string) =>
    `setfacl -m u:${user}:r ${place}/acl; setfacl -m d:u:${user}:r ${place}; ${capability(bits)} ${place}/cap`;
  const pair = new Pair(
    t,
    `${files}; ${grant('gains', 'nobody', '00040000')}; ${grant('other', 'nobody', '00040000')}
    setfattr -n user.note -v a noted`,
    `${files}; ${grant('loses', 'nobody', '00040000')}; ${grant('other', 'daemon', '00200000')}
    setfacl -m u:daemon:rx,d:u:daemon:rx .`,
  );
  pair.type('a', 'touch app/secret');
  pair.type('b', 'touch app/secret; chmod 600 app/secret');
  const inner = ['gains', 'loses', 'other'].flatMap((one) => [
    `${one}/`,
    `${one}/acl`,
    `${one}/cap`,
  ]);
  t.deepEqual((await pair.compare()).changes, [
    ...['', ...inner].map((one) => `~ app/${one} (only its ACL or capabilities)`),
    '~ app/secret (only its owner, mode, ACL or capabilities)',
  ]);
  t.is(await pair.copy(), '');
  const attributes = "find app | sort | xargs getfattr -d -m '^(system|security.cap)' -e hex";
  t.is(pair.type('b', attributes), pair.type('a', attributes));
  t.deepEqual((await pair.compare()).changes, []);
});

withAttributes('K6: nothing is copied if an ACL has changed since the comparison', async (t) => {
  const pair = new Pair(t, 'echo a >app', 'echo b >app');
  const shown = await pair.compare();
  pair.type('a', 'setfacl -m u:nobody:r app');
  t.regex(await pair.copy(shown), /app would not get the ACL .*Nothing was changed/);
});

asRoot('K6: a copy changes no link above a path, and makes no part of a release', async (t) => {
  const master = `${RELEASES}; ln -s 2 shop/current; ln -s shop/2/app tool; ln -s shop/current chain`;
  const older =
    'mkdir -p shop/1; echo 1 >shop/1/app; ln -s 1 shop/current; ln -s shop/1/app tool; ln -s shop/1 chain';
  for (const [own, path] of [
    [older, 'shop/current/app'],
    [`${older}; rm shop/1/app`, 'shop/current/app'],
    [':', 'shop/current/app'],
    [older, 'tool'],
    [older, 'chain'],
  ] as const) {
    const { changes, obstacles } = await new Pair(t, master, own, [path]).compare();
    t.deepEqual(changes, [], path);
    t.regex(obstacles.join(), /deploy the master's release/);
  }
});

asRoot(
  'K6: a copy does not write through a link to a file that only the standby has',
  async (t) => {
    const pair = new Pair(t, 'echo a >app', 'echo b >default; ln -s default app');
    t.regex(await pair.copy(), /it is a link only on b/);
  },
);

asRoot('K6: a copy leaves the directories above a path as they are', async (t) => {
  const pair = new Pair(
    t,
    'mkdir -p opt/new/app; echo a >opt/new/app/file; chown nobody opt opt/new',
    'mkdir -m 711 opt',
    ['opt/new/app'],
  );
  t.deepEqual((await pair.compare()).changes, [
    '+ opt/new/',
    '+ opt/new/app/',
    '+ opt/new/app/file',
  ]);
  t.is(await pair.copy(), '');
  t.is(pair.type('b', "stat -c '%a %U' opt opt/new | xargs"), '711 root 755 nobody\n');
});

asRoot('K6: a copy neither empties nor fills a mount point that only one host has', async (t) => {
  const plain = 'mkdir -p app/media; echo a >app/index';
  const mounted = (place: string) =>
    `mkdir -p ${place} export; echo film >export/film; mount --bind export ${place}`;
  const inside = new Pair(t, 'mkdir app; echo a >app/index', mounted('app/old/media'));
  t.teardown(() => void inside.type('b', 'umount app/old/media'));
  t.like(await inside.compare(), {
    changes: ['+ app/index'],
    notes: ['keeps app/old/media as it is, because only one of the two hosts has mounted it'],
  });
  t.is(await inside.copy(), '');
  const atPath = new Pair(t, plain, mounted('app'));
  t.teardown(() => void atPath.type('b', 'umount app'));
  t.regex(await atPath.copy(), /a mount point only on b/);
  const onMaster = new Pair(t, mounted('app'), 'mkdir app');
  t.teardown(() => void onMaster.type('a', 'umount app'));
  t.regex(await onMaster.copy(), /a mount point only on a/);
  for (const pair of [inside, atPath]) t.is(pair.type('b', 'ls export'), 'film\n');
});

asRoot("K6: a copy leaves another service's files alone, also behind a link", async (t) => {
  const files = (host: string) =>
    `mkdir -p 1/db 1/uploads; ln -s 1 app; echo ${host} | tee app/{index,db/own} >app/uploads/${host}`;
  const pair = new Pair(t, files('a'), files('b'));
  pair.configure({
    'services/10-db/koi-service.yaml':
      'agent: mariadb\nfirst-host: a\npassword-file: /none\nconfiguration: HERE/live/1/db/own',
    'services/shop.group/20-uploads/koi-service.yaml':
      'agent: files\ndirectory: HERE/live/1/uploads',
  });
  t.deepEqual((await pair.compare()).changes, ['~ 1/index']);
});

asRoot('K6: the list has each change, and can be carried out twice', async (t) => {
  const pair = new Pair(
    t,
    'mkdir -p app/new; echo a >app/new/file',
    'mkdir -p app/{old/empty,kept}; touch app/{old/file,kept/file,kept/file~}',
  );
  const shown = await pair.compare();
  t.deepEqual(shown.changes, [
    '+ app/new/',
    '+ app/new/file',
    '- app/kept/file',
    '- app/old/',
    '- app/old/empty/',
    '- app/old/file',
  ]);
  // Two services may name the same path.
  for (const _ of [1, 2]) t.is(await pair.copy(shown), '');
  t.is(
    pair.type('b', 'find app | sort | xargs'),
    'app app/kept app/kept/file~ app/new app/new/file\n',
  );
});

asRoot('K6: systemd reloads after a copy of its files', async (t) => {
  const pair = new Pair(t, 'mkdir -p systemd/system; touch systemd/system/shop.service', ':', [
    'systemd/system/shop.service',
  ]);
  pair.configure({ 'bin/systemctl': '#!/bin/sh\necho "$@" >HERE/live/asked' });
  t.is(await pair.copy(), '');
  t.is(pair.type('b', 'cat asked'), 'daemon-reload\n');
});

asRoot('A1: neither end of a copy takes a path with ..', async (t) => {
  const pair = new Pair(t, 'mkdir app; echo a >app/one', 'mkdir app');
  const shown = await pair.compare();
  const leave = (text: string) => text.replace('"below":"/one"', '"below":"/../"');
  const order = JSON.parse(leave(JSON.stringify(shown.order)));
  const refusal = /^koi-setup: error: the order is not valid: parts.0.changes.0.below/;
  t.regex(await pair.copy({ ...shown, order }), refusal);
  t.regex(
    await pair.copy(shown, (archive) => Buffer.from(leave(archive.toString('latin1')), 'latin1')),
    refusal,
  );
});

asRoot('A1: a directory that has become a link since the comparison is not followed', async (t) => {
  const files = (text: string) =>
    `mkdir -p app/sub outside; echo ${text} | tee app/sub/file >outside/file`;
  for (const host of ['a', 'b'] as const) {
    const pair = new Pair(t, files('a'), files('b'));
    const shown = await pair.compare();
    pair.type(host, 'rm -r app/sub; ln -s ../outside app/sub');
    t.regex(await pair.copy(shown), /has become a link on the master|has changed on this host/);
    t.is(pair.type('b', 'cat outside/file'), 'b\n');
  }
});

asRoot(
  'A1: a directory that becomes a link just before tar reads it is not followed',
  async (t) => {
    const pair = new Pair(
      t,
      'mkdir -p app/sub outside; echo listed >app/sub/file; echo secret >outside/file',
      'mkdir app',
    );
    const { order } = await pair.compare();
    pair.configure({
      'bin/tar': `#!/bin/sh
      mv HERE/live/app/sub HERE/live/moved && ln -s ../outside HERE/live/app/sub && exec /bin/tar "$@"`,
    });
    const { out } = pair.send(order);
    t.false(out.includes('secret'));
    t.true(out.includes('listed\n'));
  },
);

asRoot('K6: a program that is a link is copied with the directory that it leads to', async (t) => {
  const master = `mkdir -p bin shop/2/bin; echo 2 | tee shop/2/data >shop/2/bin/app; ln -s 2 shop/current
    ln -s ../shop/2/bin/app bin/direct; ln -s ../shop/current/bin/app bin/indirect`;
  for (const [program, directory] of [
    ['bin/direct', 'shop/2'],
    ['bin/indirect', 'shop/current'],
  ] as const) {
    const refusal = await new Pair(t, master, ':', [program]).copy();
    t.true(refusal.endsWith(`/live/${directory} to same.paths`), refusal);
    const pair = new Pair(t, master, ':', [program, directory]);
    t.is(await pair.copy(), '');
    t.is(pair.type('b', `test -L ${program}; cat ${program} shop/2/data`), '2\n2\n');
    t.deepEqual((await pair.compare()).changes, []);
  }
});

asRoot(
  'K6: a binary is not copied to a host with another processor, but a script is',
  async (t) => {
    const pair = new Pair(
      t,
      "cp /bin/true binary; echo '#!/bin/sh' >script",
      'cp /bin/false binary',
      ['binary', 'script'],
    );
    const { changes, obstacles } = await pair.compare('riscv64');
    t.deepEqual(changes, ['+ script']);
    t.regex(obstacles.join(), /binary is a binary, .* riscv64.* runner.differs/);
    t.deepEqual((await pair.compare()).changes, ['~ binary', '+ script']);
  },
);
