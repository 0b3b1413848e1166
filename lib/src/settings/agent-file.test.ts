// Tests how agent.yaml is read, and which mistakes in it are reported.
import test, { type ExecutionContext } from 'ava';
import { ConfigError } from '../config/config-error.ts';
import { PROXY } from './agent.fixture.ts';
import { parseAgent } from './agent-file.ts';

const FILE = '/usr/share/koi/agents/proxy/agent.yaml';

test('an agent is named after its directory, and describes its settings', (t) => {
  const agent = parseAgent(PROXY, FILE);
  t.like(agent, {
    name: 'proxy',
    folder: '/usr/share/koi/agents/proxy',
    summary: 'a proxy, on the master alone',
    description: 'It answers on some addresses.\n\nNothing else.',
    example: 'agent: proxy\nunit: proxy.service',
  });
  t.like(
    agent.settings.find(({ name }) => name === 'max-lag'),
    { type: 'duration', default: '1.5s', unset: '1500', required: false, many: false },
  );
});

test('an agent needs no settings', (t) => {
  t.deepEqual(parseAgent('summary: s\nexample: "agent: proxy"\n', FILE).settings, []);
});

test('an example with a colon and without quotes is refused with the remedy', (t) => {
  t.throws(() => parseAgent('summary: s\nexample: agent: proxy\n', FILE), {
    message: /agent\.yaml:2:10: .* put quotes around text that contains a colon$/,
  });
});

function refused(t: ExecutionContext, settings: string): string[] {
  const text = `summary: s\nexample: e\nsettings:\n  ${settings}\n`;
  const error = t.throws(() => parseAgent(text, FILE), { instanceOf: ConfigError });
  return (error?.message ?? '').split('\n').map((line) => line.replace(`${FILE}:4:`, ''));
}

for (const [what, setting, ...expected] of [
  [
    'a name that means something else',
    'status: { summary: s, type: text }',
    '3: settings.status: is reserved, because it has another meaning in koi-service.yaml',
  ],
  [
    'a name that is no variable',
    'maxLag: { summary: s, type: text }',
    '3: settings.maxLag: must be lower-case words separated by hyphens',
  ],
  [
    'a choice without choices',
    'mode: { summary: s, type: choice }',
    '3: settings.mode: has no choices: list them, as in `choices: [fast, safe]`',
  ],
  ['no type', 'unit: { summary: s }', '3: settings.unit.type: is missing'],
  [
    'a misspelt key',
    'unit: { summary: s, type: text, requird: true }',
    '35: settings.unit.requird: is not a known key: did you mean "required"?',
  ],
  [
    'a default that is no choice',
    'mode: { summary: s, type: choice, choices: [fast, slow], default: odd }',
    '69: settings.mode.default: must be one of fast, slow, not "odd"',
  ],
  [
    'an example that would be refused',
    'time: { summary: s, type: duration, example: soon }',
    '48: settings.time.example: must be a duration from 0 ms to 480 h, like 200ms, 1.6s, 6m or 1h, not "soon"',
  ],
] as const) {
  test(`an agent is refused: ${what}`, (t) =>
    t.deepEqual(refused(t, setting), expected as readonly string[]));
}
