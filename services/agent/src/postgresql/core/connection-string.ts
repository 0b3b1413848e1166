// Reads a connection string as libpq does, and hands it to a program. Every user can read a program's arguments, and
// any part of a mistyped string may be a piece of a password. So no error here quotes a value.
/** libpq's connection parameters, by name. */
export type Connection = ReadonlyMap<string, string>;

type Pair = readonly [name: string, value: string];

const PAIR = /\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!')((?:[^\s\\]|\\.?)*))/gsy;
const URI = /^postgres(?:ql)?:\/\/(?:([^:@/]*)(?::([^@/]*))?@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s;
const SECRET = /password|secret|_key$/;

function unreadable(): Error {
  return new Error('primary_conninfo is not a valid connection string: correct it');
}

function pairsInWords(text: string): readonly Pair[] {
  if (text.replace(PAIR, '').trim() !== '') throw unreadable();
  return [...text.matchAll(PAIR)].map(([, name = '', quoted, plain = '']) => [
    name,
    (quoted ?? plain).replace(/\\(.?)/gs, '$1'),
  ]);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw unreadable();
  }
}

function pairsInUri(parts: readonly (string | undefined)[]): readonly Pair[] {
  const [, user = '', password = '', servers = '', dbname = '', query = ''] = parts;
  const places = servers.split(',').map((one) => /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/s.exec(one));
  const host = places.map((place) => place?.[1] ?? place?.[2] ?? '').join(',');
  const port = places.map((place) => place?.[3] ?? '').join(',');
  const before = Object.entries({ user, password, host, port, dbname });
  const after = (query.match(/[^&]+/g) ?? []).map((parameter): Pair => {
    const [, name = '', value = ''] = /^([^=]*)=([^=]*)$/.exec(parameter) ?? [];
    if (!/^\w+$/.test(decoded(name))) throw unreadable();
    return [name, value];
  });
  return [...before.filter(([, value]) => value !== ''), ...after].map(([name, value]) => [
    decoded(name),
    decoded(value),
  ]);
}

/** Translates `requiressl` and `ssl=true` to `sslmode`. A service file does not accept these older spellings. */
function modern([name, value]: Pair): Pair {
  if (name === 'requiressl') return ['sslmode', value.startsWith('1') ? 'require' : 'prefer'];
  return name === 'ssl' && value === 'true' ? ['sslmode', 'require'] : [name, value];
}

/** Parses a libpq connection string, as keywords or as a URI, into its parameters. Throws if it is malformed. */
export function parseConnectionString(text: string): Connection {
  const uri = URI.exec(text);
  return new Map((uri === null ? pairsInWords(text) : pairsInUri(uri)).map(modern));
}

/** Quotes and escapes a value for a libpq connection string. */
export function quotedValue(value: string): string {
  return `'${value.replace(/['\\]/g, '\\$&')}'`;
}

/** The arguments, environment variables and service file that give a client program its connection parameters. */
export interface ClientParameters {
  readonly words: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** The text of the file that PGSERVICEFILE has to name. libpq has no variable for sslpassword. */
  readonly serviceFile?: string;
}

/**
 * Returns the arguments, variables and service file that pass a connection to a client program, with no secret on its
 * command line. Throws if the parameters cannot be passed so.
 */
export function clientParametersOf(connection: Connection): ClientParameters {
  const password = connection.get('password');
  const environment = password === undefined ? {} : { PGPASSWORD: password };
  const pairs = [...connection].filter(([name]) => name !== 'password');
  // One service cannot name another.
  if (connection.has('service')) {
    if (pairs.some(([name]) => SECRET.test(name)))
      throw new Error(
        'primary_conninfo contains both a service and a secret such as sslpassword: ' +
          'move the secret to the connection service file',
      );
    const quoted = pairs.map(([name, value]) => `${name}=${quotedValue(value)}`);
    return { words: ['-d', quoted.join(' ')], environment };
  }
  if (pairs.some(([, value]) => /\n|[ \t\r\v\f]$/.test(value)))
    throw new Error(
      'a value in primary_conninfo contains a line break or ends with a space, which koi cannot pass on: change it',
    );
  const lines = pairs.map(([name, value]) => `${name}=${value}\n`);
  return {
    words: [],
    environment: { ...environment, PGSERVICE: 'koi' },
    serviceFile: `[koi]\n${lines.join('')}`,
  };
}
