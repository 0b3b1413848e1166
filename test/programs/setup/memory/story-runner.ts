// Builds clusters in memory, types commands on them, and has the faults that interrupt those.
import type { Duration } from '@koi/lib/base/time';
import { VERSION } from '@koi/lib/base/version';
import { Failure } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { commandOn, type Prepare } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import type { StepOptions } from '../../../../services/setup/src/hosts/setup-steps.ts';
import { AUTHORITY_FILES, issuedFile } from './certificate-actions.ts';
import { AUTHORITY, certificateFor } from './certificates.ts';
import { BOOTS_IN } from './daemon-actions.ts';
import { clusterText } from './file-actions.ts';
import {
  authorityKept,
  dataKept,
  type Invariant,
  leaseKept,
  maintenanceNoted,
  masterSpared,
  oneMajority,
  wholeServices,
} from './host-invariants.ts';
import { type Fault, interruptEverywhere, KILL, Moments } from './interruptions.ts';
import { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { CERTIFICATE, KEY, PROGRAM, SERVICES, TRUSTED } from './memory-host.ts';
import { DATABASE, PASSWORD, putService } from './service-files.ts';

/** Longer than any wait of hosts in memory that can end. */
const TIMEOUT: Duration = 8_000;

export type Command = (world: MemoryCluster, session: CommandRun) => Promise<unknown>;

export function command<Options extends StepOptions>(
  prepare: Prepare<Options>,
  args: readonly string[],
  options: Options,
): Command {
  return async (world, session) =>
    await commandOn(executorOn(world), prepare)(session, args, { timeout: TIMEOUT, ...options });
}

/** A command that was interrupted after its last effect may refuse, because nothing is left to do. */
export function allowing(refusal: RegExp, type: Command): Command {
  return (world, session) =>
    type(world, session).catch((error) => {
      if (!(error instanceof Failure && refusal.test(error.message))) throw error;
    });
}

/** Hosts are named by one letter each. The first voter has the CA, leads, and is master. */
export interface Layout {
  readonly voters: string;
  readonly runners: string;
  /** Hosts without koi. */
  readonly blank?: string;
  /** Undefined: a machine outside the cluster. */
  readonly typedOn?: string;
}

function hostsOf({ voters, runners, blank = '' }: Layout): string {
  return [...new Set(voters + runners + blank)].join('');
}

export function clusterOf(layout: Layout, moments = new Moments()): MemoryCluster {
  const { voters, runners, typedOn } = layout;
  const world = new MemoryCluster(moments, hostsOf(layout));
  world.typedOn = typedOn === undefined ? undefined : world.host(typedOn);
  for (const name of new Set(voters + runners)) {
    const host = world.host(name);
    const holder = world.host(voters.charAt(0));
    const certificate = certificateFor(name, voters.includes(name), 'first key');
    for (const [path, text] of Object.entries(AUTHORITY_FILES)) holder.disk.store(path, text);
    holder.disk.store(issuedFile(name), certificate);
    host.disk.store(PROGRAM, VERSION);
    host.disk.store(CONFIG_FILE, clusterText(name, [...voters]));
    host.disk.store(TRUSTED, AUTHORITY);
    host.disk.store(CERTIFICATE, certificate);
    host.disk.store(KEY, 'first key');
    if (voters.includes(name)) host.enabled.add('elector');
    if (runners.includes(name)) {
      host.enabled.add('runner');
      host.disk.store(PASSWORD, 'secret');
      putService(host, SERVICES, DATABASE, 'old');
    }
    host.boot(world.now);
  }
  settle(world);
  return world;
}

/** Lets enough time pass for a boot, an election, a failover and the catching up of a standby. */
export function settle({ moments }: MemoryCluster): void {
  for (let round = 0; round < 6; round++) moments.pass(1_500);
}

/** The host is off, and stays off. */
export function die(world: MemoryCluster, name: string): void {
  world.hadPowerCut = true;
  world.host(name).cutPower();
  world.lost.add(world.host(name));
}

/** The hosts have died some time before the command. */
export function lose(world: MemoryCluster, names: string): void {
  for (const name of names) die(world, name);
  world.hadPowerCut = false;
  settle(world);
}

function faultsOf(name: string, isTypedOn: boolean): readonly Fault<MemoryCluster>[] {
  const cut = (world: MemoryCluster, bootsAt?: Duration) => {
    world.hadPowerCut = true;
    world.cutPower(world.host(name), bootsAt);
  };
  const powerCut: Fault<MemoryCluster> = {
    name: `${name} loses power`,
    strike: (world) => cut(world),
    mend: (world) => world.host(name).boot(world.now),
  };
  if (isTypedOn) return [powerCut];
  return [
    powerCut,
    { name: `${name} crashes and boots`, strike: (world) => cut(world, world.now + BOOTS_IN) },
    {
      name: `ssh to ${name} is lost`,
      strike: (world) => Object.assign(world.host(name), { hasSsh: false }),
      mend: (world) => void Object.assign(world.host(name), { hasSsh: true }),
    },
  ];
}

/** What holds for every command on a cluster that works. */
export const USUAL: readonly Invariant[] = [
  oneMajority,
  dataKept,
  authorityKept,
  wholeServices,
  maintenanceNoted,
  leaseKept,
  masterSpared,
];

export interface HostStory extends Layout {
  /** What has happened to the cluster before the command. */
  readonly before?: (world: MemoryCluster) => void;
  readonly type: Command;
  /** What people do after an interruption, if that is more than `type`. */
  readonly retype?: Command;
  /** Default: the command is killed, and each host that is not lost has each fault. */
  readonly faults?: readonly Fault<MemoryCluster>[];
  /** Default: USUAL. */
  readonly always?: readonly Invariant[];
  readonly atEnd: Invariant;
}

/** Strikes each fault at each moment of a command. Returns what went wrong. */
export async function findingsOf(story: HostStory): Promise<readonly string[]> {
  const { before, type, retype = type, always = USUAL, atEnd } = story;
  const build = (moments?: Moments) => {
    const world = clusterOf(story, moments);
    before?.(world);
    return world;
  };
  const { hosts, lost } = build();
  const victims = hosts.filter((host) => !lost.has(host));
  const { runs, findings } = await interruptEverywhere<MemoryCluster>({
    build,
    type,
    sharesMoments: true,
    retype(world, session) {
      settle(world);
      return retype(world, session);
    },
    faults: story.faults ?? [
      KILL,
      ...victims.flatMap(({ name }) => faultsOf(name, name === story.typedOn)),
    ],
    always(world) {
      for (const invariant of always) invariant(world);
    },
    atEnd(world) {
      settle(world);
      atEnd(world);
    },
  });
  return runs > 1 || findings.length > 0 ? summaryOf(findings) : ['the command has no effect'];
}

/** One mistake spoils hundreds of runs. This keeps the first finding of each error. */
function summaryOf(findings: readonly string[]): readonly string[] {
  const byError = Map.groupBy(findings, (text) => text.replace(/^.*?\(moment \d+\): /, ''));
  return [...byError.values()].map(([first, ...more]) => `${first} (and ${more.length} more)`);
}
