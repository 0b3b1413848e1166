// Tests what the records of the elector and of the runner are worth after a power cut.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type * as RecordFile from '../../../services/elector/src/io/record-file.ts';
import { LOST_RECORD } from '../../../services/runner/src/core/facts/record.ts';
import type * as RecordStore from '../../../services/runner/src/io/record-store.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { cutStory, diskFor } from './cut-story.ts';
import { loadEdited, NO_FILE_SYNC, NO_RENAME_SYNC } from './edited-koi.ts';

const ELECTOR = 'services/elector/src/io/record-file.ts';
const RUNNER = 'services/runner/src/io/record-store.ts';
const [elector, runner] = [editorOf(ELECTOR), editorOf(RUNNER)];

const FIRST_VOTE = { grantedTerm: 1, grantedTo: 'a', charter: undefined };
const SECOND_VOTE = { grantedTerm: 2, grantedTo: 'b', charter: undefined };

async function electorWithVote(t: ExecutionContext, edits: readonly Edit[]) {
  const [disk, code] = [diskFor(t), await loadEdited<typeof RecordFile>(ELECTOR, edits)];
  await code.writeRecord(disk.path, FIRST_VOTE);
  disk.settle();
  const voteAfterCut = () => {
    disk.cutAndRestart();
    return code.readRecord(disk.path).then(
      ({ grantedTerm, grantedTo }) => `${grantedTo} in term ${grantedTerm}`,
      (error: Error) => error.name,
    );
  };
  return { disk, code, voteAfterCut };
}

cutStory('C3: a vote that the elector has stored survives', {
  async play(t, edits) {
    const { disk, code, voteAfterCut } = await electorWithVote(t, edits);
    const told = await new Promise((feed) => {
      new code.RecordFile(disk.path, feed).persist(7, SECOND_VOTE);
    });
    t.deepEqual(told, { kind: 'persisted', number: 7 });
    return await voteAfterCut();
  },
  survives: 'b in term 2',
  mutants: {
    'without the sync of the file': {
      edits: [NO_FILE_SYNC],
      leaves: 'DamagedRecordError',
    },
    'without the sync of the directory': {
      edits: [NO_RENAME_SYNC],
      leaves: 'a in term 1',
    },
  },
});

cutStory('C3: a vote that the elector has read survives, even if its writer was killed early', {
  async play(t, edits) {
    const { disk, code, voteAfterCut } = await electorWithVote(t, edits);
    const file = join(disk.path, code.RECORD_FILE);
    writeFileSync(`${file}.new`, code.encodeRecord(SECOND_VOTE), { flush: true });
    renameSync(`${file}.new`, file);
    t.like(await code.readRecord(disk.path), { grantedTo: 'b' });
    return await voteAfterCut();
  },
  survives: 'b in term 2',
  mutants: {
    'without the sync at the start': {
      edits: [elector('relies on it.\n  await syncPath(directory);', '')],
      leaves: 'a in term 1',
    },
  },
});

// The runner syncs nothing, on purpose. So a cut can leave any earlier record, or an empty one.
cutStory('M6: the runner takes no lease from whatever is left of its record', {
  async play(t, edits) {
    const [disk, code] = [diskFor(t), await loadEdited<typeof RecordStore>(RUNNER, edits)];
    const { lost: _, ...idle } = LOST_RECORD;
    const master = { ...idle, lease: { ...idle.lease, epoch: 5, leaseEnd: 9_000 } };
    const foundAfter = (name: string, beforeCut: (keep: () => void) => void) => {
      const directory = join(disk.path, name);
      mkdirSync(directory);
      disk.settle();
      const storeOf = (boot: string) =>
        new code.RecordStore(directory, { now: () => 0, uptime: () => 0, boot });
      beforeCut(() => storeOf('first').keep(master));
      disk.cutAndRestart();
      const { record } = storeOf('second').read();
      if (record === undefined) return 'nothing runs';
      return record.lost ? 'anything may run' : `the lease of epoch ${record.lease.epoch}`;
    };
    return {
      missing: foundAfter('missing', (keep) => keep()),
      emptyWithItsWitness: foundAfter('both', (keep) => {
        keep();
        disk.commitJournal();
      }),
      empty: foundAfter('empty', (keep) => {
        keep();
        disk.settle();
        keep();
        disk.commitJournal();
      }),
      whole: foundAfter('whole', (keep) => {
        keep();
        disk.settle();
      }),
    };
  },
  survives: {
    missing: 'nothing runs',
    emptyWithItsWitness: 'anything may run',
    empty: 'nothing runs',
    whole: 'nothing runs',
  },
  mutants: {
    'without the comparison of boots': {
      edits: [runner('found.boot !== this.#clocks.boot', 'false')],
      leaves: {
        missing: 'nothing runs',
        emptyWithItsWitness: 'anything may run',
        empty: 'nothing runs',
        whole: 'the lease of epoch 5',
      },
    },
  },
});
