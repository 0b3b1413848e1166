// Tests that a host still knows the state of its copy of a mirrored disk. None of this needs DRBD.
import { CopyNotes } from '../../services/agent/src/drbd/copy-notes.ts';
import { StampFile } from '../../services/agent/src/drbd/stamp-file.ts';
import { testFormat } from './fixtures.ts';

const VOLUME = '3f2b8c1e-7a4d-4e69-9c05-d1a6b7e8f901';

testFormat('drbd-notes', {
  f0966d52(t, fixture) {
    const { folder } = new CopyNotes(VOLUME);
    const notes = Object.assign(new CopyNotes(VOLUME), { folder: fixture.path(folder) });
    t.deepEqual(notes.marks, ['stale', 'unverified', 'was-standby']);
    for (const mark of notes.marks) t.is(fixture.text(folder, mark), '');
    // This release has noted neither the time of a failure nor the disk's first block.
    t.is(notes.failedAt, '');
    t.is(notes.compareFirstBlock(Buffer.alloc(4096)), 'unknown');
  },
});

testFormat('drbd-stamp', {
  async f0966d52(t, fixture) {
    // The file is the block that a host reads from its disk.
    const device = fixture.path('lost+found/koi-stamp');
    const stamp = new StampFile({ volume: VOLUME, device, directory: '', minor: 0 }, t.fail);
    await stamp.read(0, 60_000);
    t.like(stamp.facts, { last: { epoch: 4, count: 2 }, readFailure: undefined });
  },
});
