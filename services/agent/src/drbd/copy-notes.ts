// Stores what a host knows about its copy of a volume on the system disk. The scripts in agents/drbd write here too.
import { mkdirSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { volumeStateOf } from '@koi/lib/services/drbd-volume';
import {
  createDurably,
  namesIn,
  removeDurably,
  replaceDurably,
  textOf,
} from '../io/owned-files.ts';
import { type FoundDisk, MARKS, type Mark, type MarkChanges } from './core/marks.ts';

export class CopyNotes {
  readonly folder: string;

  constructor(volume: string) {
    this.folder = volumeStateOf(volume);
  }

  get marks(): readonly Mark[] {
    const names = namesIn(this.folder);
    return MARKS.filter((mark) => names.includes(mark));
  }

  /** The time at which the disk failed. Empty if it has not failed, even if it is stale for another reason. */
  get failedAt(): string {
    const text = textOf(`${this.folder}/stale`) ?? textOf(`${this.folder}/failed`);
    return /^[\d-]+ [\d:.]+ UTC$/m.exec(text ?? '')?.[0] ?? '';
  }

  /** Creates the directory of the notes, and syncs it so that it survives a power cut. */
  async create(): Promise<void> {
    const first = mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    if (first === undefined) return;
    for (const created of new Set([this.folder, first])) await syncPath(dirname(created));
  }

  async change(changes: MarkChanges): Promise<void> {
    for (const [mark, isSet] of Object.entries(changes))
      await (isSet ? createDurably : removeDurably)(`${this.folder}/${mark}`);
  }

  /** Turns the mark `stale` into `failed`, which keeps the time of the failure. */
  async offerFailedDisk(): Promise<void> {
    await rename(`${this.folder}/stale`, `${this.folder}/failed`);
    await syncPath(this.folder);
  }

  /** V12: compares the disk's first block with the one that was saved when the disk was last at rest. */
  compareFirstBlock(block: Buffer): FoundDisk['firstBlock'] {
    const noted = textOf(`${this.folder}/first-block`, 'latin1');
    if (noted === undefined) return 'unknown';
    return noted === block.toString('latin1') ? 'same' : 'changed';
  }

  async noteFirstBlock(block: Buffer): Promise<void> {
    if (this.compareFirstBlock(block) === 'same') return;
    await replaceDurably(`${this.folder}/first-block`, block.toString('latin1'));
  }
}
