// Runs three booted Debian hosts on one network, as a user has them before installing koi: they know each
// other's names, have an ssh key for root, and the package is in root's home directory. All their scripts write
// to one log, with the same clock.

import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Look, until, WAIT_MAX } from '@koi/lib/base/until.fixture';
import { ROOT } from '../../packaging/bundles.ts';
import {
  describeOverlap,
  type Handover,
  handoversIn,
  overlapsIn,
  scriptsRunIn,
} from '../daemons/cluster/overlap.ts';
import { killedLine, type LogLine, readPromotionLog } from '../daemons/cluster/promotion-log.ts';
import { writeServiceFolder } from '../daemons/cluster/service-folder.ts';
import { TestAdmin } from '../daemons/cluster/test-admin.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import {
  MarkedPage,
  type TypedLine,
  WORKSTATION,
  withoutQuestion,
} from '../static/man/marked-page.ts';
import { chosenDebian, type Debian } from './debian-release.ts';
import { Guest } from './guest.ts';
import { guestBase } from './guest-base.ts';
import { GuestFolder } from './guest-folder.ts';
import { makeCommonLayer, writeHostNames } from './guest-layer.ts';

export const guestNames = ['a', 'b', 'c'] as const;

const LOOK_EVERY: Duration = 50;
const LOOK_EVERY_MAX: Duration = 1_000;

/** Long enough that a killed koi-runner returns within its lease, even on a busy machine. */
const TIMES = 'masterLease: 4s';

/** Packages and databases make the daemons of two clusters wait for a processor. */
export const PATIENT_TIMES = 'preset: patient';

/** For tests in which leaders fail. */
export const LONG_LEASES = 'heartbeat: 500ms, leaderLease: 3s, masterLease: 9s';

/** The port of the web service, on each guest's own loopback. */
const WEB_PORT = 8_080;

export class GuestCluster {
  readonly debian: Debian;
  readonly network: TestNetwork;
  /** The limit of every wait. Restores and much data need more. */
  untilMax: Duration = WAIT_MAX;
  readonly #folder: GuestFolder;
  readonly #guests: ReadonlyMap<string, Guest>;
  readonly #unplugged = new Set<string>();
  /** Clients for the guests that ran when they were created, identified by their PID 1. */
  #admin: { readonly of: string; readonly client: TestAdmin } | undefined;
  #last: Cluster | undefined;
  /** The number of services on each guest. */
  #services = 0;

  private constructor(
    debian: Debian,
    folder: GuestFolder,
    network: TestNetwork,
    layers: readonly string[],
    names: readonly string[],
  ) {
    this.debian = debian;
    this.#folder = folder;
    this.network = network;
    const shared = [folder.makeFolder('shared')];
    this.#guests = new Map(
      names.map((name) => {
        const [, option = ''] = network.enter(name);
        const namespace = option.slice('--net='.length);
        const visible = [ROOT];
        return [name, new Guest({ name, folder, layers, namespace, shared, visible })];
      }),
    );
  }

  /**
   * Boots the guests, with the package as koi.deb in root's home directory. Throws with a reason if this machine
   * cannot do that. The network also has a place for a `client`.
   */
  static async open(
    deb: string,
    names: readonly string[] = guestNames,
    debian = chosenDebian(),
  ): Promise<GuestCluster> {
    const base = guestBase(debian);
    const network = await TestNetwork.open([...names, 'client']);
    const folder = new GuestFolder();
    try {
      const common = folder.makeFolder('common');
      makeCommonLayer(common, deb, names);
      const cluster = new GuestCluster(debian, folder, network, [common, base], names);
      writeFileSync(cluster.#logFile, '');
      for (const { name, upper } of cluster.others()) {
        writeHostNames(upper, name, names, network);
        cluster.#writeServices(name);
      }
      await Promise.all(cluster.others().map((guest) => guest.start()));
      return cluster;
    } catch (error) {
      await folder.close();
      network.close();
      throw error;
    }
  }

  /**
   * The same with a working koi, installed as the documentation says, and with services. `addMore` may add
   * others. The lease is longer than the default, and there may be no master yet.
   */
  static async openReady(
    deb: string,
    times = TIMES,
    addMore: (cluster: GuestCluster) => Promise<void> = async () => {},
    debian = chosenDebian(),
  ): Promise<GuestCluster> {
    const cluster = await GuestCluster.open(deb, guestNames, debian);
    const timing = `timing: { ${times}, initialPromotion: 1s }`;
    try {
      const lines = new MarkedPage('guides/install.md').lines('by-hand');
      for (const line of new Set(lines.map((typed) => typed.line))) {
        // koi-runner finds services that exist at its start at once.
        if (line.endsWith('koi-elector')) {
          await cluster.addServices();
          await addMore(cluster);
        }
        // All hosts type a line at the same time.
        const same = lines.filter((typed) => typed.line === line);
        await Promise.all(same.map((typed) => cluster.typeLines([typed])));
        if (line.includes(' pki init '))
          await cluster.guest('a').type(`echo '${timing}' >>/etc/koi/koi.yaml`);
      }
      await cluster.untilSettled();
      return cluster;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const told = cluster.tell();
      await cluster.close();
      throw new Error(`${reason}\n${told}`, { cause: error });
    }
  }

  guest(name: string): Guest {
    const guest = this.#guests.get(name);
    if (guest === undefined) throw new Error(`there is no guest ${name}`);
    return guest;
  }

  /** The other guests. */
  others(...names: readonly string[]): readonly Guest[] {
    return [...this.#guests.values()].filter(({ name }) => !names.includes(name));
  }

  /** The guests that have power. */
  get running(): readonly Guest[] {
    return this.others().filter((guest) => guest.runs);
  }

  /** Adds two services to every guest: a store that only has scripts, and a web service with a process. */
  async addServices(): Promise<void> {
    this.#services += 2;
    await this.typeEverywhere(
      ({ name }) => `cp -r '${this.#servicesOf(name)}'/. /etc/koi/services/`,
    );
  }

  /** Adds a service that only has a koi-service.yaml. */
  async addService(name: string, settings: string): Promise<void> {
    this.#services += 1;
    const folder = `/etc/koi/services/${name}`;
    const file = `${folder}/koi-service.yaml`;
    await this.typeEverywhere(() => `mkdir ${folder} && cat >${file} <<'END'\n${settings}END`);
  }

  /** Types lines of the manual that change the number of services by `change`. */
  async changeServices(lines: readonly TypedLine[], change: number): Promise<readonly string[]> {
    const said = await this.typeLines(lines);
    this.#services += change;
    return said;
  }

  /** Types a line on all running guests. */
  async typeEverywhere(lineFor: (guest: Guest) => string): Promise<void> {
    await Promise.all(this.running.map((guest) => guest.type(lineFor(guest))));
  }

  /**
   * Types lines of the manual, one after the other. Returns the output of each. Root on a types those of the
   * workstation, and needs no sudo.
   */
  async typeLines(lines: readonly TypedLine[]): Promise<readonly string[]> {
    const said: string[] = [];
    for (const { host, line } of lines) {
      const guest = this.guest(host === WORKSTATION ? 'a' : host);
      said.push(await guest.type(withoutQuestion(line.replaceAll('sudo ', ''))));
    }
    return said;
  }

  /** Cuts a guest's power and its network cable. Returns the time just before. */
  async cutPower(name: string): Promise<Instant> {
    const before = Date.now();
    this.network.blackOut(name);
    this.#unplugged.add(name);
    await this.guest(name).cutPower();
    appendFileSync(this.#logFile, killedLine(name, Date.now()));
    return before;
  }

  /** Shuts a guest down in order. */
  async shutDown(name: string): Promise<void> {
    const { ended } = this.guest(name);
    // The shutdown may kill the process that runs this command.
    await this.guest(name).attempt('systemctl poweroff');
    const code = await ended;
    if (code !== 0) throw new Error(`the shutdown of ${name} has ended with ${code}`);
  }

  /** Boots a guest again, after a power failure, a shutdown or a reboot. */
  async switchOn(name: string): Promise<void> {
    // As if the file were in /run, because its process no longer exists.
    rmSync(this.#webIdOf(name), { force: true });
    if (this.#unplugged.delete(name)) this.network.boot(name);
    await this.guest(name).start();
  }

  /** Boots a bare Debian in the place of a guest that is off. */
  async reinstall(name: string): Promise<void> {
    const guest = this.guest(name);
    guest.wipe();
    writeHostNames(guest.upper, name, [...this.#guests.keys()], this.network);
    await this.switchOn(name);
  }

  /** A directory that all guests see under the same path. */
  get shared(): string {
    return join(this.#folder.path, 'shared');
  }

  /** The leader's view of the cluster. Undefined if nobody leads. */
  async ask(): Promise<Cluster | undefined> {
    return await this.#client().cluster(this.running.map(({ name }) => name));
  }

  /** The master and the members in the leader's view. The names of each kind are sorted and joined: "abc". */
  async membership() {
    const { master, epoch, electors, runners, maintenance } = await this.until(
      'one leads',
      ({ leader }) => leader !== '',
    );
    const namesOf = (all: readonly { name: string }[]) =>
      all
        .map(({ name }) => name)
        .toSorted()
        .join('');
    return { master, epoch, maintenance, electors: namesOf(electors), runners: namesOf(runners) };
  }

  /**
   * Throws unless the old master has stepped down without losing its lease, as the new one's elector knows it. On a
   * busy machine the duration of a change cannot show that: the benchmarks measure it.
   */
  async requireStepDown({ from, to }: Pick<Handover, 'from' | 'to'>, since: Instant) {
    const events = await this.untilTrue(`${to} knows of its election`, async () => {
      const request = { since: timestampFromMs(since) };
      const known = (await this.#client().of(to).listEvents(request)).events;
      return known.some((one) => one.subject === to && one.choiceReason) ? known : undefined;
    });
    const told = events.map(({ text }) => text).join('\n');
    const isLost = events.some(({ subject, rule }) => subject === from && rule === 'lease-lost');
    if (isLost || !told.includes(`${from} has stepped down`))
      throw new Error(`${from} has not handed over in order:\n${told}`);
  }

  /** Waits until the leader's view of the cluster fulfils a condition. Returns that view. */
  async until(what: string, holds: (cluster: Cluster) => boolean): Promise<Cluster> {
    return await this.untilTrue(what, async () => {
      const cluster = await this.ask();
      if (cluster !== undefined) this.#last = cluster;
      return cluster !== undefined && holds(cluster) ? cluster : undefined;
    });
  }

  /** Waits until `find` returns something. */
  async untilTrue<T>(what: string, find: Look<T>): Promise<T> {
    let took: Duration = 0;
    const look = async () => {
      // A look that starts programs must leave the processors to the hosts.
      await sleep(Math.min(2 * took, LOOK_EVERY_MAX));
      const begun = performance.now();
      const found = await find();
      took = performance.now() - begun;
      return found;
    };
    // The test ends before it can look for two masters, so their signs come first.
    const explain = () => [...this.faults(), this.tell()].join('\n');
    return await until(look, { what, limit: this.untilMax, every: LOOK_EVERY, explain });
  }

  /** Waits until one host has promoted all its services, and every other running host with koi has started them. */
  async untilSettled(gone: readonly string[] = []): Promise<Cluster> {
    return await this.until('one is master and all others stand by', (cluster) => {
      const living = this.others(...gone).filter((guest) => guest.runs);
      if (!living.some(({ name }) => name === cluster.master)) return false;
      return living.every(({ name }) => {
        const runner = cluster.runners.find((one) => one.name === name);
        const elector = cluster.electors.find((one) => one.name === name);
        const [role, wanted] =
          name === cluster.master
            ? [RunnerState.MASTER, ServiceState.PROMOTED]
            : [RunnerState.STANDBY, ServiceState.STARTED];
        const up = runner?.services.length === this.#services && elector?.heard === true;
        return (
          up &&
          runner.state === role &&
          runner.services.every(({ state, onProbation }) => state === wanted && !onProbation)
        );
      });
    });
  }

  /** After a server's start, its checks need a moment to pass again. Most of these clusters have no receiver. */
  async untilReadyWithoutWarning(name: string): Promise<void> {
    const ready = 'READY[^;]*(; warning: nobody is notified [^;]*)?';
    const line = `said=$(koi-admin get-cluster --check); echo "$said"; grep -Eqx '${ready}' <<<"$said"`;
    await this.guest(name).untilSucceeds(line, LOOK_EVERY_MAX);
  }

  /** The scripts that have run since a moment, except `status`, on one guest or on all. */
  scriptsSince(since: Instant, name?: string): readonly string[] {
    const names = name === undefined ? guestNames : [name];
    return names.flatMap((one) => {
      return scriptsRunIn(this.log(), one, since).map((script) => `${one} ${script}`);
    });
  }

  /** Waits until another host than the old master has started to promote. Returns the times of that change. */
  async untilHandover(since: Instant): Promise<Handover> {
    return await this.untilTrue('another host is promoted', async () => {
      return handoversIn(this.log()).findLast(({ at }) => at >= since);
    });
  }

  /** The lines of all guests' scripts so far. */
  log(): readonly LogLine[] {
    return readPromotionLog(readFileSync(this.#logFile, 'utf8'));
  }

  /** Finds moments with two masters, as sentences. */
  faults(): readonly string[] {
    return overlapsIn(this.log()).map(describeOverlap);
  }

  /** The process of the web service as "PID START", from the kernel. Empty if there is none. */
  async webProcess(name: string): Promise<string> {
    const file = this.#webIdOf(name);
    const { out } = await this.guest(name).attempt(
      `read -r id <'${file}' && read -r stat </proc/$id/stat && set -- \${stat##*) } && echo $id \${20}`,
    );
    return out.trim();
  }

  /** The versions of a guest's running daemons, as they report them: "koi-elector 0.1.0". */
  async releases(name: string): Promise<readonly string[]> {
    const { out } = await this.guest(name).attempt('koi-admin local');
    return [...out.matchAll(/^(koi-\w+) .*, version (\S+),/gm)].map(([, daemon, release]) => {
      return `${daemon} ${release}`;
    });
  }

  /** The last view of the cluster, the script log and each guest's logs, for the message of a failed test. */
  tell(): string {
    const lines = readFileSync(this.#logFile, 'utf8').trimEnd().split('\n');
    const log = lines.filter((line) => !line.includes(' status ')).slice(-40);
    const { leader = 'nobody', master = 'nobody', epoch = 0 } = this.#last ?? {};
    const view = `last seen: ${leader} leads, ${master} is master, epoch ${epoch}`;
    return [view, ...log, ...this.others().map((guest) => guest.tell())].join('\n');
  }

  /** Removes everything. */
  async close(): Promise<void> {
    this.#admin?.client.close();
    await this.#folder.close();
    this.network.close();
  }

  #client(): TestAdmin {
    const socketOf = (guest: Guest) => `unix:${guest.path('/run/koi-elector/elector.sock')}`;
    const targets = new Map(this.running.map((guest) => [guest.name, socketOf(guest)]));
    const of = [...targets.values()].join();
    if (this.#admin?.of !== of) {
      this.#admin?.client.close();
      this.#admin = { of, client: new TestAdmin(targets) };
    }
    return this.#admin.client;
  }

  #writeServices(host: string): void {
    writeServiceFolder({
      host,
      directory: this.#servicesOf(host),
      memory: this.#memoryOf(host),
      log: this.#logFile,
      webPort: WEB_PORT,
    });
  }

  #servicesOf(name: string): string {
    return this.#folder.makeFolder('shared', name, 'services');
  }

  #memoryOf(name: string): string {
    return join(this.shared, name, 'memory');
  }

  #webIdOf(name: string): string {
    return join(this.#memoryOf(name), 'web-id');
  }

  get #logFile(): string {
    return join(this.shared, 'promotions.log');
  }
}
