// Tests which of the master's packages a new host gets, and in which versions.
import test from 'ava';
import { closureOf } from '../application/package-closure.ts';
import { aptArguments } from './master-packages.ts';
import { offerFor } from './package-offer.ts';

/** The master's packages: name, version, source, what each needs, and after a colon what it provides. */
const MASTER = [
  'redmine 6 redmine ruby redmine-sqlite redmine-pgsql httpd',
  'redmine-pgsql 6 redmine ruby',
  'ruby 3 ruby libc6',
  'libc6 2 glibc',
  'apache2 4 apache2 apache2-bin :httpd',
  'apache2-bin 4 apache2 libc6',
  'postgresql-17 17 postgresql-17 libc6',
  'vim 9 vim libc6',
].map((line) => {
  const [own = '', provides = ''] = line.split(' :');
  const [name = '', version = '', source = '', ...needs] = own.split(' ');
  return { name, version, source, needs, provides: [provides] };
});

const WANTED = {
  manager: 'dpkg',
  servers: closureOf(['postgresql-17'], MASTER, ['redmine']),
  applications: closureOf(['redmine', 'apache2', 'absent'], MASTER, ['redmine']),
} as const;

function offerTo(versions: Readonly<Record<string, string>>) {
  const offer = offerFor({ manager: 'dpkg', versions: new Map(Object.entries(versions)) }, WANTED);
  const namesIn = (list: typeof offer.servers) => list.map(({ name }) => name).join(' ');
  return {
    ...offer,
    servers: namesIn(offer.servers),
    applications: namesIn(offer.applications),
    held: namesIn(offer.held),
  };
}

const COMPLETE = Object.fromEntries(MASTER.map(({ name, version }) => [name, version]));

test('a bare host gets the server first, and then the alternatives that the master has', (t) => {
  t.like(offerTo({ libc6: '1' }), {
    servers: 'postgresql-17',
    applications: 'redmine apache2 ruby redmine-pgsql apache2-bin',
    shown: ['postgresql-17 17', 'redmine 6', 'apache2 4'],
    isNeeded: true,
  });
  t.deepEqual(
    closureOf(['redmine'], MASTER, []).find(({ name }) => name === 'apache2')?.role,
    'needed',
  );
});

test('a complete host gets nothing, whichever server and libraries it has', (t) => {
  const { ruby: _, ...withoutRuby } = COMPLETE;
  t.like(offerTo({ ...withoutRuby, 'postgresql-17': '16', libc6: '1' }), {
    servers: '',
    applications: '',
  });
});

test('another version is replaced, unless that would migrate a database', (t) => {
  const older = { apache2: '3', 'apache2-bin': '3', redmine: '5', 'redmine-pgsql': '5' };
  t.like(offerTo({ ...COMPLETE, ...older }), {
    applications: 'apache2 apache2-bin',
    shown: ['apache2 4 instead of 3'],
    isNeeded: false,
    held: 'redmine',
  });
});

test("apt gets the master's versions where it has them", (t) => {
  const offers = ['redmine | 7', 'redmine | 6', 'redmine-pgsql | 7', 'ruby | 3'].map(
    (row) => `  ${row} | file:/ Packages`,
  );
  t.deepEqual(aptArguments(WANTED.applications, offers.join('\n')), {
    missing: ['apache2'],
    exact: ['redmine=6', 'ruby', 'redmine-pgsql'],
    any: ['redmine', 'ruby', 'redmine-pgsql'],
  });
});
