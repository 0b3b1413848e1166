// Tests that the credentials of checks are hidden in what a service prints (K1).
import test from 'ava';
import { OutputSecrets } from './output-secrets.ts';

const LINE = 'GET /health?format=json&token=sesame 500';
const SHOWN = 'GET /health?format=json&token=*** 500';

function secretsOfShop(): OutputSecrets {
  const secrets = new OutputSecrets();
  const url = 'http://localhost/health?format=json&token=sesame';
  secrets.place([{ status: { master: { url } } }]);
  secrets.place([{}]);
  return secrets;
}

test("K1: an application's log of requests does not show a token, even of earlier settings", (t) => {
  const lines: string[] = [];
  const note = (line: string) => void lines.push(line);
  secretsOfShop().inLog({ info: note, warn: note, error: note }).info(LINE);
  t.deepEqual(lines, [SHOWN]);
});

test('K1: nor does the last line of a script that has failed', (t) => {
  const event = { kind: 'script-ended', run: 1, end: { kind: 'exited', code: 1 } } as const;
  t.like(secretsOfShop().inEvent({ ...event, reported: { output: LINE } }), {
    reported: { output: SHOWN },
  });
});
