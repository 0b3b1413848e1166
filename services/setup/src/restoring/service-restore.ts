// Sends the requests of `restore-files` for one service, and stops as soon as its master changes.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { filesStateOf } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { isHeard, type Member, requireLeaderView, type Survey } from '../hosts/cluster-survey.ts';
import { whyIncomplete } from '../hosts/files-services.ts';
import {
  answerFrom,
  pipeLine,
  type Request,
  type Requester,
  requestLine,
} from '../hosts/host-request.ts';
import {
  type Interpreter,
  type Outcome,
  printNotes,
  remark,
  type StepOf,
  type StepOptions,
  takeSteps,
} from '../hosts/setup-steps.ts';
import { groupOf, reportedOn } from '../leaving/departure-choice.ts';
import {
  type Obstacle,
  type Parcel,
  RestoreAnswer,
  type RestoreRequest,
} from './restore-request.ts';

/** `from`: the request whose output this one reads. */
export type Work = Readonly<{ kind: 'request'; request: Request; from?: Request }>;

const AGAIN = 'then run the same command again to continue';

/** Returns the name of the service's master. Throws unless it is promoted, and has all files. */
function requireMaster(service: string, cluster: Cluster | undefined): string {
  if (!cluster?.leader) throw refused('nobody leads', 'wait for the election', AGAIN);
  if (cluster.maintenance)
    throw refused(
      'the cluster is in maintenance, so koi does not know the state of its services',
      'run `koi-admin maintenance off`',
      AGAIN,
    );
  const master = groupOf(service, cluster)?.master ?? '';
  const reported = reportedOn(master, service, cluster);
  if (reported?.state !== ServiceState.PROMOTED || !isHeard(cluster, master, 'runner'))
    throw refused(
      `${service} is not promoted on any host`,
      'fix the problem that `koi-admin why` reports',
      AGAIN,
    );
  const lack = whyIncomplete(reported);
  if (lack !== undefined)
    throw refused(`the master ${master} may be missing files of ${service}: ${lack}`, AGAIN);
  return master;
}

type WithoutState<Body> = Body extends unknown ? Omit<Body, 'state'> : never;

export class ServiceRestore {
  readonly service: string;
  readonly master: Member;
  /** The reasons for which the master has not taken some files so far. */
  readonly obstacles = new Set<Obstacle>();
  readonly #session: CommandRun;
  readonly #executor: Requester;
  readonly #seen: Survey;
  readonly #options: StepOptions;

  constructor(
    session: CommandRun,
    executor: Requester,
    seen: Survey,
    service: string,
    options: StepOptions,
  ) {
    const name = requireMaster(service, requireLeaderView(seen));
    const master = seen.members.find((member) => member.name === name);
    if (master === undefined)
      throw refused(`the master ${name} cannot be used: ${seen.absent.get(name)}`);
    this.service = service;
    this.master = master;
    this.#session = session;
    this.#executor = executor;
    this.#seen = seen;
    this.#options = options;
  }

  stateOn({ name, config }: Member): string {
    return filesStateOf(config.cluster, name, this.service);
  }

  requestTo(host: Member, request: WithoutState<RestoreRequest>): Request {
    const body = { ...request, state: this.stateOn(host) };
    return { host, command: ['restore-files-step'], body, locks: true, limit: 'none' };
  }

  /** Sends a request without showing it as a step, even with --dry-run. */
  async ask(host: Member, request: WithoutState<RestoreRequest>): Promise<RestoreAnswer> {
    const said = await this.#executor.request(this.requestTo(host, request));
    return answerFrom(host.name, said, RestoreAnswer);
  }

  /** Compares a host's parcel with the master's live files, and changes nothing. Returns lines for the user. */
  async preview(host: Member, parcel: Parcel): Promise<readonly string[]> {
    const { master } = this;
    const said = await this.#executor.pipe(
      this.requestTo(host, { step: 'list', parcel }),
      this.requestTo(master, { step: 'preview', parcel }),
    );
    const names = host === master ? host.name : `${host.name} or ${master.name}`;
    return answerFrom(names, said, RestoreAnswer).notes;
  }

  async take(steps: readonly StepOf<Work>[]): Promise<void> {
    const interpreter: Interpreter<Work> = {
      clock: this.#executor.clock,
      commandOf: ({ from, request }) => (from ? pipeLine(from, request) : requestLine(request)),
      attempt: (work) => this.#attempt(work),
    };
    await takeSteps(this.#session, interpreter, steps, this.#options);
  }

  /** Prints a title with indented lines below it. */
  async say(title: string, lines: readonly string[] = []): Promise<void> {
    await this.take([remark(title)]);
    printNotes(this.#session, lines);
  }

  async #attempt({ from, request }: Work): Promise<Outcome> {
    const executor = this.#executor;
    if (requireMaster(this.service, await executor.cluster(this.#seen.via)) !== this.master.name)
      throw refused(
        `${this.master.name} is no longer master`,
        'run the same command again to continue',
      );
    const said = await (from ? executor.pipe(from, request) : executor.request(request));
    if (!said.succeeded) return { kind: 'failed', said };
    const { notes, obstacles } = answerFrom(request.host.name, said, RestoreAnswer);
    for (const obstacle of obstacles) this.obstacles.add(obstacle);
    return { kind: 'done', notes: [...notes, ...said.errors.split('\n').filter(Boolean)] };
  }
}
