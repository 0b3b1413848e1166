// `koi-admin restart`: orders a rolling restart from the leader, and follows it.
import { type Cluster, type Restart, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { groupOption } from '@koi/lib/base/group-name';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import type { ClusterChange } from '../changes/change-goal.ts';
import { requestChange } from '../changes/request-change.ts';
import { groupPrefix, groupsOf, restartText } from '../render/cluster-page.ts';
import { printNotice } from '../render/print.ts';

interface RestartOptions {
  readonly cancel?: boolean;
  readonly group?: string;
  readonly wait?: boolean;
}

/**
 * Orders a rolling restart of the named runners, or of all, and by default follows it. With --cancel it ends the
 * running restart.
 */
export const run: Run<RestartOptions> = async (
  session,
  runners,
  { cancel = false, group = '', wait = true },
) => {
  if (!cancel)
    return await requestChange(session, rollingRestartChange(session, runners), { group, wait });
  if (runners.length > 0 || group !== '')
    throw misused(
      '--cancel cancels the whole restart, so it cannot be combined with runners or --group',
    );
  return await requestChange(session, {
    call: 'cancelRestart',
    request: {},
    title: 'cancelling the rolling restart',
  });
};

/** Describes the change for a rolling restart of these runners, or of all if there are none. */
function rollingRestartChange(session: CommandRun, runners: readonly string[]): ClusterChange {
  let number: bigint | undefined;
  const goal = (now: Cluster) => {
    const { restart } = now;
    if (number === undefined && restart !== undefined && runners.length === 0)
      noteLeftOut(session, restart, now);
    number ??= restart?.number;
    if (restart === undefined || restart.number !== number) {
      throw refused(
        'the leader no longer has a record of this restart',
        'run `koi-admin events` to see how it ended',
      );
    }
    if (restart.failure !== '') throw failureOf(restart, now);
    return restart.step === RestartStep.OVER
      ? `restarted ${restart.done.join(', ')}: ${mastersOf(now)}`
      : undefined;
  };
  return {
    call: 'restartRunners',
    request: { runners: [...runners] },
    title: `restarting ${runners.join(', ') || 'all hosts'}`,
    goal,
    stageOf: ({ restart }) => restart && restartText(restart),
    isOpenEnded: true,
  };
}

/** Prints a notice with the runners that the restart skips. */
function noteLeftOut(session: CommandRun, { done, left }: Restart, { runners }: Cluster): void {
  const idle = runners.map(({ name }) => name).filter((name) => ![...done, ...left].includes(name));
  if (idle.length > 0)
    printNotice(session, `skipping ${idle.join(', ')}, where no services are running`);
}

function mastersOf(cluster: Cluster): string {
  return groupsOf(cluster)
    .map(({ name, view }) => `${groupPrefix(name)}${view.master || 'nobody'} is master`)
    .join(', ');
}

/** Returns the error for a failed rolling restart, with its progress and the command that continues it. */
function failureOf({ failure, done, left, group }: Restart, now: Cluster) {
  const progress = `restarted: ${done.join(', ') || 'none'}; still to do: ${left.join(', ')}`;
  return refused(
    failure,
    mastersOf(now),
    progress,
    `to continue, run \`koi-admin restart ${left.join(' ')}${groupOption(group)}\``,
  );
}
