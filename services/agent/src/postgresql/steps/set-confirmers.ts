// Makes commits wait for standbys, and proves that they do (D1). The setting stands in two files. koi's own is beyond
// ALTER SYSTEM RESET ALL. postgresql.auto.conf overrides that, and also holds for a server that is started by hand.
import type { Duration } from '@koi/lib/base/time';
import type { Confirmers } from '../../core/facts/snapshot.ts';
import { confirmersText, settingIn, settingLines } from '../../core/postgresql/server-settings.ts';
import type { Task } from '../../io/database.ts';
import { sleepsAfterHangup } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import type { Instance } from '../server/instance.ts';
import { signalServer } from '../server/postmaster.ts';
import { textsFrom, whether } from '../server/server-questions.ts';
import { alterSystem, autoSetting } from './configure.ts';

const SETTING = 'synchronous_standby_names';

const IS_SET = whether(`current_setting('${SETTING}') = $1`);

/** The checkpointer decides whether commits wait, and the WAL senders of the hosts decide for whom. */
const DECIDERS = `select pid::text from pg_stat_activity where (backend_type = 'checkpointer'
  or backend_type = 'walsender' and lower(application_name) = any (string_to_array(lower($1), ' ')))`;

/** In their main loops they have read the configuration. The checkpointer reads none during a fast checkpoint. */
const SETTLED = `${DECIDERS} and wait_event ~* '^(CheckpointerMain|CheckpointWriteDelay|WalSender|WaitForStandby)'`;

function isWritten(instance: Instance, names: string): boolean {
  return (
    settingIn(instance.run.read('confirmers.conf'), SETTING) === names &&
    autoSetting(instance, SETTING) === names
  );
}

/** What is in force now, and stays so after the next reload. */
export function provedConfirmers(instance: Instance, server: number): Confirmers | undefined {
  const { proof, look } = instance;
  if (
    proof?.server !== server ||
    proof.names !== look?.names ||
    !isWritten(instance, proof.names)
  ) {
    instance.proof = undefined;
    return undefined;
  }
  const hosts = [...proof.names.matchAll(/"([^"]+)"/g)].map(([, host = '']) => host);
  return { needed: Number(/^ANY (\d+)/.exec(proof.names)?.[1] ?? 0), hosts };
}

/** Resolves with whether each process that decides has been seen asleep in its main loop after the signal. */
function settling(instance: Instance, server: number): () => Promise<boolean> {
  const hosts = [instance.assignment.members.map(({ name }) => name).join(' ')];
  const settled = new Set<string>();
  let hasSignalledAll = false;
  return async () => {
    // The main process signals one after the other, without sleeping in between.
    hasSignalledAll ||= sleepsAfterHangup(server);
    if (!hasSignalledAll) return false;
    const open = (await instance.local.ask(textsFrom(DECIDERS), hosts)).filter(
      (id) => !settled.has(id),
    );
    const asleep = open.filter((id) => sleepsAfterHangup(Number(id)));
    for (const id of await instance.local.ask(textsFrom(SETTLED), hosts))
      if (asleep.includes(id)) settled.add(id);
    return open.every((id) => settled.has(id));
  };
}

export async function setConfirmers(
  instance: Instance,
  confirmers: Confirmers,
  limit: Duration,
  task: Task,
): Promise<void> {
  const names = confirmersText(confirmers);
  const server = instance.postmaster?.id;
  if (server === undefined) throw new Error('the server has ended');
  instance.proof = undefined;
  if (!isWritten(instance, names) || instance.look?.names !== names) {
    instance.run.write('confirmers.conf', settingLines(new Map([[SETTING, names]])));
    await alterSystem(instance, SETTING, names);
    task.signal.throwIfAborted();
    signalServer(instance.data, 'SIGHUP');
  }
  const patience = { limit, signal: task.signal, every: 4 };
  if (!(await becomesTrue(() => instance.local.ask(IS_SET, [names]), patience))) {
    throw new Error(`the server does not load its configuration: ${instance.log} says why`);
  }
  if (!(await becomesTrue(settling(instance, server), patience))) {
    throw new Error('the server has not applied that yet, as during a fast checkpoint');
  }
  instance.proof = { server, names };
}
