// The password of the role koi: as libpq reads it in the passfile, and as the server stores it.
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { mayAccess } from '../../io/owned-files.ts';

const ITERATIONS = 4_096;

export type Passfile =
  | { readonly password: string; readonly fault?: never }
  | { readonly password?: never; readonly fault: string };

export function readPassfile(file: string): Passfile {
  const line = '*:*:*:koi:PASSWORD';
  if (!mayAccess(file, 'read') || !statSync(file).isFile()) {
    return {
      fault: `postgres cannot read ${file}: it needs a line ${line}, the same on all hosts`,
    };
  }
  if ((statSync(file).mode & 0o077) !== 0) {
    return { fault: `others may read ${file}, so PostgreSQL ignores it: chmod 600 ${file}` };
  }
  const field =
    /^[^#:\n]*:[^:\n]*:[^:\n]*:(?:koi|\*):(.*)$/m.exec(readFileSync(file, 'utf8'))?.[1] ?? '';
  if (field === '') return { fault: `${file} has no line ${line}` };
  if (field.replace(/\\./g, '').includes(':')) {
    return { fault: `the password in ${file} has a colon, where it would end: write \\: instead` };
  }
  return { password: field.replace(/\\(.)/g, '$1') };
}

/** What the server stores instead of a password (RFC 5803). Clients normalise a password before they use it. */
export function verifierOf(
  password: string,
  salt = randomBytes(16),
  iterations = ITERATIONS,
): string {
  const salted = pbkdf2Sync(password.normalize('NFKC'), salt, iterations, 32, 'sha256');
  const keyOf = (name: string) => createHmac('sha256', salted).update(name).digest();
  const stored = createHash('sha256').update(keyOf('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${stored}:${keyOf('Server Key').toString('base64')}`;
}

/** The hash takes milliseconds, and the agent compares each second. */
let last:
  | { readonly password: string; readonly verifier: string; readonly isSame: boolean }
  | undefined;

export function isVerifierOf(password: string, verifier: string): boolean {
  if (last?.password !== password || last.verifier !== verifier) {
    const [, iterations, salt] = /^SCRAM-SHA-256\$([1-9]\d{0,5}):([^$]+)\$/.exec(verifier) ?? [];
    const same = salt && verifierOf(password, Buffer.from(salt, 'base64'), Number(iterations));
    last = { password, verifier, isSame: same === verifier };
  }
  return last.isSame;
}
