// Declares a story with a power cut: one test with the production code, and one for each mutant that lacks a sync.
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Missing,
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import type { Edit } from '../sim/mutants/mutant.ts';
import { LoopDisk } from './loop-disk.ts';

const NEEDS = [
  missingRoot(),
  missingNamespaces('mount'),
  existsSync('/dev/loop-control') ? undefined : 'loop devices',
  missingProgram('mkfs.ext4', 'e2fsprogs'),
  missingProgram('perl'),
];

export const test = skipIfMissing(anyTest.serial, ...NEEDS);

export interface CutStory<Found> {
  /** What it needs besides disks. */
  readonly needs?: readonly Missing[];
  /** Resolves with what is there after the cut. */
  play(t: ExecutionContext, edits: readonly Edit[]): Promise<Found>;
  readonly survives: Found;
  /** Each names exactly what it leaves, so that a story that fails for another reason proves nothing. */
  readonly mutants: Readonly<Record<string, { edits: readonly Edit[]; leaves: Found }>>;
}

export function cutStory<Found>(title: string, story: CutStory<Found>): void {
  const { needs = [], play, survives, mutants } = story;
  const test = skipIfMissing(anyTest.serial, ...NEEDS, ...needs);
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

export function diskFor(t: ExecutionContext, path = folderFor(t)): LoopDisk {
  const disk = new LoopDisk(path);
  t.teardown(() => disk.remove());
  return disk;
}
