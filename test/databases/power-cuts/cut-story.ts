// Collects stories with a power cut. A test file imports some, and plays them with the production code, or with the
// mutants that lack a sync.
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  type Missing,
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import type { Edit } from '../../sim/mutants/mutant.ts';
import { LoopDisk } from './loop-disk.ts';

export const NEEDS = [
  missingRoot(),
  missingNamespaces('mount'),
  existsSync('/dev/loop-control') ? undefined : 'loop devices',
  missingProgram('mkfs.ext4', 'e2fsprogs'),
  missingProgram('perl'),
];

/** So often a test may try to lose what nobody has synced. */
export const PLAYS_MAX = 3;

export const test = skipIfMissing(anyTest.serial, ...NEEDS);

interface CutMutant<Found> {
  readonly edits: readonly Edit[];
  /** Exactly what it leaves, so that a story that fails for another reason proves nothing. */
  readonly leaves: Found;
}

export interface CutStory<Found> {
  /** What it needs besides disks. */
  readonly needs?: readonly Missing[];
  /** Resolves with what is there after the cut. */
  play(t: ExecutionContext, edits: readonly Edit[]): Promise<Found>;
  readonly survives: Found;
  readonly mutants: Readonly<Record<string, CutMutant<Found>>>;
}

const stories: (CutStory<unknown> & { readonly title: string })[] = [];

export function cutStory<Found>(title: string, story: CutStory<Found>): void {
  stories.push({ title, ...story });
}

/** Declares a test for each story so far. It is played once. */
export function testProductionCode(): void {
  for (const { title, needs = [], play, survives } of stories) {
    const test = skipIfMissing(anyTest.serial, ...NEEDS, ...needs);
    test(title, async (t) => {
      t.deepEqual(await play(t, []), survives);
    });
  }
}

/** Declares a test for each mutant of the stories so far. */
export function testMutants(): void {
  for (const { title, needs = [], play, survives, mutants } of stories) {
    const test = skipIfMissing(anyTest.serial, ...NEEDS, ...needs);
    for (const [name, mutant] of Object.entries(mutants)) {
      test(`${title}: this fails ${name}`, async (t) => {
        t.notDeepEqual(mutant.leaves, survives);
        await playMutant(t, play, mutant);
      });
    }
  }
}

/**
 * The kernel may write at any time what nobody has synced: when the machine has many unwritten pages, or when any
 * program calls sync(2). So a mutant may need another play to show its damage. The production code has only one.
 */
export async function playMutant<Found>(
  t: ExecutionContext,
  play: CutStory<Found>['play'],
  { edits, leaves }: CutMutant<Found>,
): Promise<void> {
  for (let count = 1; ; count += 1) {
    let isRepeated = false;
    // An attempt has teardowns of its own, so its servers end before the next one.
    const attempt = await t.try(async (t) => {
      const found = await play(t, edits);
      const mayRepeat = count < PLAYS_MAX && !isDeepStrictEqual(found, leaves);
      if (!mayRepeat) return void t.deepEqual(found, leaves);
      isRepeated = true;
      t.log(`play ${count} has left`, found);
      // The last play has the assertion. This one must pass, so that its commit reports only errors of its teardowns.
      t.pass();
    });
    attempt.commit();
    if (!isRepeated) return;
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
