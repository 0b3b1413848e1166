// Tests that each step of a major upgrade is on disk when the host answers, since the next step relies on it.
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { type Upgrade, UpgradeAnswer, type UpgradeStep } from '@koi/lib/services/major-upgrade';
import { parseMessage } from '@koi/lib/terminal/json-message';
import anyTest from 'ava';
import { placesText } from '../../../services/agent/src/postgresql/server/places.ts';
import { editorOf } from '../../sim/mutants/mutant.ts';
import {
  type CutStory,
  cutStory,
  folderFor,
  PLAYS_MAX,
  testMutants,
  testProductionCode,
} from './cut-story.ts';
import { NO_FILE_SYNC, NO_RENAME_SYNC } from './edited-koi.ts';
import {
  type DiskName,
  installSetup,
  NEXT_PROGRAMS,
  OLD_PROGRAMS,
  ThreeDiskHost,
} from './three-disk-host.ts';

const needs = [
  ...[OLD_PROGRAMS, NEXT_PROGRAMS].map((bin) =>
    existsSync(bin) ? undefined : `PostgreSQL in ${bin}`,
  ),
  missingProgram('openssl'),
];

const upgradeFile = (file: string) => editorOf(`services/agent/src/postgresql/upgrade/${file}`);

const ROWS = "select string_agg(text, ' ' order by text) from deed";

const cleanUps: (() => void)[] = [];
anyTest.after.always(() => {
  for (const cleanUp of cleanUps.toReversed()) cleanUp();
});

function answerIn(output: Buffer): UpgradeAnswer {
  return parseMessage(UpgradeAnswer, output.toString(), 'the answer');
}

/** The key belongs to root and the group postgres, as PostgreSQL allows. postgres cannot read the earlier key. */
function addCertificate(configuration: string): void {
  const script = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db -keyout key -out crt
    install -m 600 key earlier-key && chgrp postgres key && chmod 640 key`;
  execFileSync('sh', ['-ec', script], { cwd: configuration, stdio: 'pipe' });
  appendFileSync(
    join(configuration, 'postgresql.conf'),
    `ssl = on\r\nSSL_Key_File '${configuration}/key'\r\nssl_cert_file = '../../../etc/postgresql/17/main/crt'\r\n`,
  );
  execFileSync('sync', ['-f', configuration]);
}

/** A primary and its standby, and the plan of their upgrade. */
async function openHosts() {
  const folder = mkdtempSync(join(tmpdir(), 'koi-cut-'));
  chmodSync(folder, 0o755);
  cleanUps.push(() => rmSync(folder, { recursive: true }));
  const setup = await installSetup(join(folder, 'koi'), []);
  const said = execFileSync(`${NEXT_PROGRAMS}/postgres`, ['--version'], { encoding: 'utf8' });
  const version = Number(/\d+/.exec(said)?.[0]);
  const open = (name: string, primary?: ThreeDiskHost) => {
    const host = new ThreeDiskHost(folder, name);
    cleanUps.push(() => host.remove());
    host.create(primary);
    host.start();
    const question = { version, programs: NEXT_PROGRAMS, isPrimary: false };
    const { move } = answerIn(host.request(setup, { step: 'check-converted', ...question }));
    if (move === undefined) throw new Error(`${name} has planned no move`);
    addCertificate(move.old.configuration);
    return [host, move] as const;
  };
  const [a, ofA] = open('a');
  a.sql("create table deed as select 'early' as text");
  const [b, ofB] = open('b', a);
  const roles = { primary: 'a', wayBack: '', inSync: ['a', 'b'], moves: { a: ofA, b: ofB } };
  const begun: Upgrade = { number: 1, stage: 'begun', version, service: 'db', ...roles };
  return { setup, a, b, begun, moves: roles.moves };
}

/** One whole upgrade, with a cut after each step. The other stories begin at its moments. */
async function playCourse() {
  const { setup, a, b, begun, moves } = await openHosts();
  const after = (host: ThreeDiskHost, step: UpgradeStep, upgrade: Upgrade, input?: Buffer) => {
    const { end } = answerIn(host.take(setup, step, upgrade, input));
    return { end, goBack: host.cutAndSave() };
  };
  const [untouchedA, untouchedB] = [a.cutAndSave(), b.cutAndSave()];
  a.start();
  after(a, 'prepare', begun);
  for (const host of [a, b]) host.start();
  after(b, 'prepare', begun);
  after(a, 'hold', begun);
  for (const host of [a, b]) host.start();
  a.sql("insert into deed values ('late')");
  const streams = () => a.sql('select state from pg_stat_replication') === 'streaming';
  await until(streams, { what: 'b follows a', every: 100 });
  a.stop('fast');
  const stoppedA = after(a, 'stop', begun);
  const stopped: Upgrade = { ...begun, end: stoppedA.end };
  const stoppedB = after(b, 'stop', stopped);
  const convertedA = after(a, 'convert', stopped);
  const patch = a.take(setup, 'pack', stopped);
  const linkedB = after(b, 'link', stopped, patch);
  const opened: Upgrade = { ...stopped, stage: 'open', openedAt: 'today' };
  const [openA] = [after(a, 'open', opened), after(b, 'open', opened)];
  const found = [a, b].map((host) => {
    host.start();
    return `${host.sql(ROWS)} in ${Number.parseInt(host.sql('show server_version'), 10)}`;
  });
  const moments = { untouchedA, untouchedB, stoppedA, stoppedB, convertedA, linkedB, openA };
  return { setup, a, b, moves, begun, stopped, opened, patch, found, ...moments };
}

type Course = Awaited<ReturnType<typeof playCourse>>;

let played: Promise<Course> | undefined;

function course(): Promise<Course> {
  played ??= playCourse();
  return played;
}

cutStory('an upgrade with a cut after each step keeps all rows', {
  needs,
  async play() {
    const { found, begun } = await course();
    return found.map((text) => text.replace(`in ${begun.version}`, 'in the new version'));
  },
  survives: ['early late in the new version', 'early late in the new version'],
  mutants: {},
});

// The new data share their tables with the old ones by then, and nothing of them is synced.
cutStory('a cut late in the conversion leaves the way back open', {
  needs,
  async play(t) {
    const { setup, a, stoppedA, stopped } = await course();
    const halt = upgradeFile('convert-data.ts')(
      'await syncHost(host);',
      "throw new Error('halted');",
    );
    const halting = await installSetup(folderFor(t), [halt]);
    let damaged: readonly string[] = [];
    // The way back is tried once, but it needs a loss on both disks, and the kernel may have written in time.
    for (let count = 0; count < PLAYS_MAX && damaged.length < 2; count += 1) {
      stoppedA.goBack();
      t.throws(() => a.take(halting, 'convert', stopped), { message: /^halted$/m });
      a.commitJournals();
      damaged = a.cutAndRestart();
    }
    t.deepEqual(damaged, ['data', 'wal']);
    a.take(setup, 'undo', stopped);
    a.start();
    return a.sql(ROWS);
  },
  survives: 'early late',
  mutants: {},
});

// Its standby may be gone, so these data must be good for a promotion.
cutStory('the old primary takes writes again after its conversion', {
  needs,
  async play() {
    const { setup, a, convertedA, stopped, moves } = await course();
    convertedA.goBack();
    a.take(setup, 'release', { ...stopped, stage: 'released' });
    a.cutAndRestart();
    a.start();
    a.sql("insert into deed values ('next')");
    const { data } = moves.a.old;
    return [a.sql(ROWS), readFileSync(`${data}.koi`, 'utf8'), existsSync(`${data}.koi-hold`)];
  },
  survives: ['early late next', 'good\n', false],
  mutants: {},
});

cutStory('the end of an upgrade removes all that a real server has made, and nothing else', {
  needs,
  async play() {
    const { setup, a, openA, opened, moves } = await course();
    const { old, next } = moves.a;
    openA.goBack();
    writeFileSync(join(old.data, 'base/dump.sql'), '');
    writeFileSync(join(a.record, 'places'), placesText({ ...next, unit: '' }));
    a.take(setup, 'clean', { ...opened, stage: 'finishing' });
    a.start();
    const left = [old.data, old.configuration].flatMap((one) =>
      readdirSync(one, { recursive: true, encoding: 'utf8' }),
    );
    return [a.sql(ROWS), ...left.toSorted()];
  },
  survives: ['early late', 'base', 'base/dump.sql', 'crt', 'earlier-key', 'key'],
  mutants: {},
});

/** `take` takes one step, and returns its host. No disk may lose anything of that. */
function stepStory(
  title: string,
  take: (course: Course, setup: string) => ThreeDiskHost,
  mutants: CutStory<readonly DiskName[]>['mutants'],
): void {
  cutStory<readonly DiskName[]>(`${title} survives`, {
    needs,
    async play(t, edits) {
      const whole = await course();
      const setup = edits.length === 0 ? whole.setup : await installSetup(folderFor(t), edits);
      return take(whole, setup).cutAndRestart();
    },
    survives: [],
    mutants,
  });
}

stepStory(
  'the stored stage',
  ({ a, convertedA, opened }, setup) => {
    convertedA.goBack();
    a.take(setup, 'note', opened);
    return a;
  },
  {
    'without the sync of the file': {
      edits: [NO_FILE_SYNC],
      leaves: ['etc'],
    },
    'without the sync of its directory': {
      edits: [NO_RENAME_SYNC],
      leaves: ['etc'],
    },
  },
);

stepStory(
  'the preparation',
  ({ a, untouchedA, begun }, setup) => {
    untouchedA();
    a.start();
    a.take(setup, 'prepare', begun);
    return a;
  },
  {
    'without its sync': {
      edits: [upgradeFile('upgrade-request.ts')('await syncHost(host);', '')],
      leaves: ['etc', 'data'],
    },
  },
);

stepStory(
  'the conversion of the primary',
  ({ a, stoppedA, stopped }, setup) => {
    stoppedA.goBack();
    a.take(setup, 'convert', stopped);
    return a;
  },
  {
    'without its sync': {
      edits: [upgradeFile('convert-data.ts')('await syncHost(host);', '')],
      leaves: ['data', 'wal'],
    },
  },
);

stepStory(
  'the conversion of a standby',
  ({ b, stoppedB, stopped, patch }, setup) => {
    stoppedB.goBack();
    b.take(setup, 'link', stopped, patch);
    return b;
  },
  {
    'without its sync': {
      edits: [upgradeFile('data-patch.ts')('await syncHost(host);', '')],
      leaves: ['data', 'wal'],
    },
  },
);

stepStory(
  'the switch to converted data',
  ({ b, linkedB, opened }, setup) => {
    linkedB.goBack();
    b.take(setup, 'open', opened);
    return b;
  },
  {},
);

stepStory(
  'the switch of a standby that needs a copy',
  ({ b, stoppedB, opened }, setup) => {
    stoppedB.goBack();
    b.take(setup, 'open', opened);
    return b;
  },
  {},
);

stepStory(
  'the switch to data that were converted by hand',
  ({ b, untouchedB, moves }, setup) => {
    untouchedB();
    b.request(setup, { step: 'adopt', move: moves.b });
    return b;
  },
  {},
);

stepStory(
  'the way back after the conversion',
  ({ a, convertedA, stopped }, setup) => {
    convertedA.goBack();
    a.take(setup, 'undo', stopped);
    return a;
  },
  {},
);

stepStory(
  'the removal of the old data',
  ({ a, openA, opened, moves }, setup) => {
    openA.goBack();
    // The agent has taken the new data.
    writeFileSync(join(a.record, 'places'), placesText({ ...moves.a.next, unit: '' }));
    a.take(setup, 'clean', { ...opened, stage: 'finishing' });
    return a;
  },
  {},
);

testProductionCode();
testMutants();
