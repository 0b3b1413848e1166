// A simulated administrator who gives random orders during a storm, each to the elector that another one names as the
// leader. After the storm, the administrator ends whatever keeps the cluster from having a master.
import { APPLICATION_CHECKS } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { failedChecks } from '../../../services/elector/src/core/choice/failed-checks.ts';
import type { Command } from '../../../services/elector/src/core/facts/input.ts';
import type { ClusterView } from '../../../services/elector/src/core/facts/view.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { MysqlServer } from '../database/sim-mysql-server.ts';
import type { Outcome } from '../hosts/orders-in-flight.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import { GROUP } from '../hosts/sim-host.ts';
import type { Selection } from '../plan/run-excerpt.ts';
import { slowestWrite } from '../plan/slow-plan.ts';
import { Random } from '../simulation/random.ts';

/** How long the administrator waits before repeating an order. */
const REPEAT_AFTER = 400;

export class Administrator {
  readonly #cluster: Cluster;
  readonly #selection: Selection;
  /** Whether to accept a loss until there is a master, needed or not, as `koi-setup continue-without` does. */
  readonly #isImpatient: boolean;
  #resting = false;
  answered = 0;

  constructor(cluster: Cluster, selection: Selection) {
    this.#cluster = cluster;
    this.#selection = selection;
    const impatience = new Random(cluster.plan.seed, 'impatience');
    const mayAcceptLoss = cluster.servers !== undefined && cluster.plan.stack !== 'two-databases';
    this.#isImpatient = mayAcceptLoss && impatience.chance(0.5);
  }

  /**
   * Gives orders until told to rest. Each order has its own time and random stream, so that one order does not change
   * the others.
   */
  begin(): void {
    const { orderEvery, stormLasts, seed } = this.#cluster.plan;
    if (orderEvery === 0) return;
    const moments = new Random(seed, 'orders');
    let at = moments.exponential(orderEvery);
    for (let number = 1; at < stormLasts; number += 1) {
      this.#cluster.sim.at(at, () => this.#order(`o${number}`));
      at += moments.exponential(orderEvery);
    }
  }

  #order(id: string): void {
    if (this.#resting || !this.#selection.admits(id)) return;
    const random = new Random(this.#cluster.plan.seed, `order ${id}`);
    const command = this.#draw(random);
    if (command === undefined) return;
    const group = this.#cluster.plan.grouped === true && random.chance(0.4) ? GROUP : undefined;
    this.#give(command, `order ${id}`, random, () => {}, group);
  }

  #draw(random: Random): Command | undefined {
    const runner = random.pick(this.#cluster.runners)?.name ?? '';
    const kind = random.oneOf(
      'promote',
      'promote',
      'promote',
      'demote',
      'elect',
      'elect',
      'elect',
      'maintenance',
      'maintenance',
      'start',
      'start',
      'stop',
      'recover',
      'confirm-down' as const,
    );
    switch (kind) {
      case 'demote':
      case 'elect':
        return { kind };
      case 'maintenance':
        return { kind, on: random.chance(0.4) };
      case 'recover':
        return { kind, runner: random.chance(0.3) ? undefined : runner };
      case 'confirm-down':
        return this.#confirmDown(runner);
      default:
        return { kind, runner };
    }
  }

  /**
   * Returns `confirm-down` only if it is true: no koi-runner with this name is alive, and nothing that one promoted.
   */
  #confirmDown(runner: string): Command | undefined {
    const there = this.#cluster.runs(runner) || this.#cluster.promotes(runner);
    return there ? undefined : { kind: 'confirm-down', runner };
  }

  #leader(random: Random): SimElector | undefined {
    const asked = random.pick(this.#cluster.electors.filter(({ alive }) => alive));
    const named = asked?.leader;
    return named === undefined ? undefined : this.#cluster.electorNamed(named);
  }

  #give(
    command: Command,
    who: string,
    random: Random,
    done: (ok: boolean) => void,
    group?: string,
  ): void {
    const leader = this.#leader(random);
    if (leader === undefined || !leader.alive) return;
    const { sim } = this.#cluster;
    const what = group === undefined ? describe(command) : `${describe(command)} in group ${group}`;
    sim.say(who, `${what} to ${leader.name}`);
    const answered = ({ revision, reason }: Outcome) => {
      if (revision !== undefined) this.answered += 1;
      sim.say(who, `${what}: ${revision ?? reason}`);
      done(revision !== undefined);
    };
    leader.order(command, answered, group);
  }

  /** An answer may wait for two writes. Repeating a command sooner would keep slow disks busy for ever. */
  get #repeatAfter(): number {
    return REPEAT_AFTER + 2 * slowestWrite(this.#cluster.plan);
  }

  /** Ends maintenance, stopped runners and manual mode, which keep the cluster from having a master. */
  putToWork(): void {
    this.#resting = true;
    const stopped = this.#cluster.runners.map(
      ({ name }) => ({ kind: 'start', runner: name }) as const,
    );
    const wishes: Command[] = [{ kind: 'maintenance', on: false }, ...stopped, { kind: 'elect' }];
    const random = new Random(this.#cluster.plan.seed, 'last orders');
    for (const wish of wishes) this.#insist(wish, random);
    if (this.#cluster.seconds.some(({ hasDirectory }) => hasDirectory))
      this.#insist({ kind: 'elect' }, random, GROUP);
    this.#confirmWhatIsAsked(random);
  }

  /** Confirms that a runner is down if the cluster asks for that and the runner really has nothing promoted. */
  #confirmWhatIsAsked(random: Random): void {
    const { sim, leaders, runners, seconds } = this.#cluster;
    const view = leaders[0]?.view();
    const waits = [
      { group: undefined, waiting: view?.waiting, own: runners },
      { group: GROUP, waiting: view?.groups?.[0]?.waiting, own: seconds },
    ];
    for (const { group, waiting = '', own } of waits) {
      const [, runner] = /"koi-admin confirm-down (\S+?)[" ]/.exec(waiting) ?? [];
      if (runner === undefined || this.#cluster.promotes(runner, own)) continue;
      this.#give({ kind: 'confirm-down', runner }, 'admin', random, () => {}, group);
    }
    this.#recoverRepaired(view, undefined, random);
    this.#recoverRepaired(view?.groups?.[0], GROUP, random);
    if (view?.waiting.includes('is not sending them'))
      this.#restorePassword(() => /(\S+) has commits that this host lacks/.exec(view.waiting)?.[1]);
    if (view?.waiting.includes('--accept-loss')) {
      this.#restorePassword(({ mayLackFrom }) => mayLackFrom);
      this.#acceptLoss(view, random);
    }
    // D11: all hosts are back, so this order may cost no confirmed commit at any time.
    if (this.#isImpatient && view !== undefined && view.master === undefined)
      this.#give({ kind: 'accept-loss' }, 'admin', random, () => {});
    sim.after(this.#repeatAfter, () => this.#confirmWhatIsAsked(random));
  }

  /** M19: a standby remembers the failure of its trial. The storm is over, so the cause is repaired. */
  #recoverRepaired(view: ClusterView | undefined, group: string | undefined, random: Random): void {
    for (const { name, report } of view?.runners ?? []) {
      const failed = failedChecks(report ?? { services: [] });
      if (failed.some((check) => check.name === APPLICATION_CHECKS.master && !check.untried))
        this.#give({ kind: 'recover', runner: name }, 'admin', random, () => {}, group);
    }
  }

  /** Only a primary applies a new password. A standby that has to catch up before there is one needs the old one. */
  #restorePassword(sourceOf: (server: MysqlServer) => string | undefined): void {
    const { servers, sim } = this.#cluster;
    for (const server of servers?.all ?? []) {
      const source =
        server instanceof MysqlServer ? servers?.named(sourceOf(server))?.server : undefined;
      if (servers === undefined || !source?.answers || source.admits(server)) continue;
      sim.say('admin', `puts back the password that ${source.name} knows`);
      for (const one of servers.all) one.password = servers.passwordAt(source.replayed);
    }
  }

  /**
   * D8: if several members have no usable data, koi cannot know that the others have everything. They must have it
   * all the same: the promise about commits still holds. The administrator names the host, since the leader cannot
   * tell a member without data from one that is still starting (D11).
   */
  #acceptLoss({ runners }: ClusterView, random: Random): void {
    const servers = this.#cluster.servers?.all ?? [];
    const lost = servers.filter(({ mark }) => mark.state !== 'good');
    // A standby cannot seal either if the host that had what a power cut took has lost its data or that log.
    const waitsInVain = ({ mayLackFrom, memory }: MysqlServer) =>
      servers.some(
        (one) => one.name === mayLackFrom && (lost.includes(one) || !one.continues(memory)),
      );
    const unusable = servers.filter(
      (server) => lost.includes(server) || (server instanceof MysqlServer && waitsInVain(server)),
    );
    const isStarting = servers.some(
      ({ name, mark, answers }) =>
        mark.state === 'good' && (!answers || isShownStarting(runners, name)),
    );
    if (unusable.length < 2 || isStarting) return;
    const sealed = runners.map(({ name, report }) => {
      const service = report?.services.find(({ replication }) => replication !== undefined);
      return { name, position: service?.replication?.position ?? '' };
    });
    const [best] = sealed.sort((a, b) => compareServiceData(b.position, a.position));
    if (best === undefined) return;
    this.#give({ kind: 'promote', runner: best.name, acceptLoss: true }, 'admin', random, () => {});
  }

  #insist(command: Command, random: Random, group?: string): void {
    let done = false;
    const note = (ok: boolean) => {
      done = ok;
    };
    this.#give(command, 'admin', random, note, group);
    // No leader may know a runner that never connected. It cannot be started then, but is not stopped either.
    this.#cluster.sim.after(this.#repeatAfter, () => {
      if (!done && !(command.kind === 'start' && this.#unknown(command.runner))) {
        this.#insist(command, random, group);
      }
    });
  }

  #unknown(runner: string): boolean {
    const [leader] = this.#cluster.leaders;
    return leader?.view()?.runners.every(({ name }) => name !== runner) ?? false;
  }
}

/** Whether the leader still shows that a host's server does not answer. Its position is missing then. */
function isShownStarting(runners: ClusterView['runners'], host: string): boolean {
  const { services = [] } = runners.find(({ name }) => name === host)?.report ?? {};
  return services.some(({ checks }) => checks?.some(({ name }) => name === 'answers'));
}

function describe(command: Command): string {
  if (command.kind === 'maintenance') return `maintenance ${command.on ? 'on' : 'off'}`;
  return 'runner' in command ? `${command.kind} ${command.runner ?? 'all'}` : command.kind;
}
