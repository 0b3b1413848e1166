// Declares a story with a power cut: one test with the production code, and one for each mutant that lacks a sync.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import type { Edit } from '../sim/mutants/mutant.ts';
import { LoopDisk } from './loop-disk.ts';

export const test = skipIfMissing(
  anyTest.serial,
  missingRoot(),
  missingNamespaces('mount'),
  missingProgram('mkfs.ext4', 'e2fsprogs'),
  missingProgram('perl'),
);

export interface CutStory<Found> {
  /** Resolves with what is there after the cut. */
  play(t: ExecutionContext, edits: readonly Edit[]): Promise<Found>;
  readonly survives: Found;
  /** Each names exactly what it leaves, so that a story that fails for another reason proves nothing. */
  readonly mutants: Readonly<Record<string, { edits: readonly Edit[]; leaves: Found }>>;
}

export function cutStory<Found>(title: string, { play, survives, mutants }: CutStory<Found>): void {
  test(title, async (t) => {
    t.deepEqual(await play(t, []), survives);
  });
  for (const [name, { edits, leaves }] of Object.entries(mutants)) {
    test(`${title}: this fails ${name}`, async (t) => {
      t.notDeepEqual(leaves, survives);
      t.deepEqual(await play(t, edits), leaves);
    });
  }
}

/** A folder that every user may enter. It is removed with the test. */
export function folderFor(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-cut-'));
  chmodSync(folder, 0o755);
  t.teardown(() => rmSync(folder, { recursive: true }));
  return folder;
}

export function diskFor(t: ExecutionContext, path = folderFor(t), original?: LoopDisk): LoopDisk {
  const disk = new LoopDisk(path, original);
  t.teardown(() => disk.remove());
  return disk;
}
