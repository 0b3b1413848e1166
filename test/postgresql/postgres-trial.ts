// Runs the scripts of the agent `postgresql` on three hosts with real servers, as koi would.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { HOSTS, type Host, ReplicatedTrial, waitMax } from '../agents/replicated-trial.ts';
import { TestNetwork } from '../cluster/test-network.ts';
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
    const isSo = () => {
      const end = this.run(host, 'status');
      if (end.code === 92) this.run(host, 'start');
      return end.code === code;
    };
    await this.until(`${host} reports ${code}`, isSo, []);
  }

  /**
   * Waits for a primary, two standbys in sync and an empty table `deed`. On new hosts, a becomes the primary. Returns
   * the three hosts, the primary first.
   */
  async settle(): Promise<readonly [Host, Host, Host]> {
    if (this.epoch === 0) {
      this.files.copyTemplate('a');
      for (const host of HOSTS) this.run(host, 'start');
      this.mustPromote('a');
      this.sql('a', 'create table deed (text text)');
    }
    const primary = this.#primary;
    const [one = 'a', other = 'a'] = HOSTS.filter((host) => host !== primary);
    // Start both copies at once.
    for (const host of [one, other]) this.run(host, 'start');
    for (const host of [one, other]) await this.untilFollows(host);
    const mode = this.settingOf(primary, 'synchronous');
    for (let tries = 0; this.leader.set?.commits !== mode && tries < 50; tries += 1) {
      this.run(primary, 'status');
    }
    await this.untilInStep(...HOSTS);
    // The copies of earlier tests would count among the two after which koi gives up.
    const hasUnprovedCopy = (host: Host) => existsSync(join(this.recordOf(host), 'copies'));
    await this.until('the copies count as good', () => ![one, other].some(hasUnprovedCopy));
    this.sql(primary, 'truncate deed');
    for (const host of [one, other]) await this.untilStatus(host, 91);
    return [primary, one, other];
  }

  /** Waits until a host's server is a standby of the primary. */
  async untilFollows(...hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) {
      const deadline = performance.now() + waitMax;
      const query = `select count(*) from pg_stat_replication where application_name = '${host}'`;
      while (this.sql(this.#primary, `${query} and state = 'streaming'`) !== '1') {
        if (this.run(host, 'status').code === 92) this.run(host, 'start');
        if (performance.now() > deadline)
          throw new Error(`${host} does not follow\n${this.tell()}`);
        await sleep(100);
      }
    }
  }

  /** Runs a host's scripts until they print these words. */
  async untilSaid(host: Host, words: RegExp): Promise<void> {
    const before = this.said(host).length;
    const hasSaid = () => words.test(this.said(host).slice(before));
    await this.until(`${host} says ${words}`, hasSaid, [host]);
  }

  async untilAnswers(host: Host, statement: string, answer: string): Promise<void> {
    const deadline = performance.now() + waitMax;
    while (this.sql(host, statement) !== answer) {
      if (performance.now() > deadline) throw new Error(`${host}: ${statement}\n${this.tell()}`);
      await sleep(100);
    }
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
    if (host !== this.#primary) {
      const end = this.sql(this.#primary, 'select pg_current_wal_flush_lsn()');
      await this.untilAnswers(host, `select pg_last_wal_replay_lsn() >= '${end}'`, 't');
    }
    return this.rows(host);
  }

  get #primary(): Host {
    if (this.master === '') throw new Error('nobody is master');
    return this.master;
  }
}
