// Tests which drop-ins a major upgrade names.
import test from 'ava';
import { dropInNotes } from './unit-drop-ins.ts';

test("only the administrator's drop-ins for the old version are named", (t) => {
  const files = [
    '@15-main.service.d/a',
    '-15.service.d/b',
    '@.service.d/c',
    '-15.service.d/zz-koi-refusal',
  ];
  const read = () =>
    `DropInPaths=${files.map((file) => `/units/postgresql${file}.conf`).join(' ')}`;
  t.deepEqual(
    dropInNotes({ read }, 17).map((note) => /copy it to (\S+),/.exec(note)?.[1]),
    ['/units/postgresql@17-main.service.d/a.conf', '/units/postgresql-17.service.d/b.conf'],
  );
});
