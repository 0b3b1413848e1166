// The password of the role koi: as libpq reads it in the passfile, and as the server stores it.
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { type Invocation, type Member, otherMembers } from '../../core/facts/invocation.ts';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import { keepingLastResult } from '../../io/last-result.ts';
import { mayAccess } from '../../io/owned-files.ts';
import { type Password, passwordFor, rolePassword, USUAL_LINE } from '../core/passfile-lines.ts';
import { libpqHostOf } from './settings.ts';

const ITERATIONS = 4_096;

function readPassfile(file: string, choose: (text: string) => Password): Password {
  const found = mayAccess(file, 'read') ? statSync(file) : undefined;
  if (!found?.isFile()) {
    return {
      fault:
        `postgres cannot read ${file}. ` +
        `That file must contain the line ${USUAL_LINE}, with the same password on all hosts`,
    };
  }
  if ((found.mode & 0o077) !== 0) {
    return {
      fault: `other users have access to ${file}, so PostgreSQL ignores it: run chmod 600 ${file}`,
    };
  }
  const chosen = choose(readFileSync(file, 'utf8'));
  return chosen.fault === undefined ? chosen : { ...chosen, fault: `${file} ${chosen.fault}` };
}

/**
 * Reads from the passfile the password with which this host logs in to `host` as koi, or what is wrong with the file.
 */
export function readPeerPassword(settings: PostgresqlSettings, host: Member): Password {
  const { passfile, port } = settings;
  return readPassfile(passfile, (text) => passwordFor(text, libpqHostOf(settings, host), port));
}

const rolePasswordIn = keepingLastResult((text: string, port: number, ...peers: string[]) =>
  rolePassword(text, peers, port),
);

/** Reads from the passfile the password that the role koi should have, or what is wrong with the file. */
export function readRolePassword({
  settings,
  invocation,
}: {
  readonly settings: PostgresqlSettings;
  readonly invocation: Invocation;
}): Password {
  const peers = otherMembers(invocation).map((host) => libpqHostOf(settings, host));
  return readPassfile(settings.passfile, (text) => rolePasswordIn(text, settings.port, ...peers));
}

/**
 * Returns the SCRAM-SHA-256 verifier that the server stores instead of a password (RFC 5803). The password is
 * normalised first, as clients do.
 */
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

/** Whether a stored verifier belongs to this password. The hash takes milliseconds. */
export const isVerifierOf = keepingLastResult((password: string, verifier: string): boolean => {
  const [, iterations, salt] = /^SCRAM-SHA-256\$([1-9]\d{0,5}):([^$]+)\$/.exec(verifier) ?? [];
  if (salt === undefined) return false;
  return verifierOf(password, Buffer.from(salt, 'base64'), Number(iterations)) === verifier;
});
