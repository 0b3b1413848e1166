// Tests when a disk counts as full or nearly full, and what its check says.
import test from 'ava';
import type { Room } from '../facts/check.ts';
import { type DiskUsage, leastRoom, roomChecks, roomOf, shortageFor } from './disk-room.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];

function disk(size: number, freeBytes: number, freeInodes = 1_000): DiskUsage {
  return { directory: '/db', usedBytes: size - freeBytes, freeBytes, inodes: 1_000, freeInodes };
}

test('a disk is nearly full below a tenth, and a large one below 50 GiB', (t) => {
  t.is(roomOf(disk(100 * GIB, 11 * GIB)).level, 'enough');
  t.is(roomOf(disk(100 * GIB, 9 * GIB)).level, 'low');
  t.is(roomOf(disk(9_000 * GIB, 51 * GIB)).level, 'enough');
  t.is(roomOf(disk(9_000 * GIB, 49 * GIB)).level, 'low');
});

test('a disk is nearly full if the next dump would not fit', (t) => {
  t.is(roomOf(disk(100 * GIB, 30 * GIB), undefined, 40 * GIB).level, 'low');
});

test('a job waits for room only on a disk that is full, or nearly full and too small for it', (t) => {
  t.regex(shortageFor(0, disk(100 * GIB, 0)) ?? '', /\/db is full/);
  t.regex(shortageFor(6 * GIB, disk(100 * GIB, 5 * GIB)) ?? '', /\/db is nearly full/);
  t.is(shortageFor(4 * GIB, disk(100 * GIB, 5 * GIB)), undefined);
  t.is(shortageFor(40 * GIB, disk(100 * GIB, 30 * GIB)), undefined);
});

test('a disk is full if a table cannot grow, or no file can be created', (t) => {
  t.like(roomOf(disk(100 * GIB, 3 * MIB)), { level: 'full', lacks: 'space' });
  t.like(roomOf(disk(100 * GIB, 50 * GIB, 0)), { level: 'full', lacks: 'inodes' });
  t.like(roomOf(disk(100 * GIB, 50 * GIB, 99)), { level: 'low', lacks: 'inodes' });
  t.is(roomOf({ ...disk(0, 0, 0), inodes: 0 }).level, 'enough');
});

test('a shortage keeps its text, and ends when as much is free as that text asks for', (t) => {
  let room: Room | undefined;
  const texts = [9, 11, 5, 14, 15].map((free) => {
    room = roomOf(disk(100 * GIB, free * GIB), room);
    return roomChecks(room, 0)[0]?.text;
  });
  const text =
    'the disk that holds /db is nearly full. Enlarge it, or free up space until 15.0 GiB are free';
  t.deepEqual(texts, [text, text, text, text, '']);
});

test('a nearly full disk only warns, and the fullest disk decides', (t) => {
  const [low, full] = [roomOf(disk(GIB, 50 * MIB)), roomOf({ ...disk(GIB, 0), directory: '/wal' })];
  t.like(roomChecks(low, 0), [{ result: 'warning', prevents: undefined }]);
  const [check] = roomChecks(leastRoom([low, full]), 0);
  t.like(check, { result: 'failed', prevents: 'serving' });
  t.regex(check?.text ?? '', /holds \/wal is full/);
  t.deepEqual(roomChecks(undefined, 0), []);
});
