// Reads the verdict of one host from each place that shows it.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { showStatus } from '../../../services/setup/src/commands/show-status.ts';
import type { Executor } from '../../../services/setup/src/hosts/host-work.ts';
import { thisHost, words } from '../../../services/setup/src/hosts/shell-host.ts';
import { SSH } from '../../../services/setup/src/hosts/ssh-executor.ts';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { quietSession } from '../../programs/setup/memory/interruptions.ts';
import { executorOn } from '../../programs/setup/memory/memory-executor.ts';
import { clusterOf } from '../../programs/setup/memory/story-runner.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';

const KOI_ADMIN = fileURLToPath(
  new URL('../../../services/admin-cli/bin/koi-admin', import.meta.url),
);

/** All verdicts in a text, so that a second one is noticed. */
export function verdictsIn(text: string): string {
  return [...new Set(text.match(/READY|BLOCKED|DOWN|UNKNOWN/g))].join();
}

export async function readVerdicts(cluster: TestCluster, host: string, page: Page) {
  const elector = ['--elector', `unix:${cluster.socket(host, 'elector')}`];
  const admin = (...command: readonly string[]) => koiAdmin([...elector, ...command]);
  const check = await admin('get-cluster', '--check');
  const setup = await setupStatus(join(cluster.servicesOf(host), '../bin'), elector);
  const metrics = await (await fetch(`http://${cluster.httpAddress(host)}/metrics`)).text();
  const texts = {
    api: JSON.parse((await admin('get-cluster', '-o', 'json')).out).cluster.verdict.state,
    check: check.out,
    getCluster: (await admin('get-cluster')).out,
    why: (await admin('why')).out,
    setup: setup.out,
    metrics: String(metrics.match(/^koi_verdict\{.*\} 1$/gm)).toUpperCase(),
    page: await page.innerText('body'),
  };
  return { texts, exits: [check.exit, setup.exit] };
}

/** koi-setup finds its hosts in memory, and asks the real koi-admin about the cluster. */
async function setupStatus(directory: string, elector: readonly string[]) {
  mkdirSync(directory, { recursive: true });
  const script = `#!/bin/sh\nexec ${words(KOI_ADMIN, ...elector)} "$@"\n`;
  writeFileSync(join(directory, 'koi-admin'), script, { mode: 0o755 });
  const { PATH = '' } = process.env;
  if (!PATH.startsWith(directory)) process.env['PATH'] = `${directory}:${PATH}`;
  const host = thisHost('a');
  const executor: Executor = {
    ...executorOn(clusterOf({ voters: 'abc', runners: 'abc', typedOn: 'a' })),
    status: (_, format) => SSH.status(host, format),
    cluster: () => SSH.cluster(host),
  };
  const lines: string[] = [];
  const exit = await showStatus(executor, quietSession(lines), {});
  return { exit, out: lines.join('\n') };
}
