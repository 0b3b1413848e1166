// Tests the reading of a unit's variables. test/booted/server-environment.test.ts compares it with systemd itself.
import test from 'ava';
import { unitVariables } from './unit-variables.ts';

test('a file overrides the unit, the unit overrides systemd, and UnsetEnvironment comes last', (t) => {
  const shown = 'Environment=A=1 B=1\nEnvironment=B=2 C=2 D=2 E=2\nUnsetEnvironment=D E=2 A=9';
  t.deepEqual(unitVariables(shown, ['C=3', 'C=4']), { A: '1', B: '2', C: '4' });
});

test("systemctl's quotes and escapes are removed", (t) => {
  t.deepEqual(unitVariables(String.raw`Environment="A=a \"b\" \$c\n\033" B=`, []), {
    A: 'a "b" $c\n\x1b',
    B: '',
  });
});

test('a file has quotes, comments and continued lines, but no commands', (t) => {
  const file = `# A=1\n;B=1\nexport C=1\n D = $(id) # d \r\nE='e\nF=1'\nG="\\"\\g"\nH=h\\\ni\nI=\nJ=it's`;
  t.deepEqual(unitVariables('', [file]), {
    D: '$(id) # d',
    E: 'e\nF=1',
    G: '"\\g',
    H: 'hi',
    I: '',
    J: "it's",
  });
});
