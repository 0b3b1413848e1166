// A directory that stands for a database's host, first for the primary and then for a standby: real hosts have their
// files at the same paths, too.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Findings } from '@koi/lib/services/configuration-copy';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { ExecutionContext } from 'ava';
import { type Files, HostDirectory } from '../host-directory.ts';

export class DatabaseFiles {
  readonly host: HostDirectory;
  readonly #owner: string;
  #parcel = '';

  /** `owner`: of the files below `etc`. HERE stands for the directory of the host. */
  constructor(t: Pick<ExecutionContext, 'teardown'>, owner: string, service: string) {
    this.host = new HostDirectory(t);
    this.#owner = owner;
    chmodSync(this.host.folder, 0o755);
    this.host.write('.', { 'services/db/koi-service.yaml': service, password: 'koi-password\n' });
  }

  pathOf(name: string): string {
    return join(this.host.folder, 'etc', name);
  }

  /** Replaces all files below `etc`. */
  lay(files: Files): this {
    rmSync(this.pathOf(''), { recursive: true, force: true });
    return this.add(files);
  }

  add(files: Files): this {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(this.pathOf(name)), { recursive: true, mode: 0o755 });
      writeFileSync(this.pathOf(name), text.replaceAll('HERE', this.host.folder), { mode: 0o644 });
    }
    execFileSync('chown', ['-R', `${this.#owner}:`, this.pathOf('')]);
    return this;
  }

  textOf(name: string): string {
    return this.#general(readFileSync(this.pathOf(name), 'utf8'));
  }

  /** The present files are the primary's. */
  pack(): this {
    this.#parcel = this.#succeed(['pack-config', 'db']);
    return this;
  }

  /** Takes the primary's files with another text in the place of a line. The primary itself might refuse that. */
  takeWith(line: string, text: string) {
    const parcel = this.#parcel;
    this.#parcel = parcel.replace(line, JSON.stringify(text).slice(1, -1));
    const result = this.take();
    this.#parcel = parcel;
    return result;
  }

  compare(...options: readonly string[]): Findings {
    const out = this.#general(this.#succeed(['compare-config', ...options]));
    return parseMessage(Findings, out, 'the answer');
  }

  take(...options: readonly string[]) {
    const { exit, out, err } = this.host.setup(['take-config', ...options], this.#parcel);
    return { exit, out: this.#general(out), err: this.#general(err) };
  }

  reload(): string {
    return this.#general(this.#succeed(['reload-config', 'db']));
  }

  #succeed(words: readonly string[]): string {
    const { exit, out, err } = this.host.setup(words, this.#parcel);
    if (exit !== 0) throw new Error(`${words[0]} has failed: ${err}`);
    return out;
  }

  #general(text: string): string {
    return text.replaceAll(this.host.folder, 'HERE');
  }
}
