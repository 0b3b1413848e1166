// Tables for the evidence on which koi deletes a relay log.
import test from 'ava';
import { relayLogFate, relayLogGap } from './relay-log-fate.ts';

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
  ['with a shorter file', [{ name: 'r.2', bytes: 4n }], 'r.2 has lost its end'],
  ['with a removed file', [{ name: 'r.2', bytes: undefined }], 'r.2 is gone'],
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
