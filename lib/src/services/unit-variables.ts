// Works out the variables that a systemd unit gives its process, by the rules of systemd.exec(5).

export type Variables = Readonly<Record<string, string>>;

const CONTROLS: Variables = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Quotes count only at the start of a value, or after other quotes. A comment has a line of its own. */
const QUOTED = String.raw`'([^']*)'[ \t]*|"((?:[^"\\]|\\[^])*)"[ \t]*`;
const ASSIGNMENT = new RegExp(
  String.raw`^[ \t]*(?<name>[^#;=\s][^=\n]*)=[ \t]*(?<quoted>(?:${QUOTED})*)(?<plain>(?:[^\\\r\n]|\\[^])*)`,
  'gm',
);

/** The values of a property in the output of `systemctl show`. */
export function propertiesIn(shown: string, name: string): readonly string[] {
  const lines = shown.split('\n').filter((line) => line.startsWith(`${name}=`));
  return lines.map((line) => line.slice(name.length + 1));
}

/** Splits a property of `systemctl show` into words, without their quotes and escapes. */
function wordsIn(shown: string, name: string): readonly string[] {
  const list = propertiesIn(shown, name).join(' ');
  const unescaped = (_: string, code: string) =>
    code.length === 3 ? String.fromCharCode(Number.parseInt(code, 8)) : (CONTROLS[code] ?? code);
  return [...list.matchAll(/"((?:[^"\\]|\\.)*)"|[^ ]+/g)].map(
    ([word, quoted]) => quoted?.replace(/\\([0-7]{3}|.)/g, unescaped) ?? word,
  );
}

/** Parses the text of an EnvironmentFile= into `NAME=VALUE` entries. */
function assignmentsIn(file: string): readonly string[] {
  const unescaped = (_: string, next = '') => (next === '\n' ? '' : next);
  return [...file.matchAll(ASSIGNMENT)].map(({ groups }) => {
    const { name = '', quoted = '', plain = '' } = groups ?? {};
    const parts = [...quoted.matchAll(new RegExp(QUOTED, 'g'))].map(
      ([, single, double]) => single ?? double?.replace(/\\(["\\`$\n])/g, unescaped),
    );
    return `${name.trim()}=${parts.join('')}${plain.replace(/\\(.)|[ \t]+$/gs, unescaped)}`;
  });
}

/**
 * Returns the environment variables that a systemd unit gives its process. `shown` is the output of `systemctl show`,
 * for systemd and then the unit. `files` has the text of each EnvironmentFile=.
 */
export function unitVariables(shown: string, files: readonly string[]): Variables {
  const all = new Map<string, string>();
  for (const assignment of [...wordsIn(shown, 'Environment'), ...files.flatMap(assignmentsIn)]) {
    const [, name, value = ''] = /^([a-z_]\w*)=(.*)$/is.exec(assignment) ?? [];
    if (name !== undefined) all.set(name, value);
  }
  const unset = wordsIn(shown, 'UnsetEnvironment');
  return Object.fromEntries(
    [...all].filter(
      ([name, value]) => !unset.includes(name) && !unset.includes(`${name}=${value}`),
    ),
  );
}
