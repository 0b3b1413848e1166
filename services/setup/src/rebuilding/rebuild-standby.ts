// `koi-setup rebuild-standby`: checks that a standby's data may go, asks, and plans their replacement by a new copy. It
// leaves no note: the stop is stored in the cluster, and the mark with the data, so the next run sees what is left.
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Duration } from '@koi/lib/base/time';
import { ServiceNames } from '@koi/lib/services/configuration-copy';
import { RebuildAnswer } from '@koi/lib/services/standby-rebuild';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  hostNamed,
  type Member,
  requireLeaderView,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { answerFrom, answerTo, failureOn } from '../hosts/host-request.ts';
import type { Executor } from '../hosts/host-work.ts';
import { remark, type StepOf, takeSteps } from '../hosts/setup-steps.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { RebuildInterpreter, type RebuildWork, rebuildRequest } from './rebuild-interpreter.ts';
import {
  holdsUpCommits,
  isDown,
  isLastStandby,
  obstacleIn,
  type StandbyView,
  viewOf,
} from './standby-view.ts';

/** A copy of a large database over a slow link takes days. */
const COPY_MAX: Duration = 30 * 86_400_000;

export interface RebuildOptions extends SurveyOptions {
  readonly yes?: boolean;
}

function standbyIn(seen: Survey, written: string): Member {
  const name = hostNamed(seen, written);
  const absence = seen.absent.get(name);
  if (absence !== undefined)
    throw refused(absence, `this command must be able to log in to ${name}: fix that first`);
  const member = seen.members.find((one) => one.name === name);
  if (member !== undefined) return member;
  throw refused(
    `the cluster has no host named ${name}`,
    'run `koi-admin get-cluster` to list the hosts',
  );
}

/** Returns the database that the administrator has named, or the host's only one. */
async function chooseService(executor: Executor, host: Member, named?: string): Promise<string> {
  const names = await answerTo(executor, rebuildRequest(host, { step: 'list' }), ServiceNames);
  const [first, second] = names;
  if (first === undefined)
    throw refused(
      `${host.name} has no database: it is a witness, or runs only other services`,
      'this command rebuilds standbys of PostgreSQL, MariaDB, MySQL, Redis and Valkey',
    );
  const choice = `name one of its databases after the host: ${names.join(', ')}`;
  if (named === undefined && second !== undefined)
    throw misused(`${host.name} has several databases`, choice);
  if (named !== undefined && !names.includes(named))
    throw refused(`${host.name} has no database named ${named}`, choice);
  return named ?? first;
}

/** The primary's data, or the reason why koi cannot see them. */
type Measurement = RebuildAnswer | Failure;

async function measurePrimary(
  executor: Executor,
  { members, absent }: Survey,
  { group, service }: StandbyView,
): Promise<Measurement> {
  const master = members.find(({ name }) => name === group.master);
  if (master === undefined)
    return refused(absent.get(group.master) ?? `koi has not logged in to ${group.master}`);
  const body = { step: 'measure', service: service.name } as const;
  const said = await executor.request(rebuildRequest(master, body));
  return said.succeeded
    ? answerFrom(master.name, said, RebuildAnswer)
    : failureOn(master.name, said);
}

/** Throws if the standby's data may be all that a crash of the primary would leave. Only Redis can be like that. */
function requireOtherCopy(view: StandbyView, found: RebuildAnswer, primary: Measurement): void {
  const { group, runner, service } = view;
  const isVolatile = primary instanceof Failure ? found.keepsOldData : primary.isVolatile;
  const hasNoData = found.isDiscarded && isDown(service);
  if (!isVolatile || hasNoData || !isLastStandby(view)) return;
  const danger = `a crash of ${service.name} there during the rebuild could lose data that only ${runner.name} has`;
  const otherWay = 'koi needs no such file if another standby is in sync';
  if (primary instanceof Failure)
    throw refused(
      `koi cannot see whether ${group.master} has an append-only file, so ${danger}`,
      primary.message,
      ...primary.hints,
      'fix that, and run the same command again',
      otherWay,
    );
  throw refused(
    `${group.master} has no complete append-only file, so ${danger}`,
    `change "appendonly" to "yes" in the server's configuration on ${group.master}: koi applies it without a restart`,
    'run the same command again when the server has written that log, which takes about as long as a dump',
    'afterwards, give the other hosts that setting with `koi-setup copy-config`',
    otherWay,
  );
}

/** Throws if the primary's data would not fit on the standby. Returns a warning if their size is unknown. */
function checkRoom(
  { group, runner }: StandbyView,
  { directory, freeBytes }: RebuildAnswer,
  primary: Measurement,
): readonly string[] {
  const room = `${runner.name} has ${formatBytes(freeBytes)} free in ${directory}`;
  // The copy itself needs neither ssh to the master nor this release there.
  if (primary instanceof Failure)
    return [
      `koi cannot measure the data on ${group.master} (${primary.message}).`,
      `Check that it fits: ${room}.`,
    ];
  const { bytes } = primary;
  if (bytes < freeBytes) return [];
  throw refused(
    `the copy needs about ${formatBytes(bytes)}, but ${room}`,
    'the old data stays until the copy is complete: free up space, and run the same command again',
    `or run \`koi-admin stop ${runner.name} --wait\`, and move the old data elsewhere first`,
  );
}

/** Returns what the rebuild will do and cost, as sentences. */
function consequencesOf(view: StandbyView, found: RebuildAnswer): readonly string[] {
  const { group, runner, service } = view;
  const { name } = runner;
  const others = runner.services.flatMap((one) => (one === service ? [] : one.name)).join(', ');
  return [
    `koi will replace the data of ${service.name} in ${found.directory} on ${name} with a copy from ${group.master}.`,
    found.keepsOldData
      ? 'The old files will be set aside in that directory.'
      : 'The old data will be removed when the copy is complete.',
    `Until the copy is complete, ${name} can neither take over nor serve readers.`,
    isLastStandby(view) &&
      `No other standby is in sync, so no failover is possible during that time.`,
    holdsUpCommits(view) &&
      `Because of synchronous: strict, ALL COMMITS WILL WAIT until a standby is in sync again.`,
    found.hasOwnWrites &&
      `A server on ${name} has accepted writes without koi. Any changes that only ${name} has WILL BE LOST: ` +
        'dump them first if you need them.',
    found.isDelayed &&
      `${name} is a delayed replica. The earlier state of the database that it holds WILL BE LOST.`,
    runner.stopped
      ? `${name} is stopped, and will be started${others && `, together with ${others}`}.`
      : others !== '' && `These services on ${name} will also be restarted: ${others}.`,
  ].filter((text) => text !== false);
}

function stepsFor({ group, runner: { name }, service }: StandbyView) {
  const isStopped = `${name} may be stopped, and stays so until this command has finished`;
  const stopped = (kind: RebuildWork['kind'], title: string) => ({
    kind,
    title,
    leaves: isStopped,
  });
  const ordering: readonly StepOf<RebuildWork>[] = [
    stopped('stop', `stops the services on ${name}`),
    stopped('discard', `marks the data of ${service.name} on ${name} for replacement`),
    stopped('recover', `clears earlier failures on ${name}`),
    stopped('start', `starts the services on ${name}`),
  ];
  const waiting: StepOf<RebuildWork> = {
    kind: 'await-copy',
    title: `waits until ${name} has copied the data from ${group.master}, and is replicating`,
    leaves: 'the copy continues without this command, and `koi-setup status` shows when it is done',
    limit: COPY_MAX,
  };
  return { ordering, waiting };
}

/** Returns the handler of `rebuild-standby` for these hosts. */
export function rebuildOn(executor: Executor): Run<RebuildOptions> {
  return async (session, [written = '', named], options) => {
    const seen = await survey(session, executor, options);
    const cluster = requireLeaderView(seen);
    const standby = standbyIn(seen, written);
    const service = await chooseService(executor, standby, named);
    const planned = viewOf(cluster, standby.name, service);
    if (planned === undefined)
      throw refused(
        `${standby.name} has not reported ${service} to the leader`,
        `check that koi-runner is running there, and run \`koi-admin why ${standby.name}\``,
      );
    const obstacle = obstacleIn(planned);
    if (obstacle !== undefined) throw obstacle;
    if (planned.service.replication?.readReplica === ReadReplicaState.PAUSED)
      throw refused(
        `replay is paused on ${standby.name}, so somebody may be recovering data from it`,
        'if its data is no longer needed, resume the replay, and run the same command again',
      );
    const inspection = rebuildRequest(standby, { step: 'inspect', service });
    const found = await answerTo(executor, inspection, RebuildAnswer);
    const interpreter = new RebuildInterpreter(executor, {
      via: seen.via,
      standby,
      planned,
      found,
    });
    const { ordering, waiting } = stepsFor(planned);
    // A second order would throw away hours of work.
    if (found.isDiscarded && !planned.runner.stopped && planned.service.progress !== undefined) {
      const steps = [remark(`${standby.name} is already being rebuilt`), waiting];
      return await takeSteps(session, interpreter, steps, options);
    }
    const primary = await measurePrimary(executor, seen, planned);
    requireOtherCopy(planned, found, primary);
    const warnings = checkRoom(planned, found, primary);
    const risks = [...consequencesOf(planned, found), ...warnings];
    const asks = !options.yes && !options.dryRun;
    if (asks) {
      await confirmByTyping(session, { word: standby.name, needs: 'rebuild-standby', risks });
      // The question may have waited for hours.
      requireOtherCopy(planned, found, await measurePrimary(executor, seen, planned));
    }
    const steps = [...(asks ? [] : risks.map(remark)), ...ordering, waiting];
    return await takeSteps(session, interpreter, steps, options);
  };
}

/** Runs `koi-setup rebuild-standby` over ssh. */
export const run = rebuildOn(SSH);
