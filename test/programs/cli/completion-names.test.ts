// Tests the names that shell completion offers: they come from the cluster, quickly, without errors, and are safe to
// type.
import anyTest from 'ava';
import { startFake } from './fake-elector.ts';
import { freePort, koiAdmin, writeConfig, writeElectors } from './koi-admin.ts';
import { SHOP } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

test('completion offers each name of the cluster once', async (t) => {
  const { address } = await startFake(t, { cluster: SHOP });
  const ask = async (what: string) => {
    const { exit, out, err } = await koiAdmin([
      '--elector',
      address,
      'completion',
      'bash',
      '--names',
      what,
    ]);
    t.is(exit, 0);
    t.is(err, '');
    return out.split('\n').slice(0, -1);
  };
  t.deepEqual(await ask('runners'), SHOP.cluster.runners.map(({ name }) => name).toSorted());
  const nodes = [...SHOP.cluster.runners, ...SHOP.cluster.electors].map(({ name }) => name);
  t.deepEqual(await ask('nodes'), [...new Set(nodes)].toSorted());
});

test('addresses of electors come from the configuration, or else from the cluster', async (t) => {
  const config = writeElectors(t, '127.0.0.2:42012', '127.0.0.1:42012');
  const { out } = await koiAdmin(['completion', 'bash', '--names', 'electors', '--config', config]);
  t.is(out, '127.0.0.1:42012\n127.0.0.2:42012\n');
  const { address } = await startFake(t, { cluster: SHOP });
  const asked = [
    '--elector',
    address,
    '--config',
    '/nonexistent',
    'completion',
    'bash',
    '--names',
    'electors',
  ];
  t.is((await koiAdmin(asked)).out, '127.0.0.1:42011\n127.0.0.1:42012\n127.0.0.1:42013\n');
});

test('a name with special characters for a shell is omitted', async (t) => {
  const runners = ['good', 'x;reboot', '$(id)', '-o', 'a b', ''].map((name) => ({ name }));
  const { address } = await startFake(t, { cluster: { cluster: { leader: 'a', runners } } });
  t.is(
    (await koiAdmin(['--elector', address, 'completion', 'bash', '--names', 'runners'])).out,
    'good\n',
  );
});

test('errors are not shown, and the exit code is 0', async (t) => {
  const nothing = { exit: 0, out: '', err: '' };
  const address = `127.0.0.1:${await freePort()}`;
  t.deepEqual(
    await koiAdmin(['--elector', address, 'completion', 'bash', '--names', 'runners']),
    nothing,
  );
  const broken = writeConfig(t, 'cluster: [');
  t.deepEqual(
    await koiAdmin(['--config', broken, 'completion', 'bash', '--names', 'nodes']),
    nothing,
  );
  t.deepEqual(
    await koiAdmin(['--config', broken, 'completion', 'bash', '--names', 'electors']),
    nothing,
  );
});
