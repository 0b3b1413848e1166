// Keeps the certificates of a running daemon up to date: reads them again when the files change or at a reload, and
// warns every day before they expire. If the new files are wrong, the previous certificates stay in force.
import { unwatchFile, watchFile } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { formatIdentity, type Identity } from '../base/identity.ts';
import type { Clock, Duration } from '../base/time.ts';
import type { TlsFiles } from '../config/config.ts';
import type { Log } from '../log/log.ts';
import { DAY, describeExpiry } from './certificate-expiry.ts';
import type { Expected } from './peer-verdict.ts';
import type { DialTls } from './tls-dial.ts';
import { readTlsMaterial, TlsFileError, type TlsMaterial } from './tls-files.ts';

/** How often Node looks for changes. It notices a replaced directory too, which a watch of the files would not. */
const POLL_EVERY: Duration = 5_000;

/** How long after a change the files are read, and read once more if they are wrong: a copy takes a moment. */
const SETTLING: Duration = 500;

export interface TlsReloadOptions {
  readonly files: TlsFiles;
  readonly cluster: string;
  /** The identity that the certificate must contain. Absent: any one of the cluster. */
  readonly wanted?: Identity;
  /** Why valid files must not be used, for example because others could change them; empty: they can be used. */
  readonly objectionTo?: (files: TlsFiles) => Promise<string>;
  readonly clock: Clock;
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>;
}

export class TlsReload {
  readonly #options: TlsReloadOptions;
  readonly #listeners: ((material: TlsMaterial) => void)[] = [];
  readonly #changed = () => this.#readSoon();
  #files: TlsFiles;
  #current: TlsMaterial;
  #cancelRead = () => {};
  #cancelWarning = () => {};
  #last: Promise<unknown> = Promise.resolve();
  #started = false;

  /** Throws a `TlsFileError` if the files are wrong. */
  constructor(options: TlsReloadOptions) {
    this.#options = options;
    this.#files = options.files;
    this.#current = readTlsMaterial(options.files, options.cluster, options.wanted);
  }

  get current(): TlsMaterial {
    return this.#current;
  }

  get cluster(): string {
    return this.#options.cluster;
  }

  /** Returns the TLS options for connections to this peer. They always use the current certificates. */
  dial(expected: Expected): DialTls {
    return { cluster: this.cluster, expected, material: () => this.#current };
  }

  /** Calls back after each change of the certificates. */
  onChange(listener: (material: TlsMaterial) => void): void {
    this.#listeners.push(listener);
  }

  /** Starts to watch the files and the dates. */
  start(): void {
    this.#started = true;
    this.#watch();
    this.#warn();
  }

  close(): void {
    this.#started = false;
    this.#unwatch();
    this.#cancelRead();
    this.#cancelWarning();
  }

  /**
   * Reads the files again, or other files from now on. Resolves to whether anything has changed. Rejects with a
   * `TlsFileError` if they are wrong; the previous certificates then stay in force.
   */
  reload(files: TlsFiles = this.#files): Promise<boolean> {
    const reload = this.#last.then(() => this.#reload(files));
    this.#last = reload.catch(() => {});
    return reload;
  }

  async #reload(files: TlsFiles): Promise<boolean> {
    const { cluster, wanted, log, objectionTo = async () => '' } = this.#options;
    const objection = await objectionTo(files);
    if (objection !== '') throw new TlsFileError(objection);
    const material = readTlsMaterial(files, cluster, wanted);
    if (!isDeepStrictEqual(files, this.#files)) {
      this.#unwatch();
      this.#files = files;
      if (this.#started) this.#watch();
    }
    if (isDeepStrictEqual(material.options, this.#current.options)) return false;
    this.#current = material;
    log.info(
      `loaded the certificates in ${files.certificate} and ${files.ca}: ${describe(material)}`,
    );
    for (const listener of this.#listeners) listener(material);
    if (this.#started) this.#warn();
    return true;
  }

  #watch(): void {
    for (const file of Object.values(this.#files)) {
      watchFile(file, { interval: POLL_EVERY, persistent: false }, this.#changed);
    }
    // The files may have changed since they were read: a daemon can take minutes to start.
    this.#readSoon();
  }

  #unwatch(): void {
    for (const file of Object.values(this.#files)) unwatchFile(file, this.#changed);
  }

  #readSoon(isLastTry = false): void {
    const { clock, log } = this.#options;
    this.#cancelRead();
    this.#cancelRead = clock.at(clock.now() + SETTLING, () => {
      this.reload().catch((error: unknown) => {
        if (!(error instanceof TlsFileError)) throw error;
        const text = `the new certificates are invalid, so the previous ones stay in effect: ${error.message}`;
        if (isLastTry) log.error(text);
        else if (this.#started) this.#readSoon(true);
      });
    });
  }

  /** Logs warnings about the certificates' dates, now and once a day. */
  #warn(): void {
    const { clock, log } = this.#options;
    const { leaf, authorities } = this.#current;
    for (const certificate of [leaf, ...authorities]) {
      const text = describeExpiry(certificate, clock.wall());
      if (text !== undefined) log.warn(text);
    }
    this.#cancelWarning();
    this.#cancelWarning = clock.at(clock.now() + DAY, () => this.#warn());
  }
}

function describe({ identities, authorities, validTo }: TlsMaterial): string {
  const names = identities.map(formatIdentity).join(', ');
  const trusted = authorities.length === 1 ? 'one authority' : `${authorities.length} authorities`;
  return `${names}, valid until ${new Date(validTo).toISOString()}; ${trusted} trusted`;
}
