// Makes a service's password file, in the form that its agent needs.

import { randomBytes } from 'node:crypto';
import { digestOfPassword } from '@koi/lib/services/inventory-request';
import { guardedText, writeGuarded } from '../configuration/guarded-file.ts';
import { accountOf } from '../own-host/local-programs.ts';
import { DATABASE_KINDS } from './database-kinds.ts';

function newPassword(agent: string): string {
  const random = (bytes: number) => randomBytes(bytes).toString('hex');
  // Only a dry run makes such a key, in place of one that is not copied yet.
  if (agent === 'dns') return `key "koi" { algorithm hmac-sha256; secret "${random(16)}"; };`;
  return DATABASE_KINDS[agent]?.newPassword?.(random) ?? random(24);
}

/** Whether the file exists and contains a password. */
export function hasPassword(file: string): boolean {
  return digestOfPassword(guardedText(file)) !== undefined;
}

/**
 * Writes a password file for the agent, unless the file has a password already. `present`: the server's present
 * password. If it is empty, a random one is generated.
 */
export async function makePassword(file: string, agent: string, present = ''): Promise<void> {
  if (hasPassword(file)) return;
  const user = DATABASE_KINDS[agent]?.passwordOwner;
  const owner = user === undefined ? undefined : accountOf('passwd', user)?.number;
  const [uid = 0, gid = 0] = [owner ?? process.geteuid?.(), process.getegid?.()];
  await writeGuarded(file, `${present || newPassword(agent)}\n`, { mode: 0o600, uid, gid });
}
