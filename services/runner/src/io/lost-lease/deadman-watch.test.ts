// Tests the files that koi-runner writes for koi-deadman. A shell reads them as root, so every value must be
// quoted correctly.
import { spawnSync } from 'node:child_process';
import { quotePath } from '@koi/lib/base/quote-path';
import test from 'ava';
import * as fc from 'fast-check';
import type { ScriptPlan } from '../script/script-wrapper.ts';
import { parseResult } from './deadman-result.ts';
import { orderNeedle, type WatchedService, watchText } from './deadman-watch.ts';

const shells = ['bash', 'dash'];

/** Runs a shell script, and returns the values that it prints. */
function evaluate(shell: string, script: string): readonly string[] {
  const { stdout } = spawnSync(shell, ['-c', script], { encoding: 'utf8', env: { LC_ALL: 'C' } });
  return stdout.split('\0').slice(0, -1);
}

const anything = fc
  .string({ unit: 'grapheme', minLength: 1 })
  .map((text) => text.replaceAll('\0', ''));

for (const shell of shells) {
  test(`a quoted word arrives unchanged in ${shell}`, async (t) => {
    const odd = [
      "'",
      "''",
      "a'b'c",
      '$(id)',
      '`id`',
      '\\',
      '\n',
      '"',
      '!x',
      '~',
      '*',
      ' ',
      '#x',
      '\t\r',
    ];
    const property = fc.property(fc.array(anything, { maxLength: 20 }), (some) => {
      const words = [...odd, ...some];
      const script = words.map((word) => `printf '%s\\0' ${quotePath(word)}`).join('\n');
      t.deepEqual(evaluate(shell, script), words);
    });
    await fc.assert(property, { numRuns: 10 });
  });
}

function script(action: string, change: Partial<ScriptPlan> = {}): ScriptPlan {
  return {
    kind: 'directory',
    file: `/s/${action}`,
    directory: '/s',
    parameters: [],
    output: '',
    environment: {},
    ...change,
  };
}

function service(name: string, change: Partial<WatchedService> = {}): WatchedService {
  const tree = { kind: 'cgroup', directory: `/c/${name}` } as const;
  return {
    name,
    priority: undefined,
    demote: script('demote'),
    stop: script('stop'),
    tree,
    ...change,
  };
}

test('the whole file arrives unchanged in a shell', async (t) => {
  const property = fc.property(anything, anything, (name, value) => {
    const one = service(name, {
      priority: 3,
      demote: script('demote', {
        kind: 'executable',
        file: value,
        parameters: ['demote'],
        environment: { A: value, KOI_SERVICE: name },
      }),
      tree: { kind: 'groups', file: value },
    });
    const fence = { file: value, environment: { B: value } };
    const text = watchText([one, service('plain')], fence);
    t.true(text.startsWith('# 2 promoted\n'));
    const show = [
      'fence',
      'fence_environment',
      'id',
      'needle',
      'priority',
      'cgroup',
      'groups',
      'demote_file',
      'demote_argument',
      'demote_optional',
      'demote_environment_1',
    ].map((variable) => `printf '%s\\0' "\${${variable}[@]}" =`);
    t.deepEqual(evaluate('bash', `${text}\n${show.join('\n')}`), [
      value,
      '=',
      `B=${value}`,
      '=',
      'plain',
      encodeURIComponent(name),
      '=',
      orderNeedle('plain'),
      orderNeedle(name),
      '=',
      '',
      '3',
      '=',
      '/c/plain',
      '',
      '=',
      '',
      value,
      '=',
      '/s/demote',
      value,
      '=',
      '',
      'demote',
      '=',
      '1',
      '0',
      '=',
      `A=${value}`,
      `KOI_SERVICE=${name}`,
      '=',
    ]);
  });
  await fc.assert(property, { numRuns: 15 });
});

test('services are ordered for demotion: without priority first, then from high to low, then by name', (t) => {
  const services = [
    service('b', { priority: 1 }),
    service('c', { priority: 20 }),
    service('z'),
    service('a', { priority: 20 }),
    service('y'),
  ];
  const text = watchText(services, undefined);
  t.regex(text, /^id=\(y z a c b\)$/m);
  t.regex(text, /^priority=\('' '' 20 20 1\)$/m);
});

test('without promoted services the file is valid too', (t) => {
  t.regex(watchText([], undefined), /^# 0 promoted\n/);
});

test('a result has the outcome for each service', (t) => {
  const text = [
    'lock deadman 12 345 7 1000',
    'epoch 7',
    'end 900',
    'began 940',
    'done 1200',
    'fenced none',
    `service killed-and-stopped 1150 ${encodeURIComponent("it's two\nlines")}`,
    'service left 0 web',
    'said the lease of epoch 7 ended 40 ms ago: 2 services go down',
    '',
  ];
  t.deepEqual(parseResult(text.join('\n')), {
    epoch: 7,
    leaseEnd: 900,
    done: 1200,
    services: [
      { name: "it's two\nlines", outcome: 'killed-and-stopped' },
      { name: 'web', outcome: 'left' },
    ],
    story: ['the lease of epoch 7 ended 40 ms ago: 2 services go down'],
  });
  t.is(parseResult(''), undefined);
});
