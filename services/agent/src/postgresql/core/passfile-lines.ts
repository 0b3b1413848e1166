// Finds the password of the role koi in the text of a passfile, as libpq does. The servers use libpq, and the agent
// does not: if the two took different lines, the agent's logins would prove nothing.

/** libpq looks up a standby's connection and a copy under the second name. */
const DATABASES = ['postgres', 'replication'];

export const USUAL_LINE = '*:*:*:koi:PASSWORD';

/**
 * A password from the passfile, or why some connections would fail, or both. A `fault` is worded to follow the name of
 * the file, and never quotes a line.
 */
export type Password =
  | { readonly password: string; readonly fault?: string }
  | { readonly password?: never; readonly fault: string };

interface Entry {
  /** The rest of the line, with its backslashes. */
  readonly field: string;
  readonly number: number;
  readonly database: string;
  readonly namesKoi: boolean;
}

/**
 * Returns a regular expression for a word in a passfile. Any character may have a backslash before it. The colons of an
 * IPv6 address need none.
 */
function spelling(word: string): string {
  return [...word].map((letter) => `\\\\?${RegExp.escape(letter)}`).join('');
}

/** The first line that fits. `hostPattern` is a regular expression. */
function entryIn(
  text: string,
  hostPattern: string,
  port: number,
  database: string,
): Entry | undefined {
  const fields = [hostPattern, spelling(`${port}`), spelling(database), spelling('koi')];
  const form = new RegExp(`^(?!#)${fields.map((field) => `(\\*|${field}):`).join('')}(.*)$`, 's');
  for (const [index, line] of text.split('\n').entries()) {
    const [, , , , user, field] = form.exec(line.replace(/\r+$/, '')) ?? [];
    if (field !== undefined) return { field, number: index + 1, database, namesKoi: user !== '*' };
  }
  return undefined;
}

/**
 * Whether all clients derive the same key from this password. Clients normalise a password (SASLprep), but libpq only
 * if it is valid UTF-8 and has no forbidden character. True if that makes no difference, or if the password ends up as
 * plain Latin or Greek letters.
 */
function isReadAlike(password: string): boolean {
  if (/[\ufffd\u1680\u1806\p{Default_Ignorable_Code_Point}]/u.test(password)) return false;
  const normal = password.normalize('NFKC');
  return normal === password || /^[ -~\u00a1-\u017f\u0391-\u03c9]+$/.test(normal);
}

function passwordOf({ field, number }: Entry): Password {
  if (field === '')
    return { fault: `has no password on line ${number}: use the form ${USUAL_LINE}` };
  if (field.replace(/\\./gs, '').includes(':')) {
    const remedy = 'write \\: instead';
    return {
      fault: `has a password on line ${number} that is cut short by a colon: ${remedy}`,
    };
  }
  const password = field.replace(/\\(.)/gs, '$1');
  if (isReadAlike(password)) return { password };
  const remedy = 'save the file as UTF-8, or choose an ASCII password';
  return {
    password,
    fault: `has a password on line ${number} that different clients would read differently: ${remedy}`,
  };
}

/** Returns the password of these lines, or a fault if there is none or they disagree: the role has only one. */
function commonPassword(entries: readonly Entry[]): Password {
  const [first] = entries;
  if (first === undefined) return { fault: `has no line of the form ${USUAL_LINE}` };
  const chosen = passwordOf(first);
  const other = entries.find((entry) => passwordOf(entry).password !== chosen.password);
  if (other === undefined || chosen.password === undefined) return chosen;
  const lines = `${first.number} and ${other.number}`;
  return {
    fault: `has different passwords for the role koi on lines ${lines}: put ${USUAL_LINE} first`,
  };
}

function entriesFor(text: string, hostPattern: string, port: number): readonly Entry[] {
  return DATABASES.flatMap((database) => entryIn(text, hostPattern, port, database) ?? []);
}

/**
 * Returns the password of the role koi that the passfile `text` gives for connections to another host, or what is wrong
 * with the file. `host` is the value of libpq's parameter of that name.
 */
export function passwordFor(text: string, host: string, port: number): Password {
  const entries = entriesFor(text, spelling(host), port);
  if (entries.some(({ database }) => database === 'replication')) return commonPassword(entries);
  return {
    fault: `has no line for ${host}, port ${port} and the database replication: add ${USUAL_LINE}`,
  };
}

/**
 * Returns the password that the role koi has to have according to the passfile `text`, or what is wrong with the file.
 * It is the one for the other hosts, as far as koi knows them yet.
 */
export function rolePassword(text: string, peers: readonly string[], port: number): Password {
  const forPeers = peers.flatMap((host) => entriesFor(text, spelling(host), port));
  const found = [forPeers, entriesFor(text, '\\*', port), entriesFor(text, '.*?', port)];
  const entries = found.find(({ length }) => length > 0) ?? [];
  // A line for any user may be meant for another server, on a host that does not have this service.
  const named = entries.filter(({ namesKoi }) => namesKoi);
  const chosen = commonPassword(named.length > 0 ? named : entries);
  if (chosen.fault !== undefined || entries.some(({ database }) => database === 'postgres'))
    return chosen;
  return {
    ...chosen,
    fault: `has no line for the database postgres, which a rewind needs: add ${USUAL_LINE}`,
  };
}
