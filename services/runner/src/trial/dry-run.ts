// `koi-admin try SERVICE --dry-run`: runs the service's script `dry-run`, which prints what koi would do on this host,
// and changes nothing. It gets the environment of a status script.

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { scriptTimeouts } from '@koi/lib/config/config';
import { electorHosts } from '@koi/lib/config/config-address';
import { objectionsToPath } from '@koi/lib/config/path-safety';
import { bulletinFromWire, runnerState } from '@koi/lib/protocol/wire-report';
import { optional } from '@koi/lib/rpc/wire-value';
import type { ScriptEnvironment } from '../core/facts/effect.ts';
import { timeoutOf } from '../core/facts/options.ts';
import { signalGroup } from '../io/process/living-process.ts';
import { ScriptPlans } from '../io/script/script-plan.ts';
import { dialRunner, fetchRunnerStanding, TrialRefusal } from './trial-permission.ts';
import type { TrialSetting } from './trial-scripts.ts';

/** The name of this script in the directory of a service or of an agent. */
const DRY_RUN = 'dry-run';

/**
 * Runs the service's script `dry-run`, which prints to stdout what koi would do on this host. Returns its exit code, or
 * null if a signal has ended it. Throws a `TrialRefusal` if the script is missing, unsafe or cannot start.
 */
export async function dryRun(setting: TrialSetting): Promise<number | null> {
  const { config, entry, group, directory, onInterrupt } = setting;
  const { name, place } = entry;
  const { directory: own = '', settings = undefined } = place.kind === 'directory' ? place : {};
  const files = [own, settings?.agent || own].map((folder) => join(folder, DRY_RUN));
  const file = own === '' ? undefined : files.find((path) => existsSync(path));
  if (file === undefined) throw new TrialRefusal(`${name} has no script ${DRY_RUN}`);
  const [unsafe] = await objectionsToPath(file);
  if (unsafe !== undefined) {
    throw new TrialRefusal(
      `${file} will not be run, because other users could change it: ${unsafe}`,
    );
  }
  const places = { output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => directory } };
  const plans = new ScriptPlans({ ...config, ...config.runner, node: config.name, group }, places);
  plans.place([entry]);
  const plan = plans.planOf(name, 'status', await environmentOf(setting));
  const env = { ...plan?.environment, KOI_ACTION: DRY_RUN };
  // Before the script starts: a signal that arrived in between would end this process, and leave the script running.
  onInterrupt(() => signalGroup(child.pid ?? 0, 'SIGKILL'));
  const child = spawn(file, { cwd: own, env, detached: true, stdio: ['ignore', 1, 1] });
  return await new Promise((resolve, reject) => {
    child.once('close', resolve).once('error', ({ message }) => reject(new TrialRefusal(message)));
  });
}

/**
 * Returns the environment that koi-runner would give the status script now. If koi-runner does not run, nothing is
 * known about the cluster.
 */
async function environmentOf({ config, entry, group }: TrialSetting): Promise<ScriptEnvironment> {
  const connection = await dialRunner(config);
  const runner = connection && (await fetchRunnerStanding(connection, group));
  const bulletin = optional(runner?.bulletin, bulletinFromWire);
  const hosts = electorHosts(config.electors).map(({ name, host }) => ({ name, address: host }));
  const value = bulletin?.values.find(({ service }) => service === entry.name)?.text;
  const state = runner ? runnerState.fromWire(runner.state, 'state') : 'disconnected';
  return {
    state,
    promoted: state === 'master',
    epoch: Number(runner?.epoch ?? 0),
    master: runner?.master || undefined,
    members: bulletin?.members ?? hosts,
    time: timeoutOf('status', entry, scriptTimeouts(config)),
    value: value ?? '',
    kept: value !== undefined,
    inSync: bulletin?.inSync.find(({ service }) => service === entry.name),
  };
}
