// Tests that the small files by which agents know their data are on disk as soon as an agent relies on them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import type { Mark } from '../../../services/agent/src/core/facts/mark.ts';
import { markIn } from '../../../services/agent/src/core/stored/mark-text.ts';
import type * as MarkFile from '../../../services/agent/src/io/mark-file.ts';
import { textOf } from '../../../services/agent/src/io/owned-files.ts';
import type { MysqlInstance } from '../../../services/agent/src/mysql/server/instance.ts';
import type * as ReplayPause from '../../../services/agent/src/mysql/server/replay-pause.ts';
import type * as HoldFile from '../../../services/agent/src/postgresql/server/hold-file.ts';
import type { Instance } from '../../../services/agent/src/postgresql/server/instance.ts';
import type * as Slots from '../../../services/agent/src/postgresql/steps/slots.ts';
import { STANDALONE_TASK } from '../../../services/agent/src/postgresql/upgrade/upgraded-host.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { cutStory, diskFor } from './cut-story.ts';
import { editedSources, loadEdited, NO_FILE_SYNC, NO_RENAME_SYNC } from './edited-koi.ts';

const AGENT = 'services/agent/src';
const ROOT_STEPS = 'agents/resident/root-steps';
const [owned, rootSteps] = [editorOf(`${AGENT}/io/owned-files.ts`), editorOf(ROOT_STEPS)];

const NO_REMOVAL_SYNC = owned('if (existsSync(dirname(file))) await syncPath(dirname(file));', '');

/** Cuts the power after each change, and resolves with the texts that the file has then. */
async function textsAfter(
  t: ExecutionContext,
  file: string,
  changes: readonly ((data: string) => Promise<void> | void)[],
): Promise<readonly (string | undefined)[]> {
  const disk = diskFor(t);
  const data = join(disk.path, 'data');
  mkdirSync(data);
  disk.settle();
  const texts: (string | undefined)[] = [];
  for (const change of changes) {
    await change(data);
    disk.cutAndRestart();
    texts.push(textOf(join(disk.path, file)));
  }
  return texts;
}

const MARKS: readonly Mark[] = [
  { state: 'good', role: 'primary' },
  { state: 'broken' },
  { state: 'none' },
];
const MARK_TEXTS = ['good\nprimary\n', 'broken\n', undefined];
const NEVER_THERE = [undefined, undefined, undefined];
const NEVER_REMOVED = ['good\nprimary\n', 'broken\n', 'broken\n'];

cutStory<readonly (string | undefined)[]>('a mark survives, and so does its removal', {
  async play(t, edits) {
    const { writeMark } = await loadEdited<typeof MarkFile>(`${AGENT}/io/mark-file.ts`, edits);
    const changes = MARKS.map((mark) => (data: string) => writeMark(data, mark, STANDALONE_TASK));
    return await textsAfter(t, 'data.koi', changes);
  },
  survives: MARK_TEXTS,
  mutants: {
    'without the sync of the file': { edits: [NO_FILE_SYNC], leaves: ['', '', undefined] },
    'without the sync after the rename': { edits: [NO_RENAME_SYNC], leaves: NEVER_THERE },
    'without the sync after the removal': { edits: [NO_REMOVAL_SYNC], leaves: NEVER_REMOVED },
  },
});

function writeMarkAsRoot(data: string, { state, role }: Mark, edits: readonly Edit[]): void {
  const steps = editedSources(edits).get(ROOT_STEPS) ?? readFileSync(join(ROOT, ROOT_STEPS));
  // Each agent defines these.
  const around = `say() { echo "$1"; }; may_hold_data() { true; }; as_owner() { runuser -u nobody -- "$@"; }`;
  const script = `${around}\n${steps}\ntake_root_step write-mark "$@"`;
  const env = { ...process.env, KOI_AGENT: join(ROOT, 'agents/postgresql') };
  execFileSync('bash', ['-c', script, 'root-step', data, state, role ?? ''], { env });
}

cutStory<readonly (string | undefined)[]>('a mark that root writes survives, and its removal', {
  play(t, edits) {
    const changes = MARKS.map((mark) => (data: string) => writeMarkAsRoot(data, mark, edits));
    return textsAfter(t, 'data.koi', changes);
  },
  survives: MARK_TEXTS,
  mutants: {
    'without the sync of the file': {
      edits: [rootSteps(' && sync "./$1.koi-new"', '')],
      leaves: ['', '', undefined],
    },
    'without the sync after the rename': {
      edits: [rootSteps('"./$1" && sync .', '"./$1"')],
      leaves: NEVER_THERE,
    },
    'without the sync after the removal': {
      edits: [rootSteps('.koi" && sync .', '.koi"')],
      leaves: NEVER_REMOVED,
    },
  },
});

/** Leaves no room for a further file with any text. */
function fillDiskOf(data: string): void {
  const script =
    'cd "$1"; cat /dev/zero >log; sync -f .; for n in {1..9999}; do echo >$n || break; done; sync -f .';
  execFileSync('bash', ['-c', script, 'fill', data], { stdio: 'ignore' });
}

cutStory<readonly Mark[]>('a mark that is written to a full disk survives, also one of root', {
  async play(t, edits) {
    const code = await loadEdited<typeof MarkFile>(`${AGENT}/io/mark-file.ts`, edits);
    const texts = await textsAfter(t, 'data.koi', [
      (data) =>
        code.writeMark(data, { state: 'good', role: 'primary', history: 12 }, STANDALONE_TASK),
      async (data) => {
        fillDiskOf(data);
        await code.writeMark(data, { state: 'good', role: 'standby' }, STANDALONE_TASK);
      },
      (data) => writeMarkAsRoot(data, { state: 'broken' }, edits),
    ]);
    return texts.slice(1).map(markIn);
  },
  survives: [{ state: 'good', role: 'standby' }, { state: 'broken' }],
  mutants: {
    'without the sync in place': {
      edits: [owned('  await syncPath(file);\n', '')],
      leaves: [{ state: 'good', role: 'primary', history: 12 }, { state: 'broken' }],
    },
  },
});

cutStory<readonly (string | undefined)[]>('a hold survives, and so does its removal', {
  async play(t, edits) {
    const code = await loadEdited<typeof HoldFile>(
      `${AGENT}/postgresql/server/hold-file.ts`,
      edits,
    );
    const hold = (data: string) => code.writeHold(data, 'held', 'why');
    return await textsAfter(t, 'data.koi-hold', [hold, code.removeHold]);
  },
  survives: ['held\nwhy\n', undefined],
  mutants: {},
});

/** These steps use nothing else of a server. */
function serverIn<Server extends Instance | MysqlInstance>(data: string): Server {
  return { inData: (name: string) => join(data, name) } as Server;
}

cutStory<readonly (string | undefined)[]>('the pause of a read replica survives, and its end', {
  async play(t, edits) {
    const file = `${AGENT}/mysql/server/replay-pause.ts`;
    const { notePause } = await loadEdited<typeof ReplayPause>(file, edits);
    const changes = [true, false].map((isSo) => (data: string) => notePause(serverIn(data), isSo));
    return await textsAfter(t, 'data/koi.paused', changes);
  },
  survives: ['', undefined],
  mutants: {},
});

// Without the list, koi would drop these slots as those of an old primary.
cutStory<readonly (string | undefined)[]>('the list of the slots that a standby had survives', {
  async play(t, edits) {
    const code = await loadEdited<typeof Slots>(`${AGENT}/postgresql/steps/slots.ts`, edits);
    const list = (data: string) => {
      mkdirSync(join(data, 'pg_replslot/reports'), { recursive: true });
      return code.recordStandingSlots(serverIn(data));
    };
    return await textsAfter(t, `data/${code.STANDING_SLOTS}`, [list]);
  },
  survives: ['reports'],
  mutants: {},
});
