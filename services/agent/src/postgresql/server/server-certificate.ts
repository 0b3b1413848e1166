// The files of a server's TLS. After a renewal that has spoilt them it goes on with the old ones, until it restarts.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { mayAccess } from '../../io/owned-files.ts';
import {
  type Configuration,
  fileValue,
  isOn,
  runningValue,
  type WatchedSetting,
} from '../core/configuration-facts.ts';

/** The bits of a key's mode that PostgreSQL refuses. Root's key may be readable for its group. */
const TOO_OPEN = { own: 0o077, root: 0o037 };

/**
 * Returns why the server could not use its TLS certificate, key or CA file at its next start. Undefined if TLS is off,
 * or if the files are readable and the key has a safe owner and mode.
 */
export function tlsFaultOf(configuration: Configuration, data: string): string | undefined {
  const valueFor = (name: WatchedSetting) =>
    fileValue(configuration, name) ?? runningValue(configuration, name);
  if (!isOn(valueFor('ssl'))) return undefined;
  for (const name of ['ssl_cert_file', 'ssl_key_file', 'ssl_ca_file'] as const) {
    const value = valueFor(name);
    if (!value) continue;
    const file = resolve(data, value);
    if (!mayAccess(file, 'read')) return `postgres cannot read its ${name}, ${file}`;
    const fault = name === 'ssl_key_file' ? keyFault(file) : undefined;
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function keyFault(file: string): string | undefined {
  const { uid, mode } = statSync(file);
  if (uid !== 0 && uid !== process.getuid?.())
    return `the key ${file} must be owned by postgres or root`;
  if ((mode & (uid === 0 ? TOO_OPEN.root : TOO_OPEN.own)) === 0) return undefined;
  return `other users have access to the key ${file}: run chmod ${uid === 0 ? 640 : 600} ${file}`;
}
