// Tables for who can write to a server of MariaDB or MySQL.
import test from 'ava';
import { ON_A, ON_B } from '../../core/synchronous/snapshots.fixture.ts';
import { hasReadOnlyAdmin, staysPrimary } from './write-access.ts';

for (const [title, writableIn, invocation, stays] of [
  ['stays the primary if koi has made it writable', 7, ON_A, true],
  ['is a standby after its demotion', undefined, ON_A, false],
  ['needs a promotion in a new epoch', 6, ON_A, false],
  ['is a standby on another host than the master', 7, ON_B, false],
] as const) {
  test(`a read-only server ${title}`, (t) => t.is(staysPrimary(writableIn, invocation), stays));
}

for (const [title, rights, version, writes] of [
  ['with READ_ONLY ADMIN writes', 1n << 33n, 101_119n, true],
  ['with all rights writes', 2n ** 64n - 1n, 0n, true],
  ['with SUPER from before 10.11 writes', 1n << 15n, 100_611n, true],
  ['with all other rights does not write', 2n ** 39n - 1n - 2n ** 33n, 101_119n, false],
] as const) {
  test(`a role ${title} to a standby`, (t) => t.is(hasReadOnlyAdmin({ rights, version }), writes));
}
