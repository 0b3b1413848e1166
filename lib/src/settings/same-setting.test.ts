// Tests the key `same` of a koi-service.yaml, and the entries of `runner.differs` that belong to it.
import test from 'ava';
import { isDifference, serviceEntriesIn } from '../config/intended-differences.ts';
import { parseServiceFile } from './service-file.ts';

const read = (text: string) =>
  parseServiceFile(text, '/web/koi-service.yaml', { shipped: '/none', local: '/none' });

test('K6: the key takes lists and single entries, in any order', async (t) => {
  const one = await read(
    'same: { packages: redmine, paths: [/opt//shop/, /etc/apache2, /etc/apache2] }',
  );
  t.deepEqual(one.same, { packages: ['redmine'], paths: ['/etc/apache2', '/opt/shop'] });
  const other = await read('same:\n  paths: [/etc/apache2, /opt/shop]\n  packages: [redmine]');
  t.is(one.digests, other.digests);
});

test('K6: an empty key is like none', async (t) => {
  for (const text of ['same:', 'same: {}', 'same: { paths: [], packages: }'])
    t.deepEqual(await read(text), await read('{}'));
});

for (const [text, message] of [
  ['[redmine]', /a section like \{ packages/],
  ['{ path: /etc/x }', /did you mean "?paths/],
  ['{ packages: [redmine=6.0] }', /:1:\d+: .*without a version/],
  ['{ packages: [--all] }', /not a package name/],
  ['\n  paths: /etc/a, /etc/b', /single entry: write a list .* like \[\/etc\/apache2, /],
  ['\n  paths:\n    - /etc/a /etc/b', /single entry/],
  ['\n  packages: a, b', /single entry: write a list .* like \[redmine, /],
  ['{ paths: [etc/x] }', /absolute path/],
  ['{ paths: ["/etc/x/*.conf"] }', /without wildcards/],
  ['{ paths: [/etc/] }', /is specific to each host/],
  ['{ paths: [/etc/ssh/ssh_host_rsa_key] }', /is specific to each host/],
  ['{ paths: [/etc/koi/tls] }', /koi's own files/],
  ['{ paths: [/var/lib/postgresql/17] }', /a database's files/],
] as const)
  test(`K6: same: ${text.replaceAll(/\s+/g, ' ')} is refused`, async (t) => {
    await t.throwsAsync(read(`same: ${text}`), { message });
  });

test('K6: runner.differs takes paths and packages, which are no services', (t) => {
  const entries = ['web', 'web.same', '/etc/apache2', '/opt/shop/log/', 'package:php8.4-xdebug'];
  t.true(entries.every(isDifference));
  t.deepEqual(serviceEntriesIn(entries), ['web', 'web.same']);
  t.deepEqual(['/', '/etc/*.pem', '/etc/../x', 'etc/x', 'package:'].filter(isDifference), []);
});
