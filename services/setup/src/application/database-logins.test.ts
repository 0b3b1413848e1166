// Tests under which names dbconfig-common keeps the login of a package.
import test from 'ava';
import { loginNamesIn } from './database-logins.ts';

test("K6: a package's scripts name its login, or else it may be named after the source package", (t) => {
  const namesFor = (script: string) => loginNamesIn(script, { name: 'shop-core', source: 'shop' });
  t.deepEqual(namesFor('# dbc_go comes later\n  dbc_go store "$@"'), ['shop-core', 'store']);
  t.deepEqual(namesFor('dbc_go "store/instances/$name" $@'), ['shop-core', 'store']);
  t.deepEqual(namesFor('dbc_go $package "$@"'), ['shop-core', 'shop']);
  t.deepEqual(namesFor('dbc_go store-$name "$@"'), ['shop-core', 'shop']);
  t.deepEqual(namesFor('ldconfig'), ['shop-core']);
});
