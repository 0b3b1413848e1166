// The executor of `add-service` for hosts in memory, and a way to type the command there.
import { join } from 'node:path';
import type { AddingRequest } from '@koi/lib/services/adding-request';
import type { Catalog } from '@koi/lib/services/host-inventory';
import { describeFailure, Failure, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { ROOT } from '../../../../packaging/bundles.ts';
import {
  type AddingOptions,
  addServiceOn,
} from '../../../../services/setup/src/adding/add-service.ts';
import type {
  AddingExecutor,
  HostRequest,
} from '../../../../services/setup/src/adding/adding-work.ts';
import { catalogOf } from '../../../../services/setup/src/adding/own-inventory.ts';
import { type Request, requestLine } from '../../../../services/setup/src/hosts/host-request.ts';
import type { Action } from '../../../../services/setup/src/hosts/host-work.ts';
import type { Host, ShellResult } from '../../../../services/setup/src/hosts/shell-host.ts';
import type { VolumeRequest } from '../../../../services/setup/src/hosts/volume-request.ts';
import { basicsOn, failed, memberFacts, printed } from '../memory/executor-basics.ts';
import { Moments, quietSession } from '../memory/interruptions.ts';
import { takeVolumeStep, volumeFactsOf } from '../volumes/memory-volume.ts';
import {
  type AddingHost,
  AddingWorld,
  type HostSketch,
  type Sketch,
  server,
  serviceAt,
} from './adding-world.ts';

const CATALOGS = new Map<string, Promise<Catalog>>();

/** koi's own agents. A local one is a copy of the shipped one with that name. */
async function catalogFor(agent: string): Promise<Catalog> {
  const shipped = agent.replace('local/', '');
  const known =
    CATALOGS.get(shipped) ?? catalogOf(join(ROOT, 'test/programs/setup/adding/services'), shipped);
  CATALOGS.set(shipped, known);
  const catalog = await known;
  return { ...catalog, agent: catalog.agent && { ...catalog.agent, name: agent } };
}

function factsOf(world: AddingWorld, name: string) {
  const { isOff, runner = {} }: HostSketch =
    name === 'w' ? { isOff: world.sketch.isWitnessOff === true } : world.host(name).has;
  if (isOff) return `cannot log in to ${name}`;
  const names = [...world.hosts.map((host) => host.name), 'w'];
  return memberFacts(name, names, name === 'w' ? '' : JSON.stringify(runner));
}

/** Debian's packages of PostgreSQL create a cluster, on the first free port. */
function install(host: AddingHost, packages: readonly string[]): void {
  const { servers = [], versions = [], extensions = [] } = host.has;
  const [version] = packages.flatMap((name) =>
    name === 'postgresql' ? '15' : (/^postgresql-(\d+)$/.exec(name)?.[1] ?? []),
  );
  host.change({ packages: [], extensions: extensions.filter((name) => !packages.includes(name)) });
  if (version === undefined || versions.includes(version)) return;
  const made = server({ key: `${version}/main`, port: 5432 + servers.length });
  host.change({ servers: [...servers, made], versions: [...versions, version] });
}

type Effect = (host: Host, what: string, change?: (machine: AddingHost) => unknown) => void;

function serve(world: AddingWorld, { host, request }: HostRequest, effect: Effect): void {
  if (request.kind === 'install') {
    effect(host, 'begin-install', (machine) => {
      machine.unfinished = request.packages;
      install(machine, request.packages);
    });
  }
  effect(host, request.kind, (machine) => {
    const { servers = [], passwords = {} } = machine.has;
    if (request.kind === 'install') machine.unfinished = [];
    if (request.kind === 'create-cluster')
      machine.change({
        servers: [
          ...servers,
          server({ key: request.cluster, port: request.port, isRunning: false }),
        ],
      });
    if (request.kind === 'stop-cluster')
      machine.change({
        servers: servers.map((one) =>
          one.key === request.cluster ? { ...one, isRunning: false } : one,
        ),
      });
    if (request.kind === 'make-password' && !(request.file in passwords))
      machine.change({ passwords: { ...passwords, [request.file]: `${++world.passwordsMade}` } });
    if (request.kind === 'disable-unit') {
      const { units, unit: usual } = machine.has;
      const present = units?.[request.unit]?.unit ?? usual;
      const unit = {
        ...present,
        isEnabled: false,
        isActive: !request.stops && !!present?.isActive,
      };
      machine.change({ units: { ...units, [request.unit]: { unit } } });
    }
    if (request.kind === 'configure-pooler')
      machine.change({ pooler: { port: 6432, isConfigured: true } });
    if (request.kind === 'place')
      machine.services.push(serviceAt(request.path, request.text, world.moments.now()));
  });
}

function perform(world: AddingWorld, action: Action & { host: Host }, effect: Effect): void {
  // A rolling restart ends with a switchover.
  if (action.kind === 'restart-all') {
    const next = world.hosts.find(({ name }) => name !== world.masters.get(action.group ?? ''));
    const switchover = {
      kind: 'promote',
      name: next?.name ?? '',
      group: action.group ?? '',
    } as const;
    perform(world, { ...switchover, host: action.host }, effect);
    return;
  }
  // An order has its effect on the host that it names.
  const host = { ...action.host, ...('name' in action && { name: action.name }) };
  effect(host, action.kind, (machine) => {
    if (action.kind === 'promote') world.masters.set(action.group, action.name);
    if (action.kind === 'demote') world.masters.set(action.group ?? '', '');
    if (action.kind === 'take-agents') machine.change({ lacksAgent: false });
    if (action.kind === 'copy-passwords') {
      const sent = world.host(action.from.name).has.passwords;
      machine.change({ passwords: { ...sent, ...machine.has.passwords } });
    }
  });
}

async function catalogOn(world: AddingWorld, name: string, agent: string): Promise<Catalog> {
  const host = name === 'w' ? undefined : world.host(name);
  return {
    ...(await catalogFor(agent)),
    services: host?.services ?? [],
    ...(host?.has.lacksAgent && { agent: undefined }),
  };
}

/** Undefined: the request is no question. */
async function answerOf(
  world: AddingWorld,
  { name, has, unfinished }: AddingHost,
  request: AddingRequest,
) {
  if (request.kind === 'catalog') return await catalogOn(world, name, request.agent);
  if (request.kind !== 'inventory') return undefined;
  const { remembered = [] } = world.sketch;
  const unit = has.units?.[String(request.settings['unit'])];
  return {
    installer: 'apt-get',
    ports: [],
    passwords: {},
    remembered,
    ...has,
    ...unit,
    unfinished,
  };
}

function findingsOf({ name, has: { mistakes, extensions = [] } }: AddingHost) {
  const lacking = extensions.map((one) => `${name} lacks ${one}`);
  return { obstacles: mistakes, packages: extensions, lacking };
}

function executorOn(world: AddingWorld): AddingExecutor {
  const { moments } = world;
  const reach = ({ name }: Host) => {
    moments.requireAlive();
    if (world.host(name).has.isOff) throw refused(`ssh: the connection to ${name} has failed`);
    return world.host(name);
  };
  const effect: Effect = (host, what, change) => {
    moments.effect(`${what} on ${host.name}`, () => {
      change?.(reach(host));
      reach(host).taken.add(what);
    });
    // The work may be done, and its answer lost.
    reach(host);
  };
  async function run(work: () => unknown): Promise<ShellResult> {
    await moments.sleep(100);
    try {
      return printed(await work());
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return failed(error.message);
    }
  }
  async function twin({ host, command: [name], body, input }: Request) {
    if (name === 'compare-config') return findingsOf(reach(host));
    if (name === 'take-config') return effect(host, 'configure-standby');
    if (name === 'volume-step') {
      const step = body as VolumeRequest;
      if (step.kind === 'inspect') return volumeFactsOf(reach(host));
      return effect(host, step.kind, (machine) => takeVolumeStep(machine, step));
    }
    const request = (body ?? JSON.parse(input ?? '')) as AddingRequest;
    if (host.name === 'w' && request.kind === 'catalog')
      return catalogOn(world, 'w', request.agent);
    return (await answerOf(world, reach(host), request)) ?? serve(world, { host, request }, effect);
  }
  return {
    ...basicsOn(moments),
    facts: async ({ name }) => factsOf(world, name),
    cluster: async () => world.view(),
    request(request) {
      world.commandLines.push(requestLine(request));
      return run(() => twin(request));
    },
    pipe: (_from, to) => run(() => twin(to)),
    order: (host, order) => run(() => perform(world, { ...order, host }, effect)),
    act: (action) => run(() => 'host' in action && perform(world, action, effect)),
  };
}

/** `line`: the agent and its settings. The command goes through the witness. */
export function addService(
  world: AddingWorld,
  session: CommandRun,
  line: string | readonly string[],
  options: AddingOptions = {},
) {
  const words = typeof line === 'string' ? line.split(' ') : line;
  return addServiceOn(executorOn(world))(session, words, { via: 'w', ...options });
}

/** Types the command on new hosts. `said`: all that it has printed, with its error. */
export async function tryAdding(
  sketch: Sketch,
  line: string,
  options: AddingOptions & { json?: boolean } = {},
) {
  const world = new AddingWorld(new Moments(), sketch);
  const lines: string[] = [];
  const { terminal } = quietSession(lines);
  const session: CommandRun = {
    terminal: { ...terminal, err: options.json ? terminal.err : terminal.out },
    options: { output: options.json ? 'json' : 'text' },
  };
  const failure = await addService(world, session, line, options).then(
    () => '',
    (error) =>
      error instanceof Failure ? describeFailure(error, 'koi-setup') : Promise.reject(error),
  );
  return { world, lines, failure, said: [...lines, failure].join('\n') };
}
