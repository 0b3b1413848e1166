// Tests how koi-service.yaml is read, and how it is refused: with line, column, key and remedy.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ConfigError } from '../config/config-error.ts';
import { makeAgents, PROXY } from './agent.fixture.ts';
import { shippedAgents } from './agent-folders.ts';
import { parseServiceFile, readServiceFile, type ServiceSettings } from './service-file.ts';
import { runsOnlyOnMaster } from './setting-digests.ts';

const NO_AGENT =
  'is not a known key. The line `agent:` is probably missing: add `agent: NAME`. ' +
  'Run `koi-admin agents` to list the agents';

async function read(
  t: ExecutionContext,
  text: string,
  agents = makeAgents(t),
): Promise<ServiceSettings> {
  return parseServiceFile(text, '/etc/koi/services/web/koi-service.yaml', { shipped: agents });
}

async function refused(t: ExecutionContext, text: string, agents?: string): Promise<string[]> {
  const error = await t.throwsAsync(read(t, text, agents), { instanceOf: ConfigError });
  return (error?.message ?? '')
    .split('\n')
    .map((line) => line.replace('/etc/koi/services/web/koi-service.yaml:', ''));
}

test('a service without an agent can set timeouts', async (t) => {
  const found = await read(
    t,
    'status: { every: 1s, fall: 3, timeout: 5s }\ndemote: { timeout: 10s }\nbefore-demote: { timeout: 1m }\n',
  );
  t.deepEqual(found, {
    agent: '',
    variables: {},
    status: { every: 1_000, fall: 3 },
    timeouts: { status: 5_000, demote: 10_000, 'before-demote': 60_000 },
  });
});

test('a file may set nothing, and still allows more scripts', async (t) => {
  const nothing = { agent: '', variables: {}, status: {}, timeouts: {} };
  t.deepEqual(await read(t, '{}'), nothing);
  t.deepEqual(await read(t, '# agent: proxy\nstatus:\n'), nothing);
});

test('a digest follows the value of its setting, and is too short to reveal it', async (t) => {
  const digestsOf = async (lines: string) => (await read(t, `agent: proxy\n${lines}`)).digests;
  const digests = await digestsOf('unit: secret\n');
  t.regex(digests ?? '', /^agent=[0-9a-f]{4} unit=[0-9a-f]{4}$/);
  t.is(await digestsOf('# A comment.\nworkers: 4\nunit: "secret"\n'), digests);
  t.not(await digestsOf('unit: other\n'), digests);
});

test('an agent says which settings need a restart, and when its standby is idle', async (t) => {
  const agents = makeAgents(t);
  writeFileSync(
    join(agents, 'proxy/traits.yaml'),
    'restart: [unit]\nidle-standby: { mode: tcp }\n',
  );
  const found = await read(t, 'agent: proxy\nunit: a\n', agents);
  t.deepEqual(found.restart, { unit: 'KOI_SET_UNIT' });
  t.false(found.isIdleStandby);
  t.true((await read(t, 'agent: proxy\nunit: a\nmode: tcp\n', agents)).isIdleStandby);
});

test('an agent says which numbers are whole, and their limits', async (t) => {
  const agents = makeAgents(t);
  const limit = (text: string) => writeFileSync(join(agents, 'proxy/ranges.yaml'), text);
  const service = (workers: string) => `agent: proxy\nunit: a\nworkers: ${workers}\n`;
  limit('workers: { from: 1, to: 64 }\n');
  for (const workers of ['1', '64', '"8"', '08', '8.0']) {
    await t.notThrowsAsync(read(t, service(workers), agents));
  }
  for (const workers of ['0', '65', '-8', '2.5', '6.000']) {
    t.deepEqual(await refused(t, service(workers), agents), [
      `3:10: workers: must be a whole number from 1 to 64, like 4, not ${workers}`,
    ]);
  }
  limit('workers: { from: 1 }\n');
  t.deepEqual(await refused(t, service('0'), agents), [
    '3:10: workers: must be a whole number of at least 1, like 4, not 0',
  ]);
  limit('unit: { from: 1 }\nworkers: { from: 2, to: 1 }\n');
  t.deepEqual(await refused(t, service('1'), agents), [
    `${agents}/proxy/ranges.yaml:1:1: unit: is not a number setting in agent.yaml`,
    `${agents}/proxy/ranges.yaml:2:10: workers: must not end before it starts: swap from and to`,
  ]);
});

test('what a database cannot do is refused with cause and remedy', async (t) => {
  const agents = shippedAgents();
  const redis = 'agent: redis\npassword-file: /password\nread-replicas: [d]\n';
  const [delayed = '', delay = ''] = await refused(
    t,
    `${redis}delayed-replicas: [e]\ndelay: 1h\n`,
    agents,
  );
  t.regex(delayed, /^4:1: delayed-replicas: cannot be used: Redis cannot .* Use read-replicas/);
  t.regex(delay, /^5:1: delay: cannot be used: /);
  const [both = ''] = await refused(t, `${redis}min-replicas-to-write: 1\n`, agents);
  t.regex(both, /^3:1: read-replicas: cannot be used with min-replicas-to-write: .* Remove one/);
  const { variables } = await read(t, `${redis}min-replicas-to-write: 0\n`, agents);
  t.is(variables['KOI_SET_READ_REPLICAS'], 'd');
});

test('each setting is a text, and a missing one has its default', async (t) => {
  const agents = makeAgents(t);
  const found = await read(t, 'agent: proxy\nunit: proxy.service\n', agents);
  t.is(found.agent, join(agents, 'proxy'));
  t.deepEqual(found.variables, {
    KOI_SET_UNIT: 'proxy.service',
    KOI_SET_LISTEN: '',
    KOI_SET_PEER: '',
    KOI_SET_WORKERS: '4',
    KOI_SET_MAX_LAG: '1500',
    KOI_SET_VERBOSE: 'no',
    KOI_SET_MODE: 'http',
    KOI_SET_RULES: '',
  });
});

for (const [line, name, text] of [
  ['unit: 1.10', 'UNIT', '1.10'],
  ['unit: true', 'UNIT', 'true'],
  ['unit: |-\n  two\n  lines', 'UNIT', 'two\nlines'],
  ['listen: 192.0.2.1/24', 'LISTEN', '192.0.2.1/24'],
  ['listen: [192.0.2.1/24, "2001:DB8:0::1/64"]', 'LISTEN', '192.0.2.1/24\n2001:db8::1/64'],
  ['listen: []', 'LISTEN', ''],
  ['peer: 2001:db8::2', 'PEER', '2001:db8::2'],
  ['workers: 0x10', 'WORKERS', '16'],
  ['workers: "12"', 'WORKERS', '12'],
  ['workers: -0.5', 'WORKERS', '-0.5'],
  ['max-lag: 2 m', 'MAX_LAG', '120000'],
  ['verbose: true', 'VERBOSE', 'yes'],
  ['verbose: Yes', 'VERBOSE', 'yes'],
  ['verbose: false', 'VERBOSE', 'no'],
  ['mode: 2', 'MODE', '2'],
  ['rules: /etc/proxy', 'RULES', '/etc/proxy'],
  ['rules: rules.d', 'RULES', '/etc/koi/services/web/rules.d'],
] as const) {
  test(`"${line.replaceAll('\n', '\\n')}" is ${JSON.stringify(text)} to scripts`, async (t) => {
    const unit = line.startsWith('unit') ? '' : 'unit: x\n';
    const { variables } = await read(t, `agent: proxy\n${unit}${line}\n`);
    t.is(variables[`KOI_SET_${name}`], text);
  });
}

const PROXIED = 'agent: proxy\nunit: x\n';

const REFUSALS: readonly (readonly [what: string, text: string, ...expected: string[]])[] = [
  ['an empty file', '', '1:1: is empty: delete the file, or write {} in it'],
  ['a file of comments', '# agent: proxy\n', '1:1: is empty: delete the file, or write {} in it'],
  ['a list instead of keys', '- 1', '1:1: must be a section of keys, not ["1"]'],
  [
    'an unknown agent, before everything else',
    'agent: prxy\nunit: x\nstatus: { fall: 0 }\n',
    '1:8: agent: must be one of proxy, not "prxy": did you mean proxy?',
  ],
  ['an agent without a name', 'agent:\n', '1:7: agent: must be one of proxy, not nothing'],
  [
    'a misspelt key without an agent',
    'statsu: { every: 1s }\n',
    '1:1: statsu: is not a known key: did you mean "status"?',
  ],
  ['a setting without its agent', 'unit: web\n', `1:1: unit: ${NO_AGENT}`],
  [
    'settings without their agent, one of which resembles a common key',
    'status: { every: 1s }\nrestart: always\ncommand: [sleep, 1]\n',
    `2:1: restart: ${NO_AGENT}`,
  ],
  [
    'a misspelt key agent',
    'unit: web\nagnet: proxy\n',
    '2:1: agnet: is not a known key: did you mean "agent"?',
  ],
  [
    'a misspelt setting, and so a missing one',
    'agent: proxy\nunti: x\n',
    '1:1: unit: is missing or empty: set a value, like proxy.service',
    '2:1: unti: is not a known key: did you mean "unit"?',
  ],
  [
    'a key that no agent has',
    `${PROXIED}colour: red\n`,
    '3:1: colour: is not a known key: the valid keys are same, unit, listen, peer, workers, ' +
      'max-lag, verbose, mode, rules, agent, status, start, stop, promote, ' +
      'demote, failed, before-demote, master-changed, before-switchover, master-promoted',
  ],
  [
    'a time without its unit',
    'status: { every: 5 }\n',
    '1:18: status.every: must be a duration from 100 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not 5',
  ],
  [
    'an empty text that is required',
    'agent: proxy\nunit: ""\n',
    '2:7: unit: is missing or empty: set a value, like proxy.service',
  ],
  [
    'a list for a text',
    'agent: proxy\nunit: [x]\n',
    '2:7: unit: must be text, like proxy.service, not a list or a section: put it in quotes',
  ],
  [
    'each kind of value that is wrong',
    `${PROXIED}listen: 192.0.2.1\npeer: 192.0.2.300\nworkers: many\nmax-lag: 5\nverbose: 1\nmode: htp\nrules: ""\n`,
    '3:9: listen: must be an address with its prefix length, like 192.0.2.10/24, not "192.0.2.1"',
    '4:7: peer: must be an IP address, like 192.0.2.10, not "192.0.2.300"',
    '5:10: workers: must be a number, like 10, not "many"',
    '6:10: max-lag: must be a duration from 0 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not 5',
    '7:10: verbose: must be yes or no, not 1',
    '8:7: mode: must be one of http, tcp, 2, not "htp": did you mean http?',
    '9:8: rules: must be a path, not ""',
  ],
  [
    'one address of a list',
    `${PROXIED}listen: [192.0.2.1/24, 192.0.2.1/33]\n`,
    '3:24: listen[1]: must be an address with its prefix length, like 192.0.2.10/24, not "192.0.2.1/33"',
  ],
  [
    'a key given twice',
    'agent: proxy\nunit: x\nunit: y\n',
    '3:1: unit: appears twice: remove one of them',
  ],
  [
    'a number that no computer keeps exactly',
    `${PROXIED}workers: 12345678901234567890\n`,
    '3:10: workers: must be a number, like 10, not 12345678901234567890',
  ],
  [
    'a control character',
    'agent: proxy\nunit: "a\\0b"\n',
    '2:7: unit: must be text without control characters, like proxy.service',
  ],
  [
    'more than the kernel takes',
    `agent: proxy\nunit: ${'x'.repeat(9_000)}\n`,
    '1:1: has 9011 bytes of settings, but at most 8192 are allowed: move some into a separate file',
  ],
];

for (const [what, text, ...expected] of REFUSALS) {
  test(`a service is refused: ${what}`, async (t) => t.deepEqual(await refused(t, text), expected));
}

test('if there are no agents, the message names the directory where they should be', async (t) => {
  const agents = makeAgents(t, {});
  t.deepEqual(await refused(t, 'agent: proxy\n', agents), [
    `1:8: agent: cannot be used: there are no agents in ${agents}`,
  ]);
});

test("a mistake in the agent itself is reported with the agent's file", async (t) => {
  const agents = makeAgents(t, { proxy: PROXY.replace('type: text', 'type: txt') });
  const [line] = await refused(t, PROXIED, agents);
  t.is(
    line,
    `${agents}/proxy/agent.yaml:7:36: settings.unit.type: ` +
      'must be one of text, number, duration, boolean, choice, path, address, not "txt"',
  );
});

const TEXT = '# Zürich\nagent: proxy\nunit: "Büro"\nstatus: { every: 2s }\n';

for (const [how, bytes] of Object.entries({
  'as UTF-8 with a byte-order mark': `\ufeff${TEXT}`,
  'with the line ends of Windows': TEXT.replaceAll('\n', '\r\n'),
})) {
  test(`a koi-service.yaml saved ${how} is read like any other`, async (t) => {
    const agents = makeAgents(t);
    const file = join(agents, 'koi-service.yaml');
    writeFileSync(file, bytes);
    const folders = { shipped: agents };
    t.deepEqual(await readServiceFile(file, folders), await parseServiceFile(TEXT, file, folders));
  });
}

test('a pipe in place of the file is refused at once', async (t) => {
  const agents = makeAgents(t);
  const file = join(agents, 'koi-service.yaml');
  execFileSync('mkfifo', [file]);
  await t.throwsAsync(readServiceFile(file, { shipped: agents }), {
    message: /it is not a regular file$/,
  });
});

test('a virtual address runs nothing on a standby, and a database does', async (t) => {
  const agents = join(import.meta.dirname, '../../../agents');
  const isIdle = async (text: string) => (await read(t, text, agents)).isIdleStandby;
  t.true(await isIdle('agent: virtual-ip\ninterface: eth0\naddresses: 192.0.2.10/32\n'));
  t.false(await isIdle('agent: postgresql\nfirst-host: a\npassfile: /etc/koi/postgresql.pass\n'));
});

test('F1, F2: the keys for failures are read, and a wrong value is refused with its line', async (t) => {
  const { onFailure, timeouts } = await read(
    t,
    'failed: { restarts: 3, failover: false, timeout: 5s }',
  );
  t.deepEqual([onFailure, timeouts], [{ restarts: 3, failover: false }, { failed: 5_000 }]);
  const [restarts = '', failover = ''] = await refused(
    t,
    'failed:\n  restarts: -1\n  failover: never\n',
  );
  t.regex(restarts, /^2:13: failed.restarts.* 0 to 100/);
  t.regex(failover, /^3:13: failed.failover.*true or false/);
});

test('F3: a database refuses both keys by name', async (t) => {
  const text =
    'agent: redis\npassword-file: /etc/koi/secret\nfailed:\n  restarts: 3\n  failover: false\n';
  const [restarts = '', failover = ''] = await refused(t, text, shippedAgents());
  t.regex(restarts, /^4:3: failed.restarts.*cannot be used with the agent redis.*remove this key/);
  t.regex(failover, /^5:3: failed.failover/);
});

test('K1: a check is a URL, a command or a section, and hosts compare its meaning', async (t) => {
  const short = await read(t, 'status: { master: "HTTP://localhost", standby: [sleep, 1] }');
  t.deepEqual(short.status, {
    master: { url: 'http://localhost/' },
    standby: { command: ['sleep', '1'] },
  });
  t.regex(short.digests ?? '', /^status.master=\w{4} status.standby=\w{4}$/);
  const long =
    'status:\n  standby: { command: [sleep, 1] }\n  master: { url: "http://localhost/" }';
  t.deepEqual(await read(t, long), short);
});

test('K1: a wrong check is refused with its line and a remedy, and without its password', async (t) => {
  for (const [value, remedy] of [
    ['', /must be a URL like/],
    ['nginx -t', /a command as a list/],
    ['localhost:80', /must be a URL like/],
    ['ftp://me:secret@localhost/', /must be a URL like/],
    ['tcp://localhost', /a port/],
    ['[]', /a command as a list/],
    ['[nginx -t]', /a comma/],
    ['["http://me:secret@localhost/"]', /without the brackets/],
    ['[curl, -H, Host: a]', /quotes/],
    ['[echo, "|", grep, a]', /sh, -c/],
    ['{ url: "tcp://localhost:1", code: 200 }', /only connects/],
    ['{ url: "http://a/", address: b }', /an IP address/],
    ['{ command: [id], usr: a }', /did you mean "user"/],
  ] as const) {
    const [problem = ''] = await refused(t, `status:\n  master: ${value}\n`);
    t.regex(problem, /^2:\d+: status.master/);
    t.regex(problem, remedy);
    t.notRegex(problem, /secret/);
  }
});

test('K1: a database refuses checks by name', async (t) => {
  const text = 'agent: redis\npassword-file: /etc/koi/secret\nstatus:\n  standby: [id]\n';
  const [problem = ''] = await refused(t, text, shippedAgents());
  t.regex(problem, /^4:3: status.standby.*cannot be used with the agent redis/);
});

test('the digests show whether a standby runs the unit or program', async (t) => {
  for (const [text, expected] of [
    ['agent: systemd-unit\nunit: a.service', true],
    ['agent: systemd-unit\nunit: a.service\nbase-unit: b.service', false],
    ['agent: command\ncommand: [/bin/true]\nwhen: master', true],
    ['agent: command\ncommand: [/bin/true]\nwhen: always', false],
    ['{}', false],
  ] as const)
    t.is(runsOnlyOnMaster((await read(t, text, shippedAgents())).digests), expected, text);
});
