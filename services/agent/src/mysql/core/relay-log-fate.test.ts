// Tables for the evidence on which koi deletes a relay log.
import test from 'ava';
import { MARIADB_GTIDS } from './mariadb-gtids.ts';
import { MYSQL_GTIDS } from './mysql-gtids.ts';
import {
  fateAtReplicaChange,
  fateAtSourceChange,
  relayLogFate,
  relayLogGap,
} from './relay-log-fate.ts';

const place = { file: 'r.2', offset: 50n };

for (const [title, files, gap] of [
  ['that the server speaks of', [{ name: 'r.2', bytes: 50n }], undefined],
  [
    'without an executed file',
    [
      { name: 'r.1', bytes: undefined },
      { name: 'r.2', bytes: 50n },
    ],
    undefined,
  ],
  ['with an empty index', [], 'r.index does not list r.2'],
  ['with a new index', [{ name: 'r.3', bytes: 90n }], 'r.index does not list r.2'],
  ['with a shorter file', [{ name: 'r.2', bytes: 4n }], 'r.2 is truncated'],
  ['with a removed file', [{ name: 'r.2', bytes: undefined }], 'r.2 no longer exists'],
] as const) {
  test(`a relay log ${title}: ${gap ?? 'no gap'}`, (t) => {
    t.is(relayLogGap({ index: 'r.index', files, place }), gap);
  });
}

test('a server without a source needs no relay log', (t) => {
  t.is(relayLogGap({ index: 'r.index', files: [], place: undefined }), undefined);
});

for (const [title, hasRest, isComplete, blocksFetch, fate] of [
  ['with transactions', true, true, false, 'execute'],
  ['with transactions before a damage', true, false, true, 'execute'],
  ['that is executed to its end', false, true, false, 'delete'],
  ['that koi cannot read', false, false, false, 'keep'],
  ['that koi cannot read, and has to fetch again', false, false, true, 'delete'],
] as const) {
  test(`a relay log ${title}: ${fate}`, (t) => {
    t.is(relayLogFate({ hasRest, isComplete, blocksFetch }), fate);
  });
}

for (const [title, execution, received, fate] of [
  ['is executed, and the source has it', 'done', '0-1-8', 'delete'],
  ['is being executed', 'busy', '0-1-8', 'keep'],
  ['has more than the source', 'done', '0-1-10', 'keep'],
  ['has another history than the source', 'done', '0-2-8', 'keep'],
  ['cannot be executed, and the source has it', 'stuck', '0-1-9', 'refetch'],
  ['cannot be executed, and is the last copy', 'stuck', '0-1-10', 'keep'],
] as const) {
  test(`at a change of the source, a relay log that ${title}: ${fate}`, (t) => {
    const source = { executed: '0-1-9', writer: '1', isReadOnly: false };
    t.is(fateAtSourceChange(MARIADB_GTIDS, { execution, received, source }), fate);
  });
}

test('only a writable MySQL counts as having its own commits that still wait', (t) => {
  const writer = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
  const fates = [false, true].map((isReadOnly) =>
    fateAtSourceChange(MYSQL_GTIDS, {
      execution: 'done',
      received: `${writer}:1-6`,
      source: { executed: `${writer}:1-5`, writer, isReadOnly },
    }),
  );
  t.deepEqual(fates, ['delete', 'keep']);
});

for (const [title, executed, isNeeded, fate] of [
  ['can fetch it again', '0-1-5', false, 'delete'],
  ['cannot fetch it again', '0-1-5', true, 'keep'],
  ['has executed more than the primary', '0-1-10', false, 'keep'],
] as const) {
  test(`the relay log of a read replica that ${title}: ${fate}`, (t) => {
    const primary = { logged: '0-1-9', writer: '1' };
    t.is(fateAtReplicaChange(MARIADB_GTIDS, { executed, primary, isNeeded }), fate);
  });
}
