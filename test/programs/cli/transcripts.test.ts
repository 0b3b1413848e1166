// Tests that koi-admin prints the output in the transcripts of this directory, with a simulated cluster, and that the
// transcripts have every command.
import test from 'ava';
import { COMMANDS, namesOf } from './koi-admin.ts';
import { commandsGiven, review, transcriptNames } from './transcript-folder.ts';

for (const name of transcriptNames()) {
  // Serial, because each one runs a whole cluster in this process.
  test.serial(`transcript: ${name}`, async (t) => {
    const { expected, actual } = await review(name, false);
    t.is(actual, expected, `\`npm run transcripts -- --rewrite ${name}\` accepts it`);
  });
}

test('every command and alias is in a transcript', (t) => {
  const given = commandsGiven();
  const withOwnTests = ['completion', 'drill', 'is-master'];
  for (const name of COMMANDS.flatMap(namesOf).filter((one) => !withOwnTests.includes(one))) {
    t.true(
      given.some((line) => `${line} `.startsWith(`${name} `)),
      name,
    );
  }
});
