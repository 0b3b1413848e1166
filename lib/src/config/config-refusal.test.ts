// Tests every way in which a configuration is refused: with line, column, key and remedy.
import test from 'ava';
import { ConfigError } from './config-error.ts';
import { type LoadOptions, parseConfig } from './config-file.ts';

const MINIMAL = `cluster: shop
electors:
  - { name: a, address: "127.0.0.1:42012" }
`;

const THREE = `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:42011", priority: 1 }
  - { name: b, address: "127.0.0.1:42012", priority: 3 }
  - { name: c, address: "127.0.0.1:42013", priority: 1 }
`;

function problems(text: string, options?: LoadOptions, hostName = 'a'): string[] {
  try {
    parseConfig(text, 'koi.yaml', hostName, options);
  } catch (error) {
    if (error instanceof ConfigError) return error.message.split('\n');
    throw error;
  }
  return [];
}

const refusals: readonly (readonly [what: string, text: string, ...expected: string[]])[] = [
  ['an empty file', '', '1:1: cluster: is missing', '1:1: electors: is missing'],
  ['a list instead of keys', '- 1', '1:1: must be a section of keys, not ["1"]'],
  [
    'a YAML syntax error',
    'cluster: [a\n',
    '2:1: is not valid YAML: Flow sequence in block collection must be sufficiently indented and end with a ]',
  ],
  ['a duplicate key', `${MINIMAL}cluster: x\n`, '4:1: cluster: appears twice: remove one of them'],
  [
    'a duplicate key in a list',
    'cluster: a\nelectors:\n  - { name: a, name: b, address: "localhost:1" }\n',
    '3:16: name: appears twice: remove one of them',
  ],
  [
    'a misspelt key',
    `${MINIMAL}timing:\n  heartbeet: 1s\n`,
    '5:3: timing.heartbeet: is not a known key: did you mean "heartbeat"?',
  ],
  [
    'a misspelt key of an elector',
    `${MINIMAL.trimEnd().slice(0, -1)}, prioritty: 1 }\n`,
    '3:45: electors[0].prioritty: is not a known key: did you mean "priority"?',
  ],
  [
    'a key like no other',
    `${MINIMAL}elector: { xyzzy: true }\n`,
    '4:12: elector.xyzzy: is not a known key: the valid keys are listen, stateDirectory, socket',
  ],
  [
    'null as a name',
    MINIMAL.replace('shop', 'null'),
    '1:10: cluster: must be a name of at most 64 letters, digits, dots, hyphens and underscores that starts with ' +
      'a letter or digit, not nothing',
  ],
  ['a wrong type', `${MINIMAL}preempt: 1\n`, '4:10: preempt: must be true or false, not 1'],
  [
    'a duration without its unit',
    `${MINIMAL}timing: { heartbeat: 60 }\n`,
    '4:22: timing.heartbeat: must be a duration from 10 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not 60',
  ],
  [
    'a bad duration',
    `${MINIMAL}services: { stopTimeout: 6 min }\n`,
    '4:26: services.stopTimeout: must be a duration from 1 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not "6 min"',
  ],
  [
    'a duration that no timer can wait for',
    `${MINIMAL}timing: { forgetAfter: 10000h }\n`,
    '4:24: timing.forgetAfter: must be a duration from 1 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not "10000h"',
  ],
  [
    'a bad percentage',
    `${MINIMAL}timing: { drift: 0.03 }\n`,
    '4:18: timing.drift: must be a percentage of at most 50%, like 3%, not 0.03',
  ],
  [
    'an address without a port',
    MINIMAL.replace(':42012', ''),
    '3:25: electors[0].address: must be an address like 10.0.0.1:42012 or "[fd00::1]:42012", not "127.0.0.1"',
  ],
  [
    'a port out of range',
    MINIMAL.replace('42012', '65536'),
    '3:25: electors[0].address: must be an address like 10.0.0.1:42012 or "[fd00::1]:42012", not "127.0.0.1:65536"',
  ],
  [
    'an IPv6 address without brackets',
    MINIMAL.replace('127.0.0.1', 'fe80::1'),
    '3:25: electors[0].address: must be an address like 10.0.0.1:42012 or "[fd00::1]:42012", not "fe80::1:42012"',
  ],
  [
    'an empty elector list',
    'cluster: shop\nelectors: []\n',
    '2:11: electors: must list at least one elector, like { name: a, address: "10.0.0.1:42012" }',
  ],
  [
    'a duplicate elector name',
    THREE.replace('name: c', 'name: b'),
    '6:13: electors[2].name: b is already used by the elector on line 5: each elector needs its own name',
  ],
  [
    'a duplicate elector address',
    THREE.replace('127.0.0.1:42012', 'localhost:1').replace('127.0.0.1:42013', 'LocalHost:1'),
    '6:25: electors[2].address: LocalHost:1 is already used by the elector ' +
      'on line 5: each elector needs its own address',
  ],
  [
    'a factor out of bounds',
    `${MINIMAL}recovery: { factor: 9 }\n`,
    '4:21: recovery.factor: must be a number from 1 to 8, not 9',
  ],
  [
    'a leader lease shorter than three heartbeats',
    `${THREE}timing: { leaderLease: 599ms }\n`,
    '7:24: timing.leaderLease: is 599 ms but must be at least 3 × timing.heartbeat (200 ms) = 600 ms',
  ],
  [
    'a heartbeat too long for the leader lease',
    `${MINIMAL}timing: { heartbeat: 267ms }\n`,
    '4:1: timing.leaderLease: is 800 ms but must be at least 3 × timing.heartbeat (267 ms) = 801 ms',
  ],
  [
    'a master lease too near to the leader lease',
    `${THREE}timing: { masterLease: 1.406s }\n`,
    '7:24: timing.masterLease: is 1.406 s but must be at least timing.leaderLease (800 ms) + ' +
      '607 ms = 1.407 s with 3 electors and a heartbeat of 200 ms',
  ],
  [
    'a drift that two ordinary clocks exceed',
    `${THREE}timing: { drift: 2% }\n`,
    '7:18: timing.drift: is 2 % but must be at least 2.1 %: two clocks that are each off by 1 % differ by 2.02 %',
  ],
  [
    'a grace too short for any script',
    `${THREE}timing: { demoteGrace: 99ms }\n`,
    '7:24: timing.demoteGrace: is 99 ms but must be at least 100 ms',
  ],
  [
    'a grace too short for any watchdog',
    `${THREE}timing: fast\nrunner: { watchdog: softdog }\n`,
    '8:21: runner.watchdog: needs a timing.demoteGrace of at least 1 s, not 250 ms, because its timer counts ' +
      'whole seconds: choose longer timeouts with koi-setup set-times, or remove this key',
  ],
  [
    'a watchdog that is no device',
    `${MINIMAL}runner: { watchdog: off }\n`,
    '4:21: runner.watchdog: must be a path like /dev/watchdog0, or "softdog", not "off"',
  ],
  [
    'tls that is neither word nor files',
    `${MINIMAL}tls: off\n`,
    '4:6: tls: must be "insecure" or a section with ca, certificate and key, not "off"',
  ],
  [
    'tls without its key',
    `${MINIMAL}tls: { ca: /ca, certificate: /c }\n`,
    '4:1: tls.key: is missing',
  ],
];

for (const [what, text, ...expected] of refusals) {
  test(`refused: ${what}`, (t) => {
    t.deepEqual(
      problems(text),
      expected.map((line) => `koi.yaml:${line}`),
    );
  });
}

const OPEN =
  'is not a loopback address. Without tls, only 127.0.0.0/8, ::1 and localhost are allowed: ' +
  'set up tls, write "tls: insecure" if you trust the network, or use loopback addresses for a test';

test('without tls, electors dial and listen only on loopback', (t) => {
  const open = THREE.replaceAll('127.0.0.1', '10.0.0.1');
  t.deepEqual(problems(open), [`koi.yaml:4:25: electors[0].address: 10.0.0.1:42011 ${OPEN}`]);
  t.deepEqual(problems(`${THREE}elector: { listen: "0.0.0.0:42011" }\n`), [
    `koi.yaml:7:20: elector.listen: 0.0.0.0:42011 ${OPEN}`,
  ]);
  for (const tls of ['insecure', '{ ca: a, certificate: b, key: c }']) {
    t.deepEqual(problems(`${open}elector: { listen: "0.0.0.0:42011" }\ntls: ${tls}\n`), []);
  }
  for (const host of ['localhost', '[::1]', '127.9.9.9']) {
    t.deepEqual(problems(MINIMAL.replace('127.0.0.1', host)), []);
  }
});

test('an elector must find itself in the list, a runner need not', (t) => {
  const stranger = THREE.replace('name: a\n', 'name: z\n');
  t.deepEqual(problems(stranger, { daemon: 'elector' }), [
    'koi.yaml:2:7: name: z is not in the elector list (a, b, c), so no elector can run here: ' +
      'correct it, or add this host to the list',
  ]);
  t.deepEqual(problems(stranger, { daemon: 'runner' }), []);
  t.deepEqual(problems(stranger), []);
  t.deepEqual(problems(MINIMAL, { daemon: 'elector' }, 'host9'), [
    'koi.yaml:1:1: name: host9 is not in the elector list (a), so no elector can run here: ' +
      'correct it, or add this host to the list',
  ]);
});

test('the problems with single keys are reported at once, in the order of the file, then those with relations', (t) => {
  const text = `clutser: shop
cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:1" }
  - { name: a, address: "127.0.0.1:2" }
recovery: { factor: 0 }
timing: { masterLease: 800ms }
`;
  const places = (written: string) =>
    problems(written).map((line) => line.split(': ').slice(0, 2).join(' '));
  t.deepEqual(places(text), ['koi.yaml:1:1 clutser', 'koi.yaml:7:21 recovery.factor']);
  t.deepEqual(places(text.replace('clutser: shop\n', '').replace('factor: 0', 'factor: 1')), [
    'koi.yaml:5:13 electors[1].name',
    'koi.yaml:7:24 timing.masterLease',
  ]);
});

test('aliases that multiply are refused instead of filling the memory', (t) => {
  const lines = ['x0: &x0 [a, a, a, a, a, a, a, a, a]'];
  for (let i = 1; i < 4; i++) {
    lines.push(
      `x${i}: &x${i} [${Array(9)
        .fill(`*x${i - 1}`)
        .join(', ')}]`,
    );
  }
  t.regex(problems(lines.join('\n')).join(), /^koi\.yaml: cannot be read: /);
});

test('a file that would take long to parse is refused before that', (t) => {
  const keys = Array.from({ length: 1_000 }, (_, index) => `key${index}: 1`);
  t.deepEqual(problems(keys.join('\n')), [
    'koi.yaml: is too large: it has more than 6000 YAML tokens, ' +
      'which is enough for 800 settings. Is it the right file?',
  ]);
  t.notRegex(problems(keys.slice(0, 800).join('\n')).join(), /too large/);
  t.regex(problems(`a: &a 1\nb: [${'*a, '.repeat(33)}]`).join(), /more than 32 aliases/);
});
