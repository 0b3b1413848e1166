// Tests where an elector listens if its name is a loopback address on its own host, as Debian's installer writes it.
import test from 'ava';
import type { Config } from '../config/config.ts';
import { findOwnAddress } from './own-address.ts';

const HOSTS: Readonly<Record<string, readonly string[]>> = {
  db1: ['127.0.1.1'],
  six: ['::1'],
  db2: ['10.0.0.2'],
  'trial-b': ['127.0.0.2'],
};

async function find(name: string): Promise<readonly string[]> {
  const found = HOSTS[name];
  if (found === undefined)
    throw Object.assign(new Error(`unknown: ${name}`), { code: 'ENOTFOUND' });
  return found;
}

const files: Config['tls'] = { ca: '/ca', certificate: '/cert', key: '/key' };
const insecure: Config['tls'] = 'insecure';

function ask(own: string, others: readonly string[], tls: Config['tls']) {
  const electors = [own, ...others].map((address, index) => ({
    name: `host-${index}`,
    address,
    priority: 0,
  }));
  return findOwnAddress({ name: 'host-0', electors, tls }, own, find);
}

test('an address, and a name that others can reach, are used as they are', async (t) => {
  for (const address of ['10.0.0.1:42012', '127.0.0.1:42012', 'localhost:42012', 'db2:42012']) {
    const found = await ask(address, ['db2:42012'], insecure);
    t.deepEqual(found, { address, remark: '', reachable: true });
  }
});

test('with certificates, an elector with a loopback name listens on all addresses, and says so', async (t) => {
  const found = await ask('db1:42012', ['db2:42012'], files);
  t.is(found.address, '0.0.0.0:42012');
  t.true(found.reachable);
  t.regex(
    found.remark,
    /^db1 resolves to 127\.0\.1\.1 on this host, .* listens on 0\.0\.0\.0:42012$/,
  );
  t.is((await ask('six:42012', ['db2:42012'], files)).address, '[::]:42012');
  // Runners of other hosts may report to a lone elector.
  t.is((await ask('db1:42012', [], files)).address, '0.0.0.0:42012');
});

test('without certificates nothing else is opened, and the message names the remedy', async (t) => {
  const found = await ask('db1:42012', ['unknown:42012'], insecure);
  t.is(found.address, 'db1:42012');
  t.false(found.reachable);
  t.regex(found.remark, /no other host can reach: give db1 its real address in \/etc\/hosts/);
});

test('if all electors are on one host no other host has to reach them', async (t) => {
  const found = await ask('db1:42012', ['trial-b:42012', '127.0.0.3:42012'], files);
  t.deepEqual(found, { address: 'db1:42012', remark: '', reachable: true });
});

test('a name that is not known yet is a temporary error', async (t) => {
  await t.throwsAsync(ask('unknown:42012', [], files), { code: 'ENOTFOUND' });
});
