// Tests that the output of parallel commands stays in order.
import test from 'ava';
import { runBeside } from './beside.ts';

test('the output of parallel commands is printed in order, with each exit code', async (t) => {
  const said: string[] = [];
  const command = (line: string) => ['sh', '-c', line] as const;
  const ended = await runBeside(
    [command('echo 1; sleep 0.5; echo 2 >&2'), command('echo 3; exit 7'), command('echo 4')],
    (text) => said.push(text),
  );
  t.is(said.join(''), '1\n2\n3\n4\n');
  t.deepEqual(ended, [
    { code: 0, said: '1\n2\n' },
    { code: 7, said: '3\n' },
    { code: 0, said: '4\n' },
  ]);
});
