// Runs the scripts of the agent `postgresql` on three hosts with real servers, as koi would.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import {
  HOSTS,
  type Host,
  ReplicatedTrial,
  type Roles,
} from '../../programs/agents/replicated-trial.ts';
import { BIN, PostgresFiles } from './postgres-files.ts';
import { runSql } from './run-sql.ts';

export class PostgresTrial extends ReplicatedTrial<PostgresFiles> {
  /** Three hosts that have no database yet. */
  static async open(): Promise<PostgresTrial> {
    const network = await TestNetwork.open(HOSTS);
    return new PostgresTrial('postgresql', network, new PostgresFiles(HOSTS));
  }

  /** The same for one test alone. */
  static async openFor(t: ExecutionContext): Promise<PostgresTrial> {
    const trial = await PostgresTrial.open();
    t.teardown(() => trial.close());
    return trial;
  }

  /** Runs a host's status until that ends with this code, and starts the server if it does not run. */
  async untilStatus(host: Host, code: number): Promise<void> {
    await this.until(`${host} reports ${code}`, () => this.tend(host) === code, []);
  }

  /** Waits for a settled cluster with an empty table `deed`. On new hosts, a becomes the primary. */
  async settle(): Promise<Roles> {
    if (this.epoch === 0) {
      this.files.copyTemplate('a');
      for (const host of HOSTS) this.run(host, 'start');
      this.mustPromote('a');
      this.sql('a', 'create table deed (text text)');
    }
    const { primary, standbys } = this;
    // Start both copies at once.
    for (const host of standbys) this.run(host, 'start');
    await this.untilFollows(...standbys);
    const mode = this.settingOf(primary, 'synchronous');
    await this.until(`commits are ${mode}`, () => this.leader.set?.commits === mode, [primary]);
    await this.untilInStep(...HOSTS);
    // The copies of earlier tests would count among the two after which koi gives up.
    const hasUnprovedCopy = (host: Host) => existsSync(join(this.recordOf(host), 'copies'));
    await this.until('the copies count as good', () => !standbys.some(hasUnprovedCopy));
    this.sql(primary, 'truncate deed');
    for (const host of standbys) await this.untilStatus(host, 91);
    return await this.untilSettled();
  }

  /** Waits until a host's server is a standby of the primary. */
  async untilFollows(...hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) {
      if (!this.follows(host))
        await this.until(`${host} follows`, () => this.follows(host), [host]);
    }
  }

  /** Runs a host's scripts until they print these words. */
  async untilSaid(host: Host, words: RegExp): Promise<void> {
    const before = this.said(host).length;
    const hasSaid = () => words.test(this.said(host).slice(before));
    await this.until(`${host} says ${words}`, hasSaid, [host]);
  }

  async untilAnswers(host: Host, statement: string, answer: string): Promise<void> {
    const isSo = () => this.sql(host, statement) === answer;
    await this.untilSeen(`${host} answers ${answer} to ${statement}`, isSo);
  }

  /** Runs a statement on a host; throws if it fails. */
  sql(host: Host, statement: string): string {
    return runSql(join(this.files.folder, host, 'sockets'), statement);
  }

  /** The path of one of a host's files, such as `data/PG_VERSION`. */
  fileOf(host: Host, name: string): string {
    return join(this.files.folder, host, name);
  }

  /** Starts one of PostgreSQL's programs on a host, as postgres. It ends with the test. */
  startClient(
    t: ExecutionContext,
    host: Host,
    program: string,
    ...words: readonly string[]
  ): ChildProcess {
    const asPostgres = ['setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups', '--'];
    const [command = '', ...rest] = [
      ...this.network.enter(host),
      ...asPostgres,
      `${BIN}/${program}`,
      ...words,
    ];
    const client = spawn(command, rest, {
      cwd: '/',
      env: { HOME: '/nonexistent', PATH: process.env['PATH'] },
      stdio: 'ignore',
    });
    t.teardown(() => client.kill('SIGKILL'));
    return client;
  }

  /** Adds lines to a file of a host's configuration, and reloads. Returns a function that undoes that. */
  configure(host: Host, name: string, lines: string): () => void {
    const file = this.fileOf(host, `configuration/${name}`);
    const before = readFileSync(file, 'utf8');
    const put = (text: string) => {
      writeFileSync(file, text);
      this.sql(host, 'select pg_reload_conf()');
    };
    put(`${before}${lines}\n`);
    return () => put(before);
  }

  /** Writes a row, which must never be lost from then on. */
  write(host: Host, text: string): void {
    this.sql(host, `insert into deed values ('${text}')`);
  }

  rows(host: Host): string {
    return this.sql(host, "select string_agg(text, ' ' order by text) from deed");
  }

  /** The same, once a standby has replayed what the primary has now. */
  async replayedRows(host: Host): Promise<string> {
    if (host !== this.primary) {
      const end = this.positionOf(this.primary);
      await this.untilSeen(`${host} has ${end}`, () => this.hasReplayed(host, end));
    }
    return this.rows(host);
  }

  override logFileOf(host: Host): string {
    return this.files.logOf(host);
  }

  protected override follows(standby: Host): boolean {
    const query = `select count(*) from pg_stat_replication where application_name = '${standby}'`;
    return this.sql(this.primary, `${query} and state = 'streaming'`) === '1';
  }

  protected override positionOf(host: Host): string {
    return this.sql(host, 'select pg_current_wal_flush_lsn()');
  }

  protected override hasReplayed(host: Host, position: string): boolean {
    return this.sql(host, `select pg_last_wal_replay_lsn() >= '${position}'`) === 't';
  }
}
