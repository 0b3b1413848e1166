// Tests that a power cut does not damage a copy of a primary, for which koi removes the old data. The real agent makes
// the copy of a real server.
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import type { ExecutionContext } from 'ava';
import { namesIn, textOf } from '../../../services/agent/src/io/owned-files.ts';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import type { ReplicatedTrial, ServerFiles } from '../../programs/agents/replicated-trial.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { MysqlTrial } from '../mysql-family/mysql-trial.ts';
import type { ServerKind } from '../mysql-family/server-kind.ts';
import { asPostgres, BIN } from '../postgresql/postgres-files.ts';
import { PostgresTrial } from '../postgresql/postgres-trial.ts';
import { cutStory, diskFor, folderFor } from './cut-story.ts';
import { installEdited } from './edited-koi.ts';
import { type Condition, conditionOf, contentsOf } from './file-contents.ts';
import type { LoopDisk } from './loop-disk.ts';

type Trial = ReplicatedTrial<ServerFiles>;

const agent = (file: string) => editorOf(`services/agent/src/${file}`);
const copyData = agent('postgresql/steps/copy-data.ts');

/** Stands in for `sync`, and halts the agent while it moves a copy into its place. */
const HALTING_SYNC = `#!/bin/sh
if [ -d "$2/koi.rest" ]; then : >"$2/../halted"; exec sleep 600; fi
exec /bin/sync "$@"
`;

/** Returns the variable with which a host runs this agent with the edits. */
async function editedAgent(t: ExecutionContext, name: string, edits: readonly Edit[]) {
  const folder = folderFor(t);
  await installEdited(folder, ['agent'], edits);
  return `KOI_AGENT=${folder}/agents/${name}`;
}

function haltingPath(t: ExecutionContext): string {
  const folder = folderFor(t);
  writeFileSync(join(folder, 'sync'), HALTING_SYNC, { mode: 0o755 });
  return `PATH=${folder}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;
}

/** The server's log is on the disk, which is about to lose it. */
function cutPowerOfB(trial: Trial): void {
  trial.cutPower('b');
  const log = textOf(trial.logFileOf('b')) ?? '';
  keepText(join(basename(trial.files.folder), 'b/before-cuts.log'), `${log}--- power cut\n`);
}

/** Puts a directory of b on a disk of its own, with its owner and its files. */
function moveToDisk(t: ExecutionContext, trial: Trial, directory: string): LoopDisk {
  const aside = join(folderFor(t), 'aside');
  execFileSync('cp', ['-a', directory, aside]);
  const disk = diskFor(t, directory);
  t.teardown(() => cutPowerOfB(trial));
  execFileSync('cp', ['-a', '-T', aside, directory]);
  disk.settle();
  return disk;
}

/** Cuts b's power when its old data are gone, and the files of the copy have only begun to take their place. */
async function cutHalfPlaced(trial: Trial, disk: LoopDisk): Promise<Condition> {
  const data = join(disk.path, 'data');
  await trial.until('b places its copy', () => existsSync(join(disk.path, 'halted')), ['a', 'b']);
  cutPowerOfB(trial);
  const before = contentsOf(data);
  disk.commitJournal();
  disk.cutAndRestart();
  return conditionOf(data, before);
}

function copiesOf(trial: Trial): number {
  return trial.said('b').split('copies all data').length - 1;
}

async function postgresPrimary(t: ExecutionContext): Promise<PostgresTrial> {
  const trial = await PostgresTrial.openFor(t);
  trial.files.copyTemplate('a');
  trial.run('a', 'start');
  trial.mustPromote('a');
  trial.sql('a', 'create table deed (text text)');
  trial.write('a', 'copied');
  return trial;
}

export function postgresCopyStories(): void {
  cutStory<Condition>('PostgreSQL: a copy survives from the moment that the old data go', {
    needs: [missingNetwork()],
    async play(t, edits) {
      const trial = await postgresPrimary(t);
      const disk = moveToDisk(t, trial, trial.fileOf('b', ''));
      trial.enter('b', ['env', await editedAgent(t, 'postgresql', edits), haltingPath(t)]);
      const condition = await cutHalfPlaced(trial, disk);
      if (condition === 'damaged') return condition;
      trial.enter('b');
      await trial.untilFollows('b');
      t.deepEqual([trial.rows('b'), copiesOf(trial)], ['copied', 1]);
      return condition;
    },
    survives: 'whole',
    mutants: {
      'if pg_basebackup does not sync': {
        edits: [copyData("'-c', 'fast',", "'-c', 'fast', '--no-sync',")],
        leaves: 'damaged',
      },
    },
  });

  // Here a sync of the mark says nothing about the data, and the data from before koi move to another file system.
  cutStory<Record<'copy' | 'kept', Condition>>(
    'PostgreSQL: in a mount point, a copy and the old data survive',
    {
      needs: [missingNetwork()],
      async play(t, edits) {
        const trial = await postgresPrimary(t);
        const data = trial.fileOf('b', 'data');
        const outer = moveToDisk(t, trial, dirname(data));
        asPostgres(`${BIN}/initdb`, '--no-sync', data);
        const own = contentsOf(data);
        const inner = moveToDisk(t, trial, data);
        outer.settle();
        trial.enter('b', ['env', await editedAgent(t, 'postgresql', edits)]);
        await trial.until('b copies', () => copiesOf(trial) > 0, ['a', 'b']);
        // Without a further call, the agent starts no server that would change the copy.
        const isMarked = () => textOf(`${data}.koi`)?.startsWith('good') === true;
        await trial.until('b has its copy', isMarked, []);
        cutPowerOfB(trial);
        const copy = contentsOf(data);
        outer.commitJournal();
        for (const disk of [inner, outer]) disk.cutPower();
        for (const disk of [outer, inner]) disk.powerOn();
        t.true(isMarked());
        const kept = namesIn(outer.path).find((name) => name.startsWith('data.before-koi.'));
        return {
          copy: conditionOf(data, copy),
          kept: conditionOf(join(outer.path, `${kept}`), own),
        };
      },
      survives: { copy: 'whole', kept: 'whole' },
      mutants: {
        'without the last sync of the copy': {
          edits: [
            agent('io/data-directory.ts')(
              'rmdir(rest);\n  await syncFileSystems([data]);',
              'rmdir(rest);',
            ),
          ],
          leaves: { copy: 'damaged', kept: 'whole' },
        },
        'without the sync of the old data': {
          edits: [copyData('await syncFileSystems([kept]);', '')],
          leaves: { copy: 'whole', kept: 'damaged' },
        },
      },
    },
  );
}

async function playMysql(t: ExecutionContext, kind: ServerKind, edits: readonly Edit[]) {
  const trial = await MysqlTrial.openFor(t, kind);
  trial.run('a', 'start');
  trial.mustPromote('a');
  trial.sql('a', 'create database shop; create table shop.deed (text varchar(100) primary key)');
  trial.write('a', 'copied');
  const disk = moveToDisk(t, trial, join(trial.files.folder, 'b'));
  trial.enter('b', ['env', await editedAgent(t, kind.agent, edits), haltingPath(t)]);
  const condition = await cutHalfPlaced(trial, disk);
  if (condition === 'damaged') return condition;
  trial.enter('b');
  await trial.untilInStep('a', 'b');
  t.deepEqual([trial.rows('b'), copiesOf(trial)], ['copied', 1]);
  return condition;
}

export function mysqlCopyStory(kind: ServerKind): void {
  cutStory<Condition>(`${kind.name}: a copy survives from the moment that the old data go`, {
    needs: [kind.missing],
    play: (t, edits) => playMysql(t, kind, edits),
    survives: 'whole',
    mutants: {
      'without the sync of the copy': {
        edits: [agent('mysql/steps/copy-data.ts')('await syncFileSystems([copy]);', '')],
        leaves: 'damaged',
      },
    },
  });
}
