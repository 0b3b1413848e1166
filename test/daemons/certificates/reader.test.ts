// Tests a reader's certificate with koi-admin and real daemons, next to programs of a release that knows no readers.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import test, { type ExecutionContext } from 'ava';
import {
  buildRelease,
  missingRelease,
  READERLESS_RELEASE,
} from '../../booted/released-programs.ts';
import { koiAdmin, startKoiAdmin, writeConfig } from '../../programs/cli/koi-admin.ts';
import { identitiesIn, madeHome } from '../../programs/cli/pki-home.ts';
import { builtPrograms } from '../cluster/built-programs.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import type { TestNode } from '../cluster/test-pki.ts';

const withRelease = skipIfMissing(test.serial, missingRoot(), missingRelease(READERLESS_RELEASE));

const place = mkdtempSync(join(tmpdir(), 'koi-release-'));
test.after.always('remove', () => rmSync(place, { recursive: true, force: true }));

let built: ReturnType<typeof buildRelease> | undefined;

function release() {
  built ??= buildRelease(READERLESS_RELEASE, place);
  return built;
}

/** The options of koi-admin for a new certificate. As in a bundle, the configuration names a host's sockets. */
async function optionsFor(t: ExecutionContext, cluster: TestCluster, roles: TestNode['roles']) {
  const config = {
    cluster: cluster.name,
    name: 'monitor',
    electors: ['a', 'b', 'c'].map((name) => ({ name, address: cluster.address(name) })),
    elector: { socket: cluster.socket('a', 'elector') },
    runner: { socket: cluster.socket('a', 'runner') },
    tls: await cluster.pki?.issue({ name: 'monitor', roles }),
  };
  return ['--timeout', '20s', '--config', writeConfig(t, JSON.stringify(config))];
}

async function checkOnlyReads(t: ExecutionContext, options: readonly string[]): Promise<void> {
  const words = (command: string) => [...options, ...command.split(' ')];
  for (const command of ['get-cluster', 'get-node b', 'events', 'failures', 'why']) {
    const { exit, err } = await koiAdmin(words(command));
    t.is(exit, 0, `${command}: ${err}`);
  }
  for (const [command, text] of [
    ['watch -o json', '"leader"'],
    ['events --follow', 'leads'],
  ] as const) {
    const running = startKoiAdmin(words(command));
    await running.until(text);
    running.interrupt();
    await running.result;
  }
  for (const command of ['maintenance on', 'recover b', 'test-notify']) {
    const { exit, err } = await koiAdmin(words(command));
    t.is(exit, 1, command);
    t.regex(err, /reader\/monitor does not have permission to call .* is read-only.*--admin/);
  }
  t.regex((await koiAdmin(words('reconfigure'))).err, /is a read-only client's configuration/);
}

test.serial(
  'koi-admin only reads, at each elector and next to a socket that it could open',
  async (t) => {
    const cluster = await TestCluster.start({ web: false, times: { preset: 'patient' } });
    t.teardown(() => cluster.close());
    await cluster.untilSettled();
    const options = await optionsFor(t, cluster, ['reader']);
    await checkOnlyReads(t, options);
    for (const name of ['b', 'c'])
      await checkOnlyReads(t, [...options, '--elector', cluster.address(name)]);
  },
);

withRelease(
  'an earlier leader refuses a reader, and answers through an upgraded follower',
  async (t) => {
    const earlier = await release();
    const cluster = await TestCluster.start({
      web: false,
      times: { preset: 'patient' },
      programsOf: (host) => (host === 'c' ? builtPrograms : earlier),
    });
    t.teardown(() => cluster.close());
    const { leader } = await cluster.untilSettled();
    t.not(leader, 'c');
    // Without a role: as the earlier koi-setup renews it.
    for (const roles of [['reader'], []] as const) {
      const options = await optionsFor(t, cluster, roles);
      await checkOnlyReads(t, options);
      await cluster.untilTrue('the leader answers', async () => {
        const { out } = await koiAdmin([...options, 'get-cluster', '-o', 'json']);
        return JSON.parse(out).elector === leader;
      });
      for (const command of ['get-cluster', 'watch', 'elect']) {
        const { exit, err } = await koiAdmin([
          ...options,
          '--elector',
          cluster.address(leader),
          command,
        ]);
        t.is(exit, 1, command);
        t.regex(err, /names no elector, runner or admin.*upgrade koi on the electors/s);
      }
    }
  },
);

withRelease('a reader stays one when an earlier koi-setup replaces the CA', async (t) => {
  await release();
  const home = await madeHome(t);
  const setup = join(place, 'services/setup/dist/koi-setup.js');
  const earlier = (command: string) =>
    execFileSync(process.execPath, [setup, ...home.words(`pki ${command}`)]);
  await home.pki('issue monitor --reader');
  for (const step of ['--ca', '--new-key', '--retire']) earlier(`renew ${step}`);
  const target = mkdtempSync(join(home.folder, 'monitor-'));
  execFileSync('tar', ['-x', '-C', target], { input: earlier('bundle monitor') });
  const tls = join(target, 'tls');
  const files = { ca: `${tls}/ca.pem`, certificate: `${tls}/host.pem`, key: `${tls}/host.key` };
  t.deepEqual(readTlsMaterial(files, 'shop').identities, [{ role: 'reader', name: 'monitor' }]);
  t.regex((await home.pki('show')).out, /monitor +reader +valid until/);
  await home.pki('renew monitor');
  t.deepEqual(identitiesIn(home.read('pki/nodes/monitor/host.pem')), ['reader/monitor']);
});
