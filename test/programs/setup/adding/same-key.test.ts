// The key `same` that `add-service` gives a new service.
import test from 'ava';
import { parseWrittenSettings } from '../../../../services/setup/src/adding/own-inventory.ts';
import type { HostSketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const PROPOSAL = { packages: ['apache2'], paths: ['/etc/apache2', '/etc/default/apache'] };
const APACHE = 'systemd-unit unit=apache2';

async function add(line: string, a: HostSketch = {}, b = a) {
  const usual = { unit: { isActive: true, isEnabled: true }, same: PROPOSAL };
  const { world, failure } = await tryAdding(
    { hosts: { a: { ...usual, ...a }, b: { ...usual, ...b } } },
    line,
  );
  return { failure, same: world.host('b').services.at(-1)?.written['same'] };
}

test('K6: a service gets the proposal of its first host, and what was typed', async (t) => {
  t.deepEqual((await add(APACHE, {}, { same: { packages: [], paths: [] } })).same, PROPOSAL);
  t.deepEqual(
    (await add(`${APACHE} same.paths=/opt/shop same.packages=[a,b] same.path=/etc/default/apache`))
      .same,
    {
      packages: ['a', 'b', 'apache2'],
      paths: ['/opt/shop', '/etc/default/apache', '/etc/apache2'],
    },
  );
});

test('K6: a file of `apply` without the key is refused, with both lines that would do', async (t) => {
  const apply = async (line: string) => {
    const text = `agent: systemd-unit\nunit: apache2.service\n${line}\n`;
    const described = { text, settings: parseWrittenSettings(text), mayCreate: false };
    const host = { unit: { isActive: true, isEnabled: true }, same: PROPOSAL };
    const sketch = { hosts: { a: host, b: host } };
    return (await tryAdding(sketch, 'systemd-unit', { name: 'web', described })).failure;
  };
  const lines = (await apply('')).match(/(?<=`)same: .*?(?=`)/g) ?? [];
  t.deepEqual(lines, [
    'same: { packages: [apache2], paths: [/etc/apache2, /etc/default/apache] }',
    'same: { paths: [] }',
  ]);
  for (const line of lines) t.is(await apply(line), '');
});

test('K6: there is no key with same=none', async (t) => {
  t.deepEqual(await add(`${APACHE} same=none`), { failure: '', same: undefined });
  t.regex((await add(`${APACHE} same=redmine`)).failure, /use same.packages=NAME/);
});

test('K6: the proposal leaves out what another service copies or compares', async (t) => {
  const services = {
    '10-files': 'agent: files\ndirectory: /etc/apache2',
    '20-other': 'same: { packages: apache2, paths: /etc/default/apache }',
  };
  t.deepEqual(await add(APACHE, { services }), { failure: '', same: undefined });
});

test('K6: the same command continues, and one with another path is refused', async (t) => {
  const text =
    'agent: systemd-unit\nunit: apache2.service\nsame: { paths: [/opt/shop, /etc/apache2] }';
  const services = { '50-apache2': text };
  t.is((await add(`${APACHE} same.paths=/opt/shop`, { services })).failure, '');
  t.regex(
    (await add(`${APACHE} same.paths=/opt/other`, { services })).failure,
    /exists with a different same/,
  );
});
