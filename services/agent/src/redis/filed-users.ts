// The users in a server's files. Redis reads them last: an aclfile cancels `requirepass` even if it lacks the user
// default, and so does a line from CONFIG REWRITE.
import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { configurationIn, decoded } from './configuration.ts';

interface FiledUsers {
  /** Empty if the users are in redis.conf. */
  readonly aclFile: string;
  /** The passwords of each user, as ACL LIST shows them. */
  readonly hashes: ReadonlyMap<string, readonly string[]>;
}

function hashOf(password: Buffer): string {
  return `#${hash('sha256', password)}`;
}

function hashesIn(rules: readonly string[]): readonly string[] {
  return rules
    .slice(rules.findLastIndex((rule) => /^(nopass|reset(pass)?)$/i.test(rule)) + 1)
    .map((rule) => (rule.startsWith('>') ? hashOf(Buffer.from(rule.slice(1), 'latin1')) : rule))
    .filter((rule) => rule.startsWith('#'));
}

/** Reads the ACL users and their password hashes from the configuration `file`, or from the aclfile that it names. */
export function filedUsers(file: string): FiledUsers {
  const configuration = configurationIn(file);
  const named = configuration.get('aclfile') ?? '';
  const aclFile = named && resolve(configuration.directory, named);
  const users = (aclFile === '' ? configuration : configurationIn(aclFile)).lines
    .filter(({ name }) => name === 'user')
    .map(({ values: [name = '', ...rules] }) => [decoded(name), hashesIn(rules)] as const);
  return { aclFile, hashes: new Map(users) };
}

/**
 * Returns why a server that starts with these files would not require koi's password, with the remedy. Undefined if it
 * would.
 */
export function whyOtherPassword(
  file: string,
  { user, password, passwordFile }: Readonly<Record<'user' | 'password' | 'passwordFile', string>>,
): string | undefined {
  const { aclFile, hashes } = filedUsers(file);
  const name = user || 'default';
  if (aclFile === '' && !hashes.has(name)) return undefined;
  if (password !== '' && hashes.get(name)?.includes(hashOf(Buffer.from(password))))
    return undefined;
  const cause =
    `the user ${name} in ${aclFile || file} does not have koi's password, ` +
    'and requirepass has no effect in that case';
  const line = `user ${name} on >PASSWORD ~* &* +@all`;
  return `${cause}: define the user there with the line \`${line}\`, where PASSWORD is the password in ${passwordFile}`;
}
