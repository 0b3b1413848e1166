// What koi-setup asks the agent's program for `add-service`. The program works as the database's user (A1).
import { hash } from 'node:crypto';
import * as v from 'valibot';
import { CopyAnswer, CopyRequest } from './configuration-copy.ts';
import { AgentInventory, listOf } from './host-inventory.ts';

/** The names and password hashes of PostgreSQL's users. */
export const Logins = listOf(v.tuple([v.string(), v.string()]));

export type Logins = v.InferOutput<typeof Logins>;

export const InventoryRequest = v.object({
  /**
   * - find: the servers that the service could manage.
   * - find-own: only the server that the agent would choose with these settings.
   * - secrets: what the server's clients log in with.
   * - configure: changes the files of a new installation, so that the service can work.
   * - forget-host: drops what PostgreSQL keeps for `host`, which has left the cluster.
   */
  step: v.picklist(['find', 'find-own', 'secrets', 'configure', 'forget-host']),
  host: v.optional(v.string()),
  service: CopyRequest.entries.service,
  password: CopyRequest.entries.password,
  /** The TCP ports on which something listens. */
  ports: v.optional(listOf(v.number()), []),
  logins: v.optional(Logins, []),
});

export type InventoryRequest = v.InferOutput<typeof InventoryRequest>;

/** The agent's answer. It names no packages: the database's user must not choose what root installs. */
export const InventoryAnswer = v.object({
  found: v.optional(v.pick(AgentInventory, ['servers', 'versions', 'obstacle', 'pooler']), {}),
  logins: v.optional(Logins, []),
  /** With one character for each byte. */
  password: v.optional(v.string(), ''),
  forRoot: CopyAnswer.entries.forRoot,
});

export type InventoryAnswer = Partial<v.InferOutput<typeof InventoryAnswer>>;

/**
 * Returns the SHA-256 of a password without its trailing line ends, by which hosts compare passwords. Undefined if the
 * text is missing or blank.
 */
export function digestOfPassword(text = ''): string | undefined {
  return text.trim() === '' ? undefined : hash('sha256', text.replace(/[\r\n]+$/, ''));
}
