// Tables for who can write to a server of MariaDB or MySQL.
import test from 'ava';
import { ON_A, ON_B } from '../snapshots.fixture.ts';
import { staysPrimary } from './write-access.ts';

for (const [title, writableIn, assignment, stays] of [
  ['stays the primary if koi has made it writable', '7', ON_A, true],
  ['is a standby after its demotion', '', ON_A, false],
  ['needs a promotion in a new epoch', '6', ON_A, false],
  ['is a standby on another host than the master', '7', ON_B, false],
] as const) {
  test(`a read-only server ${title}`, (t) => t.is(staysPrimary(writableIn, assignment), stays));
}
