// Tests the output of --help for each command.
import test from 'ava';
import {
  COMMANDS,
  commandLine,
  koiAdmin,
  koiSetup,
  nameOf,
  namesOf,
  SETUP_COMMANDS,
} from './koi-admin.ts';

for (const command of [...COMMANDS, ...SETUP_COMMANDS]) {
  const name = nameOf(command);
  const setup = SETUP_COMMANDS.includes(command);
  test(`${setup ? 'koi-setup ' : ''}${name}: the help has a summary, all options, and valid examples`, async (t) => {
    const { exit, out, err } = await koiAdmin([...name.split(' '), '--help'], { setup });
    t.deepEqual([exit, err], [0, '']);
    t.is(textAbove(out), command.description());
    for (const { flags } of command.options) t.regex(out, new RegExp(`^ {2}${flags} `, 'm'));
    for (const alias of command.aliases()) t.true(out.includes(alias));
    const examples = examplesIn(out);
    t.true(examples.length > 0);
    for (const example of examples) {
      const [written = ''] = example.split(/ [>|] /);
      const read = commandLine(written.split(' '), setup);
      t.is(read && nameOf(read), name, example);
    }
    for (const word of namesOf(command)) {
      // The help of a group lists its own commands.
      const asked = word.includes(' ') ? word.replace(' ', ' help ') : `help ${word}`;
      t.is((await koiAdmin(asked.split(' '), { setup })).out, out);
    }
    for (const line of out.split('\n').filter((one) => !one.startsWith('  $ ')))
      t.true(line.length <= 80, line);
  });
}

test('pki: the help lists its commands', async (t) => {
  const { exit, out, err } = await koiSetup('pki', '--help');
  t.deepEqual([exit, err], [0, '']);
  const own = SETUP_COMMANDS.filter((command) => nameOf(command).startsWith('pki '));
  t.true(own.length > 1);
  for (const command of own) t.regex(out, new RegExp(`^ {2}${command.name()} `, 'm'));
  for (const example of examplesIn(out)) {
    const read = commandLine((example.split(' | ')[0] ?? '').split(' '), true);
    t.is(read?.parent?.name(), 'pki', example);
  }
  t.is((await koiSetup('help', 'pki')).out, out);
  t.deepEqual(await koiSetup('pki'), { exit: 2, out: '', err: out });
});

/** The text between the usage and the first list, as one line. */
function textAbove(help: string): string {
  const [above = ''] = help.split(/\n\n(?:Arguments|Options):/);
  return above.split('\n').slice(2).join(' ');
}

function examplesIn(help: string): readonly string[] {
  return [...help.matchAll(/^ {2}\$ koi-\w+ (.*)$/gm)].map(([, example = '']) => example);
}
