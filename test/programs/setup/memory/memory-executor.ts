// The executor for hosts in memory. ssh's executor is hosts/ssh-executor.ts.
import type { Duration } from '@koi/lib/base/time';
import { HANDED_BACK } from '@koi/lib/services/hand-back';
import { localAgentsOf } from '@koi/lib/settings/agent-folders';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import {
  type Answers,
  type Facts,
  factsIn,
  INSTALLED,
  PKI,
  PKI_STAGE,
  REBOOT_DUE,
  REPLACED_AUTHORITIES,
  UNFINISHED,
  UNFINISHED_CONFIG,
  UNWATCHED,
} from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Action, Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import {
  type Host,
  overSsh,
  type ShellResult,
  thisHost,
} from '../../../../services/setup/src/hosts/shell-host.ts';
import { uploadDirectory } from '../../../../services/setup/src/own-host/tree-transfer.ts';
import { CERTIFICATE_ACTIONS, issuedFile } from './certificate-actions.ts';
import { ORDERS, UNIT_ACTIONS } from './daemon-actions.ts';
import { basicsOn, failed, printed } from './executor-basics.ts';
import { FILE_ACTIONS, nodeAt } from './file-actions.ts';
import { viewFrom } from './memory-admin.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { CERTIFICATE, KEY, MemoryHost, PROGRAM, TRUSTED } from './memory-host.ts';
import { ConnectionLost, isReachable, MemoryShell, machineAt, type Twins } from './memory-shell.ts';
import { remembering } from './remembering.ts';
import { DATABASE, LOCAL, PASSWORD, servicesIn, treeOn } from './service-files.ts';

const LOGIN_TAKES: Duration = 100;

const TWINS: Twins = { ...FILE_ACTIONS, ...CERTIFICATE_ACTIONS, ...UNIT_ACTIONS, ...ORDERS };

const parsed = remembering((name: string, configText: string) => {
  const facts = factsIn(name, { ...answersOf(new MemoryHost(name)), configText });
  return typeof facts === 'string' ? facts : facts.config;
});

function factsOf(machine: MemoryHost): Facts | string {
  const answers = answersOf(machine);
  const config = parsed(machine.name, answers.configText);
  return typeof config === 'string' ? config : { ...answers, config };
}

export function executorOn(world: MemoryCluster): Executor {
  /** Undefined: the host does not answer. */
  function ask<Answer>(host: Host, question: (machine: MemoryHost) => Answer): Answer | undefined {
    world.moments.requireAlive();
    const machine = machineAt(world, host);
    return isReachable(world, machine) ? question(machine) : undefined;
  }
  function askOrFail<Answer>(host: Host, question: (machine: MemoryHost) => Answer): Answer {
    const answer = ask(host, question);
    if (answer === undefined) throw refused(`cannot read the services on ${host.name}`);
    return answer;
  }
  const listServices = (host: Host, directory: string) =>
    askOrFail(host, (machine) => servicesIn(machine, directory));
  return {
    ...basicsOn(world.moments),
    // The only other request is the trial of ports, and these hosts have no firewalls.
    request: async ({ host, command: [name, device] }) =>
      ask(host, (one) =>
        printed(name === 'choose-watchdog' ? one.chooseWatchdog(device) : undefined),
      ) ?? failed(),
    act: (action) => act(world, action),
    order: (host, order) => act(world, { ...order, host }),
    hostAt: async (name, _address, user) =>
      name === world.typedOn?.name ? thisHost(name) : overSsh(name, name, user),
    async facts(host) {
      if (host.destination === '' && !world.typedOn) return factsOf(new MemoryHost('workstation'));
      return ask(host, factsOf) ?? `cannot log in to ${host.name}: ssh: no route to host`;
    },
    knowsName: async () => true,
    packages: async () => ({ manager: 'dpkg', versions: new Map() }),
    addresses: async () => ({ login: '', own: [] }),
    machine: async (host) =>
      askOrFail(host, ({ isVirtual, disk }) => ({
        isVirtual,
        hasTiming: /^timing:/m.test(disk.read(CONFIG_FILE)),
      })),
    async status(host) {
      const leader = ask(host, (machine) => viewFrom(world, machine))?.leader;
      const out = leader ? 'automatic failover: READY' : 'UNKNOWN: nobody leads';
      return { succeeded: Boolean(leader), code: leader ? 0 : 3, out, errors: '' };
    },
    cluster: async (host) => ask(host, (machine) => viewFrom(world, machine)),
    resolve: async (nodes) => nodes.map(({ name }) => nodeAt(name)),
    download: async (host, directory) => askOrFail(host, (machine) => treeOn(machine, directory)),
    missingUnits: async (host, units) =>
      askOrFail(host, ({ disk }) =>
        units.filter((unit) => !disk.has(`/etc/systemd/system/${unit}`)),
      ),
    async lock(host) {
      const machine = askOrFail(host, (one) => one);
      if (machine.isLocked) return undefined;
      machine.isLocked = true;
      return { [Symbol.dispose]: () => void Object.assign(machine, { isLocked: false }) };
    },
    async upload(host, tree, digest) {
      const shell = new MemoryShell(world, host);
      const { disk, config } = askOrFail(host, (machine) => machine);
      for (const [path, file] of Object.entries(tree)) {
        if (config === undefined || file.kind !== 'file') continue;
        const write = () =>
          disk.write(`${uploadDirectory(config, digest)}/${path}`, atob(file.base64));
        try {
          shell.effect(`uploading ${path}`, write);
        } catch (error) {
          throw error instanceof ConnectionLost ? refused(error.message) : error;
        }
      }
    },
    services: async (host, directory) => listServices(host, directory),
    passwords: async (host, directory, skipped) =>
      listServices(host, directory).includes(DATABASE) && !skipped.includes(DATABASE)
        ? [PASSWORD]
        : [],
    agents: async (host, directory, skipped) =>
      listServices(host, directory).includes(LOCAL) && !skipped.includes(LOCAL)
        ? [`${localAgentsOf(directory)}/${LOCAL}`]
        : [],
    digest: async (host, directories) =>
      askOrFail(host, ({ disk }) =>
        directories
          .flatMap((directory) => disk.list(directory).map((path) => `${directory}/${path}`))
          .map((file) => `${file}=${disk.read(file)}`)
          .join(),
      ),
    unwatched: async (host) => askOrFail(host, ({ disk }) => disk.read(UNWATCHED)),
    issued: async (host, name) => ask(host, ({ disk }) => disk.read(issuedFile(name))) ?? '',
    hasCharter: async (host) =>
      ask(host, (one) => one.running.has('elector') && one.record.charter !== undefined) === true,
    hasBooted: async (host) => ask(host, ({ disk }) => !disk.has(REBOOT_DUE)) === true,
  };
}

function answersOf({ name, disk, running, enabled }: MemoryHost): Answers {
  const read = (path: string) => disk.read(path).trim();
  return {
    hostname: name,
    setup: disk.has(PROGRAM) ? PROGRAM : '',
    version: read(PROGRAM),
    installed: read(INSTALLED),
    configText: read(CONFIG_FILE),
    trusted: read(TRUSTED),
    certificate: read(KEY) && read(CERTIFICATE),
    authority: read(`${PKI}/ca.pem`),
    unfinished: read(UNFINISHED),
    noteFiles: [
      HANDED_BACK,
      UNWATCHED,
      PKI_STAGE,
      REPLACED_AUTHORITIES,
      UNFINISHED_CONFIG + DATABASE,
      ...[...'abcde'].map(issuedFile),
    ]
      .filter((path) => disk.has(path) || (path === PKI_STAGE && disk.list(path).length > 0))
      .join('\n'),
    rebootDue: read(REBOOT_DUE),
    units: [...running.keys()].toSorted().join('\n'),
    enabled: [...enabled].toSorted().join('\n'),
  };
}

async function act(world: MemoryCluster, action: Action): Promise<ShellResult> {
  // TypeScript cannot see that the function and the action are of the same kind.
  const twin = TWINS[action.kind] as ((shell: MemoryShell, action: Action) => unknown) | undefined;
  if (twin === undefined || !('host' in action))
    throw new Error(`hosts in memory cannot do ${action.kind}`);
  const work = async (shell: MemoryShell) => {
    await twin(shell, action);
    return printed();
  };
  // The line of a reboot takes every failure of ssh for a success.
  return await inShell(world, action.host, work, action.kind === 'reboot' ? printed() : undefined);
}

/** Logs in to a host, and works there. `ifLost`: the result if the connection fails. */
export async function inShell(
  world: MemoryCluster,
  host: Host,
  work: (shell: MemoryShell) => ShellResult | Promise<ShellResult>,
  ifLost?: ShellResult,
): Promise<ShellResult> {
  const shell = new MemoryShell(world, host);
  await world.moments.sleep(LOGIN_TAKES);
  try {
    shell.reach();
    const said = await work(shell);
    // The work may be done, and its answer lost.
    shell.reach();
    return said;
  } catch (error) {
    if (error instanceof ConnectionLost) return ifLost ?? failed(error.message);
    if (error instanceof Failure) return failed(error.message, error.exitCode);
    throw error;
  }
}
