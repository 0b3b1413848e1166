// Notes in the work directory what koi has put into the new data directory. An interrupted command may leave both for
// a long time, and an administrator may meanwhile create other data there.
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { namesIn, replaceDurably, textOf } from '../../io/owned-files.ts';
import { type Claim, type NextEvidence, whyNextStays } from '../core/upgrade-removal.ts';
import type { UpgradedHost } from './upgraded-host.ts';
import { identifyData } from './version-files.ts';

const FILLING = 'filling';

function readClaim(host: UpgradedHost): Claim | undefined {
  const [data, ...words] = textOf(host.inWork('claim'))?.trim().split('\n') ?? [];
  if (data === undefined) return undefined;
  const systems = words.filter((word) => word !== FILLING);
  return { data, systems, isFilling: words.includes(FILLING) };
}

/**
 * Records durably, in the work directory, that the new data directory is koi's own. `words` are the further lines of
 * that claim file: the system identifiers of the data that koi has put there, and `filling` while it does so.
 */
export async function writeClaim(host: UpgradedHost, words: readonly string[] = []): Promise<void> {
  await mkdir(host.work, { recursive: true, mode: 0o700 });
  await replaceDurably(host.inWork('claim'), `${[host.next.data, ...words].join('\n')}\n`);
  await syncPath(dirname(host.work));
}

function evidenceOf(host: UpgradedHost): NextEvidence {
  const { next, isOpen, work } = host;
  return {
    data: next.data,
    isOpen,
    isEmpty: namesIn(next.data).length === 0,
    system: identifyData(next).system,
    claim: readClaim(host) ?? (existsSync(work) ? 'unnoted' : undefined),
  };
}

/**
 * Throws unless koi may empty the new version's data directory: any data in it must be made by koi, and not yet used by
 * its servers.
 */
export function requireOwnNext(host: UpgradedHost): void {
  const refusal = whyNextStays(evidenceOf(host));
  if (refusal !== undefined) throw new Error(refusal);
}

/**
 * Whether an earlier attempt has left the new version's directories, and koi may remove them. The existence of the work
 * directory alone does not say for which version that attempt was.
 */
export function isClaimed(host: UpgradedHost): boolean {
  return readClaim(host)?.data === host.next.data && whyNextStays(evidenceOf(host)) === undefined;
}

/**
 * Runs `fill`, which puts data into the empty new data directory. Updates the claim file before and after, so that koi
 * recognises the data as its own even after an interruption.
 */
export async function fillNext(host: UpgradedHost, fill: () => Promise<unknown>): Promise<void> {
  const systems = readClaim(host)?.systems ?? [];
  await writeClaim(host, [...systems, FILLING]);
  try {
    await fill();
  } finally {
    await writeClaim(host, [systems, identifyData(host.next).system ?? []].flat());
  }
}
