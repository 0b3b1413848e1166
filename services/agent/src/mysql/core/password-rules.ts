// Which passwords the replication accepts. koi uses the first line of the file as it is, except for its line end.

const BYTES_MAX = { MariaDB: 96, MySQL: 32 } as const;

export interface PasswordFacts {
  readonly password: string;
  readonly bytes: number;
  readonly file: string;
  readonly server: keyof typeof BYTES_MAX;
}

/** Returns why replication cannot use the password (it is empty or too long), or undefined if it can. */
export function passwordFault({
  password,
  bytes,
  file,
  server,
}: PasswordFacts): string | undefined {
  if (password === '') return `${file} has no password in its first line`;
  if (bytes <= BYTES_MAX[server]) return undefined;
  return `the password in ${file} is too long: ${server} replication allows at most ${BYTES_MAX[server]} bytes`;
}

/** The invisible characters that a password may have, each with its description. */
const INVISIBLE_CHARACTERS = [
  [/^\uFEFF/, 'a byte order mark'],
  [/\uFFFD/, 'bytes that are not UTF-8'],
  [/^\s|\s$/, 'whitespace at its start or end'],
] as const;

/** Returns advice for a refused login. Password files that look alike may differ in invisible characters. */
export function deniedRemedy(password: string, file: string): string {
  const unseen = INVISIBLE_CHARACTERS.find(([form]) => form.test(password))?.[1];
  const hint =
    unseen === undefined
      ? 'Whitespace and a byte order mark count as part of the password'
      : `On this host, the password has ${unseen}`;
  return `Put the same password into ${file} on all hosts. ${hint}`;
}

/** The remedy for a login that may have been denied because of the address that it came from. */
export const ADDRESS_REMEDY =
  'If this host connects from an address that koi does not know, add that address to the "peer-addresses" setting';
