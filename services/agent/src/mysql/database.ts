// Implements `Database` for MariaDB and MySQL: passes each step to the function that performs it.

import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import type { Mark } from '../core/facts/mark.ts';
import type { CommonSnapshot, SynchronousStandbys } from '../core/synchronous/facts/snapshot.ts';
import type { Findings } from '../core/synchronous/facts/step.ts';
import type { CallSettings } from '../io/call-settings.ts';
import { forgetCopies } from '../io/copy-count.ts';
import { futureRealPathOf, makeDirectory } from '../io/data-directory.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { DiskRecovery, withDiskErrors } from '../io/disk-recovery.ts';
import { readUnit } from '../io/server-unit.ts';
import { newRole, withMark } from './core/role-text.ts';
import type { MysqlStep } from './core/rules.ts';
import { recoveringMysql } from './disk-errors.ts';
import { MysqlObserver } from './observer.ts';
import { type Dialect, MARIADB, MYSQL } from './server/dialect.ts';
import { MysqlInstance } from './server/instance.ts';
import { settingsIn } from './server/settings.ts';
import { askPrimary, compareWithPrimary } from './steps/ask-primary.ts';
import {
  checkDemotion,
  demoteServer,
  makeFirstPrimary,
  promoteServer,
} from './steps/change-role.ts';
import { checkHost, planJoining } from './steps/check-host.ts';
import { endBlockingClients } from './steps/clients.ts';
import { setSynchronousStandbys } from './steps/confirming-accounts.ts';
import { copyPrimary } from './steps/copy-data.ts';
import type { MysqlServer } from './steps/flavor.ts';
import { catchUp, fetchFrom, follow, followAgain } from './steps/follow-source.ts';
import { MariadbFlavor } from './steps/mariadb-flavor.ts';
import { MysqlFlavor } from './steps/mysql-flavor.ts';
import { checkReplaceable, layoutOf } from './steps/replace-data.ts';
import { withRightOfWay } from './steps/right-of-way.ts';
import { logServerErrors } from './steps/start-server.ts';
import { startStandby, takeOverReplica } from './steps/start-standby.ts';
import { endAllServers, stopServer } from './steps/stop-server.ts';

interface Parts {
  readonly server: MysqlServer;
  readonly observer: MysqlObserver;
  readonly recovery: DiskRecovery;
}

class MysqlDatabase implements Database<CommonSnapshot, MysqlStep, Findings> {
  readonly #open: (invocation: Invocation, settings: CallSettings) => MysqlServer;
  #parts: Parts | undefined;

  /** `directory` holds the agent's run-time files. It belongs to the user mysql, and a boot removes it. */
  constructor(
    agent: Agent,
    directory: string,
    dialect: Dialect,
    Server: new (instance: MysqlInstance) => MysqlServer,
  ) {
    this.#open = (invocation, settings) =>
      new Server(new MysqlInstance(agent, dialect, directory, invocation, settingsIn(settings)));
  }

  get runningFile(): string {
    return this.#assigned.server.instance.flags.pathOf('isStarted');
  }

  get #assigned(): Parts {
    if (this.#parts === undefined) throw new Error('no call has come yet');
    return this.#parts;
  }

  async assign(invocation: Invocation, settings: CallSettings): Promise<void> {
    if (this.#parts === undefined) {
      const server = this.#open(invocation, settings);
      const recovery = new DiskRecovery(server.instance.agent, recoveringMysql(server.instance));
      this.#parts = { server, observer: new MysqlObserver(server), recovery };
    }
    const { instance } = this.#parts.server;
    instance.assign(invocation, settingsIn(settings));
    instance.run.reserveRoom();
    if (instance.data === '') await instance.findPlaces();
    void this.#parts.recovery.tend(invocation);
  }

  async observe(timeout: Duration, isThorough: boolean): Promise<CommonSnapshot> {
    const { server, observer, recovery } = this.#assigned;
    const snapshot = await observer.observe(timeout, isThorough);
    return await withDiskErrors(recovery, snapshot, server.instance.invocation, isThorough);
  }

  async dryRun(task: Task): Promise<void> {
    const { server } = this.#assigned;
    await checkHost(server, task);
    const { kind, text } = planJoining(server.instance);
    if (kind === 'copy') checkReplaceable(await layoutOf(server.instance));
    task.say(`${kind === 'copy' ? 'copied' : 'kept'}: ${text}`);
  }

  async perform(step: MysqlStep, task: Task): Promise<Findings | undefined> {
    const { instance } = this.#assigned.server;
    if (step.kind === 'compare')
      return await compareWithPrimary(this.#assigned.server, step.timeout, task);
    if (step.kind === 'ask-master') {
      const { primary, ...findings } = await askPrimary(instance, 0, task);
      return findings;
    }
    if (step.kind === 'catch-up') {
      const detail = await withRightOfWay(instance, task, () =>
        catchUp(this.#assigned.server, step.host, task),
      );
      return detail === undefined ? undefined : { detail };
    }
    // A statement may be waiting for a lock, and would change something later (A5).
    const cancel = () => instance.cancelStatement();
    task.signal.addEventListener('abort', cancel);
    await this.#change(step, task).finally(() => task.signal.removeEventListener('abort', cancel));
    return undefined;
  }

  async #mark(mark: Mark): Promise<void> {
    const { instance } = this.#assigned.server;
    await instance.writeRole(
      withMark(instance.role ?? newRole(instance.invocation.value, 'broken'), mark),
    );
  }

  /** Sets the synchronous standbys of a primary. A standby only remembers them for its promotion. */
  async #setSynchronousStandbys(
    synchronousStandbys: SynchronousStandbys,
    timeout: Duration,
    task: Task,
  ): Promise<void> {
    const { server, observer } = this.#assigned;
    if ((await server.instance.serverStatus()).isReadOnly)
      return observer.planSynchronousStandbys(synchronousStandbys);
    // T6: nothing has to change, so koi neither waits for a known lock, nor ends the clients for it.
    const fault = observer.whyUnproved(synchronousStandbys);
    if (fault !== undefined) throw new Error(fault);
    await setSynchronousStandbys(server.instance, synchronousStandbys, timeout, task);
  }

  /** Performs a step that returns no findings. */
  async #change(
    step: Exclude<MysqlStep, { kind: 'compare' | 'ask-master' | 'catch-up' }>,
    task: Task,
  ): Promise<void> {
    const { server, observer } = this.#assigned;
    const { instance } = server;
    switch (step.kind) {
      case 'inspect-host':
        await checkHost(server, task);
        if (instance.invocation.value !== '') planJoining(instance);
        return await readUnit(task);
      case 'check-takeover':
        return await takeOverReplica(server, task);
      case 'mark':
        return await this.#mark(step.mark);
      case 'start-server':
        return await startStandby(server, task);
      case 'stop-server':
        await instance.sending.end();
        return await stopServer(instance, step.timeout, task);
      case 'demote':
        await instance.sending.end();
        return await demoteServer(server, step.timeout, task);
      case 'flush':
        if ((await instance.serverStatus()).isReadOnly) return;
        await checkDemotion(instance, task);
        return await observer.upkeep.noteEvents();
      case 'follow':
        return await withRightOfWay(instance, task, () => follow(server, step.source, task));
      case 'follow-again':
        return await followAgain(instance, step.source, task);
      case 'fetch':
        return await withRightOfWay(instance, task, () => fetchFrom(server, step.host, task));
      case 'forget-copies':
        return forgetCopies(instance.run);
      case 'set-confirmers':
        return await this.#setSynchronousStandbys(step.synchronousStandbys, step.timeout, task);
      case 'begin-repair':
        await endAllServers(instance, task);
        // Root may have to create the directory, and accepts no path with a link.
        await makeDirectory(futureRealPathOf(instance.data), task);
        return instance.repair.begin('is waiting for the master', (job) =>
          copyPrimary(server, job),
        );
      case 'end-jobs':
        return void (await Promise.all([instance.repair.end(), instance.sending.end()]));
      case 'make-first':
        return await makeFirstPrimary(server, task);
      case 'promote':
        return await promoteServer(server, observer.plannedSynchronousStandbys, task);
      case 'unblock-replay':
        return await endBlockingClients(instance, task);
      case 'chore':
        return await observer.chores
          .get(step.name)?.(task)
          .finally(() => observer.upkeep.forget());
      case 'tell-errors': {
        const cause = await logServerErrors(instance, task);
        if (instance.process !== undefined) return;
        instance.flags.set('isStarted', false);
        return instance.crashes.note(cause);
      }
      // Each start takes the server from systemd, and `make-first` creates the data.
      case 'take-over':
      case 'create-data':
        return;
    }
  }
}

export class Mariadb extends MysqlDatabase {
  constructor(agent: Agent, directory: string) {
    super(agent, directory, MARIADB, MariadbFlavor);
  }
}

export class Mysql extends MysqlDatabase {
  constructor(agent: Agent, directory: string) {
    super(agent, directory, MYSQL, MysqlFlavor);
  }
}
