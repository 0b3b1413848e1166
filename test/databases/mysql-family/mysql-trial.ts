// Runs the scripts of the agent `mariadb` or `mysql` on three hosts with real servers, as koi would.

import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import type { ExecutionContext } from 'ava';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import {
  HOSTS,
  type Host,
  ReplicatedTrial,
  type Roles,
} from '../../programs/agents/replicated-trial.ts';
import type { Settings } from '../../programs/agents/trial-service.ts';
import { MysqlFiles } from './mysql-files.ts';
import type { ServerKind } from './server-kind.ts';

export const COPIES = /copies all data/;

export class MysqlTrial extends ReplicatedTrial<MysqlFiles> {
  /** Three hosts with new servers, for one test. */
  static async openFor(
    t: ExecutionContext,
    kind: ServerKind,
    settings: Settings = {},
  ): Promise<MysqlTrial> {
    const trial = await MysqlTrial.open(kind, settings);
    t.teardown(() => trial.close());
    return trial;
  }

  static async open(kind: ServerKind, settings: Settings = {}): Promise<MysqlTrial> {
    const network = await TestNetwork.open(HOSTS);
    const trial = new MysqlTrial(kind.agent, network, new MysqlFiles(kind, HOSTS));
    for (const host of HOSTS) trial.enter(host, [], settings);
    return trial;
  }

  /** Waits for a settled cluster with an empty table `deed`. On new hosts, a becomes the primary. */
  async settle(): Promise<Roles> {
    if (this.master === '') {
      for (const host of HOSTS) this.run(host, 'start');
      this.mustPromote('a');
    }
    const [primary] = await this.untilSettled();
    const table = 'create table shop.deed (text varchar(100) primary key)';
    this.sql(primary, `drop database if exists shop; create database shop; ${table}`);
    return await this.untilSettled();
  }

  sql(host: Host, statement: string): string {
    return this.files.sql(host, statement);
  }

  /** Writes a row, which must never be lost from then on. */
  write(host: Host, text: string): void {
    this.sql(host, `insert into shop.deed values ('${text}')`);
  }

  rows(host: Host): string {
    return this.sql(
      host,
      "select ifnull(group_concat(text order by text separator ' '), '') from shop.deed",
    );
  }

  /** Adds lines to a host's my.cnf. */
  configure(host: Host, lines: string): void {
    appendFileSync(join(this.files.folder, host, 'my.cnf'), `${lines}\n`);
  }

  /** Identifies the data: a copy has other files. */
  filesOf(host: Host): string {
    const { ino, birthtimeMs } = statSync(join(this.files.folder, host, 'data/ibdata1'));
    return `${ino} ${birthtimeMs}`;
  }

  lastRelayLog(host: Host): string {
    const data = join(this.files.folder, host, 'data');
    return join(data, readdirSync(data).findLast((name) => /^koi-relay\.0/.test(name)) ?? '');
  }

  /** Starts a client of a host's server, which the test's end kills. */
  begin(t: ExecutionContext, host: Host, statement: string): ChildProcess {
    const [command = '', ...words] = this.files.clientOf(host, statement);
    const client = spawn(command, words, { stdio: 'ignore' });
    t.teardown(() => client.kill());
    return client;
  }

  /** The same without a time limit, and as any user who has no password. */
  beginAs(t: ExecutionContext, host: Host, user: string, statement: string): ChildProcess {
    const [command = '', ...words] = this.files.sessionOf(host);
    const client = spawn(command, [...words, `--user=${user}`, '-e', statement], {
      stdio: 'ignore',
    });
    t.teardown(() => client.kill());
    return client;
  }

  /** Starts a statement on the primary whose commit no standby confirms. `answer` is the client's exit code. */
  async beginAlone(statement: string): Promise<{ readonly answer: Promise<number | null> }> {
    const [command = '', ...words] = this.files.clientOf(this.primary, statement);
    const client = spawn(command, words, { stdio: 'ignore' });
    const answer = new Promise<number | null>((resolve) => client.once('exit', resolve));
    const state =
      "select count(*) from information_schema.processlist where state like '%semi-sync ACK%'";
    await this.untilAnswer(this.primary, state, '1');
    return { answer };
  }

  /** Waits for an answer of a server, and runs no script meanwhile. */
  async untilAnswer(host: Host, statement: string, wanted: string | RegExp): Promise<void> {
    let answer = '';
    const isSo = () => {
      try {
        answer = this.sql(host, statement);
      } catch (error) {
        answer = String(error);
      }
      return typeof wanted === 'string' ? answer === wanted : wanted.test(answer);
    };
    const what = `${host} answers ${wanted} to ${statement}`;
    await until(isSo, { what, every: 50, explain: () => `${answer}\n${this.tell()}` });
  }

  /** Starts a host's server without koi. Returns a function that stops it in order. */
  async startByHand(host: Host): Promise<() => Promise<void>> {
    const file = `--defaults-file=${join(this.files.folder, host, 'my.cnf')}`;
    const server = this.network.start(host, this.files.kind.server, file, '--user=mysql');
    await this.untilAnswer(host, 'select 1', '1');
    return async () => {
      server.kill('SIGTERM');
      await until(() => server.exitCode !== null || server.signalCode !== null);
    };
  }

  /** Waits until a standby confirms the commits of the primary. */
  async untilConfirmed(standby: Host): Promise<void> {
    // A standby that was slow to follow has left the hosts in sync. Only the primary's status brings it back.
    await this.until(`${standby} confirms`, () => this.follows(standby), [standby, this.primary]);
  }

  override logFileOf(host: Host): string {
    return this.files.logOf(host);
  }

  protected override follows(standby: Host): boolean {
    const followers =
      "select count(*) from information_schema.processlist where command like 'Binlog Dump%'";
    return this.sql(this.primary, `${followers} and user = 'koi-${standby}'`) === '1';
  }

  protected override positionOf(host: Host): string {
    return this.sql(host, `select ${this.files.kind.executed}`);
  }

  protected override hasReplayed(host: Host, position: string): boolean {
    if (!this.files.kind.hasAll(this.positionOf(host), position)) return false;
    // MariaDB counts a transaction before it syncs its log and commits. This statement waits for that sync.
    this.sql(host, 'show binary logs');
    return true;
  }
}
