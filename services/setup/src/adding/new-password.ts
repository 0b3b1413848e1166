// Makes a service's password file, in the form that its agent needs.
import { hash, randomBytes } from 'node:crypto';
import { accountOf } from '../own-host/pack-passwords.ts';
import { guardedText, writeGuarded } from './guarded-file.ts';

function newPassword(agent: string): string {
  const random = (bytes: number) => randomBytes(bytes).toString('hex');
  if (agent === 'postgresql') return `*:*:*:koi:${random(24)}`;
  // Only a dry run makes such a key, in place of one that is not copied yet.
  if (agent === 'dns') return `key "koi" { algorithm hmac-sha256; secret "${random(16)}"; };`;
  // MySQL allows 32 bytes, and the first four satisfy validate_password.
  return agent === 'mysql' ? `Ko1-${random(14)}` : random(24);
}

/** By this, hosts compare a password. Undefined: the text has none. */
export function digestOfPassword(text = ''): string | undefined {
  return text.trim() === '' ? undefined : hash('sha256', text.replace(/[\r\n]+$/, ''));
}

export function hasPassword(file: string): boolean {
  return digestOfPassword(guardedText(file)) !== undefined;
}

/** A file with a password stays. `present`: the password that the server has; empty if it has none. */
export function makePassword(file: string, agent: string, present = ''): void {
  if (hasPassword(file)) return;
  // libpq reads its file itself. The other agents get the password from root.
  const owner = agent === 'postgresql' ? accountOf('passwd', 'postgres')?.number : undefined;
  const [uid = 0, gid = 0] = [owner ?? process.geteuid?.(), process.getegid?.()];
  writeGuarded(file, `${present || newPassword(agent)}\n`, { mode: 0o600, uid, gid });
}
