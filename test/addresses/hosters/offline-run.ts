// Runs the providers' command lines and their stand-ins. They run only in a test network, which has no route to
// anywhere else, and get none of this machine's variables or credentials.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { ROOT } from '../../programs/agents/trial-service.ts';

export const EXAMPLES = join(ROOT, 'examples/hosters');

const WAIT_MAX: Duration = 90_000;

/** `KOI_TEST_HOSTERS` may name a directory with other versions of `hcloud` and `aws`. */
const PATH = [process.env['KOI_TEST_HOSTERS'], '/usr/sbin:/usr/bin:/sbin:/bin']
  .filter(Boolean)
  .join(':');

export function runOffline(
  network: TestNetwork,
  member: string,
  words: readonly string[],
  variables: Readonly<Record<string, string>>,
) {
  const [command = '', ...parameters] = [...network.enter(member), ...words];
  // Newer versions of aws write a cache there.
  const HOME = mkdtempSync(join(tmpdir(), 'koi-hoster-home-'));
  const env = { PATH, HOME, AWS_EC2_METADATA_DISABLED: 'true', ...variables };
  const options = { env, encoding: 'utf8', timeout: WAIT_MAX } as const;
  const { error, status, stdout, stderr } = spawnSync(command, parameters, options);
  rmSync(HOME, { recursive: true });
  if (error !== undefined) throw error;
  return { code: status, output: stdout.trim(), errors: stderr.trim() };
}

/** Starts a program of this directory, and waits for its first output. */
export async function startStandIn(
  network: TestNetwork,
  member: string,
  program: string,
  ...words: readonly string[]
): Promise<void> {
  const path = join(import.meta.dirname, program);
  const { stdout } = network.start(member, process.execPath, path, ...words);
  if (stdout === null) throw new Error(`${program} has no output`);
  await once(stdout, 'data', { signal: AbortSignal.timeout(WAIT_MAX) });
}
