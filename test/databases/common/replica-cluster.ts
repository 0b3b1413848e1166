// Three hosts with koi and one database: a and b can be master, and c is a read replica.
import type { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Database, Servers } from './database.ts';
import { DatabaseCluster } from './database-cluster.ts';
import { hasItsRole } from './settled.ts';

export class ReplicaCluster<Own extends Servers> extends DatabaseCluster<Own> {
  constructor(database: Database<Own>) {
    // The stories name their masters, so a busy machine must not end a lease.
    super(database, {
      members: ['a', 'b'],
      settings: { 'read-replicas': ['c'] },
      times: { preset: 'patient' },
    });
  }

  /** Waits until the cluster is settled with this master, and c has this state. */
  async untilReady(master: string, state: ReadReplicaState): Promise<void> {
    await this.untilSettled((now) => now.master === master);
    await this.untilState(state);
  }

  async untilState(state: ReadReplicaState): Promise<void> {
    await this.koi.until(
      `the state of c is ${state}`,
      (now) => this.serviceIn(now, 'c')?.replication?.readReplica === state,
    );
  }

  /** Waits until the master reports such a lag of c. */
  async untilLag(isSo: (bytes: bigint) => boolean): Promise<void> {
    await this.koi.until('c has the lag', (now) => {
      const { lags = [] } = this.serviceIn(now, now.master) ?? {};
      return lags.some(
        ({ host, bytes, replayBytes }) => host === 'c' && isSo(replayBytes ?? bytes),
      );
    });
  }

  /** Waits until a check of c has such a text. */
  async untilCheck(name: string, text: RegExp): Promise<void> {
    await this.koi.until(`${name} of c says ${text}`, (now) => {
      const { checks = [] } = this.serviceIn(now, 'c') ?? {};
      return checks.some((one) => one.name === name && text.test(one.text));
    });
  }

  /** The services of a and b die. Their electors stay, for the majority. */
  async loseMainSite(): Promise<void> {
    for (const host of ['a', 'b']) this.koi.host(host).kill();
    for (const host of ['a', 'b']) this.koi.host(host).start(false);
    await this.koi.until('nobody is master', (now) => now.master === '');
  }

  async acceptLoss(): Promise<void> {
    await this.promote('c', true);
    await this.koi.until('c is master', (now) => now.master === 'c' && hasItsRole(now, 'c'));
  }
}
