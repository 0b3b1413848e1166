// What `add-service` does with a koi-service.yaml that `apply` hands to it.
import test from 'ava';
import { parseWrittenSettings } from '../../../../services/setup/src/adding/own-inventory.ts';
import { type HostSketch, SHOP, server, withServers } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const POSTGRESQL = '# Our shop.\nagent: postgresql\nfirst-host: a\npassfile: /etc/koi/shop.pass\n';
const EMPTY = withServers(server());

function addDescribed(a: HostSketch, text: string, mayCreate = false, b: HostSketch = EMPTY) {
  const described = { text, settings: parseWrittenSettings(text), mayCreate };
  return tryAdding({ hosts: { a, b } }, 'postgresql', { name: 'shop', described });
}

test('the hosts get the file exactly as it is, without a priority', async (t) => {
  const { failure, world } = await addDescribed(withServers(server(SHOP)), POSTGRESQL);
  t.is(failure, '');
  for (const name of 'ab')
    t.like(world.host(name).services, [{ text: POSTGRESQL, priority: undefined }]);
});

test('a file that lacks the port of the existing server is refused, with the line to add', async (t) => {
  const { failure, world } = await addDescribed(
    withServers(server({ ...SHOP, port: 5433 })),
    POSTGRESQL,
  );
  t.regex(failure, /add this line to it: port: 5433$/m);
  t.deepEqual(world.host('a').services, []);
});

test('an empty database next to one with data is created only if it is named', async (t) => {
  const [filled, text] = [withServers(server(SHOP)), `${POSTGRESQL}cluster: 15/new\nport: 5433\n`];
  const { failure, world } = await addDescribed(filled, text);
  t.regex(failure, /would start with an empty database, next to one that has data.*--create shop/s);
  t.deepEqual(world.moments.trace, ['try-port on a', 'try-port on b']);
  t.is((await addDescribed(filled, text, true)).failure, '');
});

test('an outdated first host does not displace the data on another host', async (t) => {
  const { failure } = await addDescribed(EMPTY, POSTGRESQL, true, withServers(server(SHOP)));
  t.regex(failure, /first-host names a, but that host has no data of its own/);
});

test('a loss is accepted only in the file', async (t) => {
  const risks = [{ kind: 'unlogged-tables', text: 'they are emptied', remedy: 'convert them' }];
  const host = withServers(server({ ...SHOP, risks }));
  t.regex(
    (await addDescribed(host, POSTGRESQL, true)).failure,
    /`may-lose: \[unlogged-tables\]` in its koi-service/,
  );
  t.is((await addDescribed(host, `${POSTGRESQL}may-lose: [unlogged-tables]\n`)).failure, '');
});
