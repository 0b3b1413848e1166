// Tests that every written story gives the trace in its file, that the story language refuses invalid lines, and that
// a broken promise cannot be hidden by rewriting the file.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { hasAgent, review, scenarioNames } from './scenario-folder.ts';

// rule-coverage.test.ts plays the others.
for (const name of scenarioNames().filter((one) => !hasAgent(one))) {
  test(`story: ${name}`, (t) => {
    const { complaints } = review(name, false);
    t.is(complaints.join('\n'), '');
  });
}

test('every checker is active in every story', (t) => {
  const stage = ['./scenario-stage.ts', '../checkers/group-checkers.ts']
    .map((path) => readFileSync(new URL(path, import.meta.url), 'utf8'))
    .join('');
  const checkers = readdirSync(fileURLToPath(new URL('../checkers', import.meta.url)));
  for (const file of checkers.filter((name) => name.endsWith('-checker.ts'))) {
    // This one measures a time, which a story checks only if it promises it.
    if (file === 'failover-delay-checker.ts') continue;
    t.true(stage.includes(`/${file}`), `${file} is not used`);
  }
});

/** Checks a story from a temporary file. Returns the complaints, and the file's text afterwards. */
function reviewText(text: string, rewrite: boolean) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-story-'));
  try {
    writeFileSync(join(folder, 'a.txt'), text);
    const { complaints, rewritten, timed } = review('a', rewrite, folder);
    return { complaints, rewritten, timed, text: readFileSync(join(folder, 'a.txt'), 'utf8') };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const SHORT = 'cluster electors=1 runners=1\nrun until e-a leads';

test('a rewritten story passes and is not changed again', (t) => {
  const untold = `must hold: e-a leads at the end\n# Why.\n\n${SHORT}\n----\n\nshow\n----\n`;
  const first = reviewText(untold, false);
  t.regex(first.complaints.at(-1) ?? '', /npm run scenarios -- --rewrite a/);
  t.is(first.text, untold);
  const told = reviewText(untold, true);
  t.true(told.rewritten);
  t.regex(told.text, /leader of term 1/);
  const again = reviewText(told.text, true);
  t.deepEqual(again.complaints, []);
  t.is(again.text, told.text);
});

/** A story with its trace, in which a master's daemon pauses and then logs for how long. */
function pauseStory(promise = 'r-a is master at the end') {
  const commands = [
    'cluster electors=1 runners=1',
    'run until r-a is master',
    'pause r-a',
    'run 800 ms',
    'resume r-a',
    'run 100 ms',
    'show',
  ];
  return reviewText(`must hold: ${promise}\n${commands.join('\n')}\n----\n`, true);
}

test('a story fails if its events come in another order', (t) => {
  const swapped = pauseStory().text.replace(/(r-a: promotes s1.*\n)(.*\n)/, '$2$1');
  t.regex(reviewText(swapped, false).complaints[0] ?? '', /another trace than expected/);
});

test('a story fails if a number differs that is not a time', (t) => {
  const changed = pauseStory().text.replace('leader of term 1', 'leader of term 2');
  t.regex(reviewText(changed, false).complaints[0] ?? '', /another trace than expected/);
});

test('a story passes if only its times shift, also those within a sentence', (t) => {
  const before = pauseStory();
  const after = reviewText(before.text.replace('run 800 ms', 'run 1200 ms'), false);
  t.deepEqual(after.complaints, []);
  t.regex(before.timed.join('\n'), /\+\d+ r-a: no elector has responded for \d+ ms/);
  t.regex(after.timed.join('\n'), /\+\d+ r-a: no elector has responded for 1\.\d s/);
});

for (const [promise, pause] of [
  ['"was stalled" comes 750 ms to 850 ms after "pause r-a"', 700],
  ['"was stalled" comes 750 ms to 850 ms after "pause r-a"', 900],
  ['"was stalled" comes within 850 ms of "run until r-a is master"', 900],
] as const) {
  test(`a pause of ${pause} ms keeps the order, but breaks the promise that ${promise}`, (t) => {
    const kept = pauseStory(promise);
    t.deepEqual(kept.complaints, []);
    const { complaints } = reviewText(kept.text.replace('run 800 ms', `run ${pause} ms`), true);
    t.deepEqual(complaints, [
      `test/sim/stories/a.txt:1: "${promise}" does not hold: ${pause} ms passed`,
    ]);
  });
}

test('a promise of time fails if an event is missing or comes first', (t) => {
  for (const promise of [
    '"demotes s1" comes within 1 min of "pause r-a"',
    '"was stalled" comes within 1 min of "crash r-a"',
    '"promotes s1" comes within 1 min of "pause r-a"',
  ]) {
    t.regex(pauseStory(promise).complaints[0] ?? '', /does not have both in this order/);
  }
});

const wrong: readonly (readonly [string, string, RegExp])[] = [
  ['no first line', `${SHORT}\n----\n`, /a\.txt:1: the first line says what must hold/],
  [
    'an unknown promise',
    `must hold: all is fine\n${SHORT}\n----\n`,
    /a\.txt:1: nobody knows.*fine/,
  ],
  ['a node that is not there', `must hold: e-b leads at the end\n${SHORT}\n----\n`, /:1:.*no e-b/],
  [
    'an unknown command',
    `must hold: term 1 at the end\n${SHORT}\ndo it\n----\n`,
    /a\.txt:4: .*do it/,
  ],
  ['no cluster', 'must hold: term 1 at the end\nrun 1 s\n----\n', /a\.txt:2: .*"cluster"/],
  [
    'an unknown word',
    'must hold: term 1 at the end\ncluster size=3\n----\n',
    /:2: unknown: size=3/,
  ],
  ['no end of a block', `must hold: term 1 at the end\n${SHORT}\n`, /a\.txt:2: no "----"/],
  [
    'what does not come',
    `must hold: term 1 at the end\n${SHORT} within 1 ms\n----\n`,
    /:3:.*within/,
  ],
  [
    'what is not so',
    `must hold: term 1 at the end\n${SHORT}\nexpect epoch 7\n----\n`,
    /:4:.*epoch 0/,
  ],
  [
    'a broken promise',
    `must hold: e-a never leads\n${SHORT}\n----\n`,
    /:1: .*does not hold: it led/,
  ],
  [
    'a start of what runs',
    `must hold: term 1 at the end\n${SHORT}\nstart e-a\n----\n`,
    /:4:.*runs/,
  ],
];

for (const [what, text, complaint] of wrong) {
  test(`${what} is refused and not rewritten away`, (t) => {
    const { complaints, rewritten, text: after } = reviewText(text, true);
    t.regex(complaints[0] ?? '', complaint);
    t.false(rewritten);
    t.is(after, text);
  });
}
