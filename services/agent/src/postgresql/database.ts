// PostgreSQL for the resident agent: takes snapshots, and dispatches each step to the function that performs it.

import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import type { Findings } from '../core/synchronous/facts/step.ts';
import { POSTGRESQL_SETTINGS } from '../io/agent-settings.ts';
import { type CallSettings, settingsOf } from '../io/call-settings.ts';
import { forgetCopies } from '../io/copy-count.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { DiskRecovery, withDiskErrors } from '../io/disk-recovery.ts';
import { writeMark } from '../io/mark-file.ts';
import { readUnit } from '../io/server-unit.ts';
import { now } from '../io/waiting.ts';
import type { PostgresSnapshot, PostgresStep } from './core/situation.ts';
import { recoveringPostgres } from './disk-errors.ts';
import { dryRun } from './dry-run.ts';
import { type Observation, PostgresObserver } from './observer.ts';
import { PostgresProbes } from './probes.ts';
import { Instance } from './server/instance.ts';
import { findPlaces, parsePlaces } from './server/places.ts';
import { pidFileOf } from './server/postmaster.ts';
import { RunFiles, USES_ARCHIVE } from './server/run-files.ts';
import { archiveAtStop } from './steps/archive.ts';
import { askMaster, compare, fetchFrom } from './steps/compare.ts';
import { follow, followAgain } from './steps/configure.ts';
import { flushWhenIdle } from './steps/flush.ts';
import { createData, makeFirstPrimary } from './steps/make-first.ts';
import { promoteServer } from './steps/promote-server.ts';
import { repairData } from './steps/repair-data.ts';
import { setSynchronousStandbys } from './steps/set-synchronous-standbys.ts';
import { logServerErrors, startStandby } from './steps/start-server.ts';
import { stopServer } from './steps/stop-server.ts';
import { checkHost, checkTakeover, disableDebianStart, otherManager } from './steps/take-over.ts';
import { tidyWalOfStandby } from './steps/tidy-wal.ts';
import { endBlockingQueries } from './steps/unblock-replay.ts';

interface Parts {
  readonly instance: Instance;
  readonly observer: PostgresObserver;
  readonly recovery: DiskRecovery;
}

export class Postgres implements Database<PostgresSnapshot, PostgresStep, Findings> {
  readonly #agent: Agent;
  readonly #run: RunFiles;
  #parts: Parts | undefined;
  /**
   * The observation that has started last. A step must use its own observation, while an interrupted one may end later.
   */
  #observation: Promise<Observation> | undefined;

  /** `directory` belongs to postgres, and a boot removes it. */
  constructor(agent: Agent, directory: string) {
    this.#agent = agent;
    this.#run = new RunFiles(directory);
  }

  get runningFile(): string {
    return pidFileOf(this.#assigned.instance.data);
  }

  get #assigned(): Parts {
    if (this.#parts === undefined) throw new Error('no call has come yet');
    return this.#parts;
  }

  async assign(invocation: Invocation, call: CallSettings): Promise<void> {
    const { values, successor, mayStepDown } = call;
    const orders = { invocation, settings: settingsOf(POSTGRESQL_SETTINGS, values), successor };
    if (this.#parts === undefined) {
      const places = parsePlaces(this.#run.read('places')) ?? (await findPlaces(orders.settings));
      const instance = new Instance(this.#agent, this.#run, { orders, places });
      const observer = new PostgresObserver(instance, new PostgresProbes(instance));
      const recovery = new DiskRecovery(this.#agent, recoveringPostgres(instance));
      this.#parts = { instance, observer, recovery };
    }
    const { instance, observer, recovery } = this.#parts;
    instance.orders = orders;
    observer.isSearchDue = mayStepDown;
    if (instance.places.doubt !== undefined) await instance.findPlaces();
    instance.keepPlaces();
    void recovery.tend(invocation);
  }

  async observe(timeout: Duration, isThorough: boolean): Promise<PostgresSnapshot> {
    const { instance, observer, recovery } = this.#assigned;
    this.#observation = observer.observe(timeout, isThorough);
    const { snapshot } = await this.#observation;
    return await withDiskErrors(recovery, snapshot, instance.invocation, isThorough);
  }

  dryRun(task: Task): Promise<void> {
    return dryRun(this.#assigned.instance, task);
  }

  async perform(step: PostgresStep, task: Task): Promise<Findings | undefined> {
    const { instance } = this.#assigned;
    if (step.kind === 'compare') {
      const { serverStatus } = (await this.#observation)?.facts ?? {};
      return await compare(instance, serverStatus, step, task);
    }
    if (step.kind === 'ask-master') return await askMaster(instance, 0, task);
    if (step.kind === 'flush') return await flushWhenIdle(instance, step.timeout, task);
    const observation = await this.#observation;
    if (observation === undefined) throw new Error('no look has come before this step');
    await this.#change(step, observation, task);
    return undefined;
  }

  /** Performs a step that returns no findings. */
  async #change(
    step: Exclude<PostgresStep, { kind: 'compare' | 'ask-master' | 'flush' }>,
    { facts, chores }: Observation,
    task: Task,
  ): Promise<void> {
    const { instance, observer } = this.#assigned;
    const { serverStatus } = facts;
    switch (step.kind) {
      case 'inspect-host': {
        await checkHost(instance);
        const manager = otherManager(instance);
        if (manager !== undefined) throw new Error(manager);
        return await readUnit(task);
      }
      case 'check-takeover':
        return await checkTakeover(instance, task);
      case 'take-over':
        return await disableDebianStart(instance, task);
      case 'create-data':
        return await createData(instance, task);
      case 'mark':
        return await writeMark(instance.data, step.mark, task);
      case 'start-server':
        return await startStandby(instance, step.source, task);
      case 'stop-server': {
        const deadline = now() + step.timeout;
        await stopServer(instance, { ...step, serverStatus }, task);
        const { action, reason } = instance.invocation;
        if (action === 'stop' && reason !== 'failure')
          await archiveAtStop(instance, deadline - now(), task);
        return;
      }
      case 'follow':
        if (step.source && serverStatus?.conninfo === '')
          await tidyWalOfStandby(instance, serverStatus, task);
        return await follow(instance, serverStatus, step.source, task);
      case 'follow-again':
        return await followAgain(instance, serverStatus, step.source, task);
      case 'fetch':
        return await fetchFrom(instance, serverStatus, step, task);
      case 'use-archive':
        return instance.run.write(USES_ARCHIVE);
      case 'leave-archive':
        return instance.run.remove(USES_ARCHIVE);
      case 'forget-copies':
        return forgetCopies(instance.run);
      case 'set-confirmers':
        return await setSynchronousStandbys(instance, serverStatus, step, task);
      case 'begin-repair':
        return instance.repair.begin('is waiting for the master', (job) =>
          repairData(instance, job),
        );
      case 'end-jobs':
        await Promise.all([instance.repair.end(), instance.archiving.end()]);
        return;
      case 'make-first':
        // The data may be a restored backup.
        instance.run.forgetData();
        return await makeFirstPrimary(instance, serverStatus, task);
      case 'promote':
        return await promoteServer(instance, facts, step.history, task);
      case 'unblock-replay':
        if (step.endsPause) await instance.local.run('select pg_wal_replay_resume()');
        return await endBlockingQueries(instance, serverStatus, task);
      case 'chore':
        await chores.get(step.name)?.(task);
        return observer.forgetDetails();
      case 'tell-errors': {
        const cause = await logServerErrors(instance, task);
        if (instance.postmaster !== undefined) return;
        instance.run.remove('up');
        return instance.crashes.note(cause);
      }
    }
  }
}
