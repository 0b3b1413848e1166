// Tests that every agent has a complete agent.yaml and executable scripts.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ACTIONS } from '@koi/lib/base/service-action';
import { parseAgent } from '@koi/lib/settings/agent-file';
import { findAgents } from '@koi/lib/settings/agent-folders';
import { parseServiceFile } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';
import test from 'ava';
import { SCHEMAS_FILE, settingsSchemas } from '../../../packaging/settings-schemas.ts';
import { ROOT } from './trial-service.ts';

const folder = join(ROOT, 'agents');
const agents = { shipped: folder };
const names = (await findAgents(agents)).map(({ name }) => name);

/** The files in an agent's folder with their contents. */
function textsOf(name: string): ReadonlyMap<string, string> {
  const home = join(folder, name);
  const files = readdirSync(home, { recursive: true, encoding: 'utf8' });
  const texts = files
    .filter((file) => statSync(join(home, file)).isFile())
    .map((file) => [file, readFileSync(join(home, file), 'utf8')] as const);
  return new Map(texts);
}

function settingsReadBy(texts: readonly string[]): readonly string[] {
  return [...new Set(texts.join('\n').match(/KOI_SET_[A-Z_]+/g))].toSorted();
}

test("the types of the resident agent's settings are current: npm run gen", async (t) => {
  t.is(readFileSync(SCHEMAS_FILE, 'utf8'), await settingsSchemas());
});

for (const name of names) {
  const texts = textsOf(name);
  const file = join(folder, name, 'agent.yaml');
  const { settings, example } = parseAgent(texts.get('agent.yaml') ?? '', file);

  // The compiler checks the settings of a resident agent.
  if (!texts.has('resident')) {
    test(`${name}: its scripts read every setting`, (t) => {
      const scripts = [...texts].filter(([file]) => file !== 'agent.yaml').map(([, text]) => text);
      t.deepEqual(settingsReadBy(scripts), settings.map(variableOf).toSorted());
    });
  }

  test(`${name}: its example is valid, and uses this agent`, async (t) => {
    const { agent } = await parseServiceFile(example, '/services/x/koi-service.yaml', agents);
    t.is(agent, join(folder, name));
  });

  for (const setting of settings.filter(({ type }) => type === 'number')) {
    test(`${name}: ${setting.name} has a range`, async (t) => {
      const read = (value: unknown) =>
        parseServiceFile(`${setting.name}: ${value}\n${example}`, 'service.yaml', agents);
      const beyond = setting.name === 'port' ? ['0', '65536', '543210'] : [];
      for (const value of ['54.32', '-5432', ...beyond]) {
        const message = new RegExp(`^service.yaml:1:\\d+: ${setting.name}: must be a whole number`);
        await t.throwsAsync(read(value), { message });
      }
      await t.notThrowsAsync(read(setting.default ?? setting.example));
    });
  }

  test(`${name}: its scripts are executable`, (t) => {
    for (const [file, text] of texts) {
      const runnable = (statSync(join(folder, name, file)).mode & 0o111) !== 0;
      if (ACTIONS.some((action) => action === file)) t.true(runnable, file);
      t.is(runnable, /^#!\/bin\/(ba)?sh\n/.test(text), file);
    }
  });
}
