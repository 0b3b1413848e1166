// Runs a step of `rebuild-standby` with the real programs, on a host b that has one service and no daemons.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAgentFolder } from '../../../daemons/cluster/agent-folder.ts';
import type { Settings } from '../../agents/trial-service.ts';

const SETUP = join(import.meta.dirname, '../../../../services/setup/dist/koi-setup.js');

/** The name of that host's cluster, which is part of the paths in /run. */
export const CLUSTER = `rebuild-${process.pid}`;

/** Returns the step's exit code, and all that it has printed. `wrapper` is a command that runs the step. */
export function takeRebuildStep(
  agent: string,
  settings: Settings,
  step: 'measure' | 'inspect' | 'discard' | 'review',
  acceptsOwnWrites = false,
  wrapper: readonly string[] = [],
): { readonly code: number | null; readonly said: string } {
  const folder = mkdtempSync(join(tmpdir(), 'koi-rebuild-'));
  try {
    const [config, servicesDirectory] = [join(folder, 'koi.yaml'), join(folder, 'services')];
    mkdirSync(servicesDirectory);
    writeAgentFolder(servicesDirectory, agent, settings);
    const electors = [{ name: 'b', address: '127.0.0.1:42012' }];
    const content = { cluster: CLUSTER, name: 'b', tls: 'insecure', electors };
    writeFileSync(config, JSON.stringify({ ...content, runner: { servicesDirectory } }));
    const request = JSON.stringify({ step, service: agent, acceptsOwnWrites });
    const words = [SETUP, '--config', config, 'rebuild-standby-step', request];
    const [program = '', ...rest] = [...wrapper, process.execPath, ...words];
    const { status, stdout, stderr } = spawnSync(program, rest, { encoding: 'utf8' });
    return { code: status, said: stdout + stderr };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
