// `koi-setup upgrade-step REQUEST`: one step of a major upgrade on this host. Root only stores the upgrade and changes
// the service's settings. The agent's program does all work on the data, as postgres.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Config } from '@koi/lib/config/config';
import { parseYaml } from '@koi/lib/config/yaml-parser';
import {
  LAYOUT_SETTINGS,
  type LayoutSettings,
  numberAndStageOf,
  StepRequest,
  UPGRADE_FILE,
  type Upgrade,
  type UpgradeRequest,
} from '@koi/lib/services/major-upgrade';
import { readAgent } from '@koi/lib/settings/agent-file';
import { propertyOf, valueOfSetting, variableOf } from '@koi/lib/settings/setting';
import { EXIT, misused, refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { AGENT_ENVIRONMENT, agentBundle } from './agent-program.ts';
import {
  type AgentService,
  postgresqlService,
  servicesWith,
  storedUpgrade,
} from './postgresql-service.ts';
import { hasNonRootOwner, serviceFileAt } from './upgrade-paths-of-root.ts';
import { startWatcher, watchUpgrade } from './upgrade-watcher.ts';

/** Stores the upgrade on this host. Throws if the stored one is not at the `expected` number and stage. */
async function store(upgrade: Upgrade, expected: string): Promise<void> {
  const stored = storedUpgrade();
  if (numberAndStageOf(stored) !== expected)
    throw refused('another koi-setup command has continued or ended this upgrade in the meantime');
  if (!deepEqual(stored, upgrade))
    await replaceFile(UPGRADE_FILE, `${JSON.stringify(upgrade, null, 2)}\n`, { mode: 0o644 });
}

async function settingsOf({ agent, variables }: AgentService) {
  const { settings } = await readAgent(agent);
  return Object.fromEntries(
    settings.map((one) => [propertyOf(one), valueOfSetting(one, variables)]),
  );
}

/**
 * Has koi-agent take the step as postgres, with this process's input and output. Returns whether it has succeeded.
 * `others`: the services whose directories the step must not plan to use.
 */
async function runAgent(
  config: Config,
  service: AgentService,
  others: readonly AgentService[],
  request: string,
): Promise<boolean> {
  const directory = `/run/koi-${config.cluster}-${config.name}-${service.name}`;
  const ofOthers = await Promise.all(others.map(async (one) => [one.name, await settingsOf(one)]));
  const agent = spawn(
    process.execPath,
    [agentBundle(), 'postgresql-upgrade', directory, 'postgres'],
    {
      env: {
        ...AGENT_ENVIRONMENT,
        AGENT_SETTINGS: JSON.stringify(await settingsOf(service)),
        OTHER_SETTINGS: JSON.stringify(Object.fromEntries(ofOthers)),
        KOI_NODE: config.name,
        AGENT_REQUEST: request,
      },
      stdio: 'inherit',
    },
  );
  const [code] = await once(agent, 'exit');
  return code === 0;
}

/** Writes the layout settings that differ into the service's koi-service.yaml. */
async function writeSettings(service: AgentService, wanted: LayoutSettings): Promise<void> {
  const changed = LAYOUT_SETTINGS.filter(
    (name) => (wanted[name] ?? '') !== service.variables[variableOf({ name })],
  );
  if (changed.length === 0) return;
  if (wanted.data !== undefined && !hasNonRootOwner(wanted.data))
    throw refused(`${wanted.data} is not a directory that belongs to postgres`);
  using file = serviceFileAt(service.file);
  const { bytes, stats } = file.read();
  const document = parseYaml(bytes.toString(), service.file);
  for (const name of changed) {
    if (wanted[name] === undefined) document.delete(name);
    else document.set(name, wanted[name]);
  }
  await replaceFile(file.pinned, document.toString({ lineWidth: 0 }), {
    mode: stats.mode,
    owner: stats,
  });
}

/**
 * Returns the layout settings that the host's PostgreSQL service must have after this upgrade step, or undefined if the
 * step does not change them.
 */
export function settingsAfter(request: UpgradeRequest, host: string): LayoutSettings | undefined {
  if (request.step === 'adopt') return request.move.nextSettings;
  if (request.step === 'open') return request.upgrade.moves[host]?.nextSettings;
  return request.step === 'undo' ? request.upgrade.moves[host]?.oldSettings : undefined;
}

/**
 * Takes one step of a major upgrade on this host, as the JSON argument requests: stores the stage, runs koi-agent or
 * the watcher, and updates the service's settings.
 */
export const run: Run = async (session, [text = '']) => {
  const request = parseMessage(StepRequest, text, 'the request', misused);
  if ('upgrade' in request) await store(request.upgrade, request.expected);
  if (request.step === 'note') return void session.terminal.out('{}\n');
  const config = await readConfig(session);
  if (request.step === 'watch') {
    const { watch, token } = request;
    const { out } = session.terminal;
    if (token !== undefined)
      return void (await watchUpgrade(watch, token, config, (line) => out(`${line}\n`)));
    await startWatcher(watch, config);
    return void out('{}\n');
  }
  const named = 'upgrade' in request ? request.upgrade.service : request.service;
  const service = await postgresqlService(config, named);
  // Check the service's file in the first step: a later refusal would come while clients wait.
  if ('version' in request) serviceFileAt(service.file)[Symbol.dispose]();
  const all = 'version' in request ? await servicesWith('postgresql', config) : [];
  const others = all.filter(({ name }) => name !== service.name);
  if (!(await runAgent(config, service, others, text))) return EXIT.REFUSED;
  const settings = settingsAfter(request, config.name);
  if (settings !== undefined) await writeSettings(service, settings);
  return undefined;
};
