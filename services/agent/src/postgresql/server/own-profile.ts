// Describes this host's server, and keeps that in a file which its standbys read (T5). The server is asked only after
// a reload, or if one of the files behind the description has changed.
import { readdir, readFile, stat, utimes } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoring } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Duration, Instant } from '@koi/lib/base/time';
import { isLocalOnly } from '../../core/rules/listening.ts';
import { readTlsFiles } from '../../io/certificate-facts.ts';
import { findUnboundAddresses } from '../../io/listening-addresses.ts';
import { now } from '../../io/waiting.ts';
import { isOn } from '../core/configuration-facts.ts';
import { libraryName, type Profile, ruleFileAfter } from '../core/server-profile.ts';
import { isComparedSetting, listIn } from '../core/setting-differences.ts';
import { unusableAmong, withShortSession } from './database-usage.ts';
import { listLocales } from './host-locales.ts';
import type { Instance } from './instance.ts';
import { DESCRIPTION, PROFILE_FILE, parsePublishedProfile } from './profile-questions.ts';

/** The age at which the profile is renewed anyway, for changes that no watched file shows. */
const PROFILE_AGE_MAX: Duration = 120_000;

/** The pause before a changed server is described again. A takeover reloads too, and needs the processors first. */
const AFTER_RELOAD: Duration = 500;

const LOCALES = ['/usr/lib/locale', '/usr/lib/locale/locale-archive'];

interface Described {
  readonly loadedAt: string;
  readonly profile: Profile;
}

/** Returns a text that changes when the file does; empty if the file cannot be found. */
function stampOf(path: string): Promise<string> {
  return stat(path).then(
    ({ ino, ctimeMs }) => `${ino} ${ctimeMs}`,
    () => '',
  );
}

export class OwnProfile {
  readonly #instance: Instance;
  #described: Described | undefined;
  #watched: readonly string[] = [];
  #certificateEndsAt = Number.POSITIVE_INFINITY;
  #last: { readonly stamp: string; readonly written: string; readonly at: Instant } | undefined;
  /** Counts the changes of the profile. */
  revision = 0;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  get profile(): Profile | undefined {
    return this.#described?.profile;
  }

  /**
   * Describes the server again if it may have changed, and writes the profile file. After a failure it withdraws that
   * file from the standbys, and rejects. `loadedAt`: when the server has last read its configuration.
   * `ageMax`: how old the profile may be if no file has changed.
   */
  async update(loadedAt: string, ageMax = PROFILE_AGE_MAX): Promise<void> {
    try {
      await this.#renew(loadedAt, ageMax);
    } catch (error) {
      await this.#withdraw();
      throw error;
    }
  }

  get #file(): string {
    return this.#instance.inData(PROFILE_FILE);
  }

  async #renew(loadedAt: string, ageMax: Duration): Promise<void> {
    const last = this.#last;
    const isCurrent =
      last !== undefined &&
      now() - last.at < ageMax &&
      (await stampOf(this.#file)) === last.written;
    if (isCurrent && (await this.#stamp(loadedAt)) === last.stamp) return;
    if (isCurrent) await sleep(AFTER_RELOAD);
    const stamp = await this.#stamp(loadedAt);
    const described = await this.#describe();
    const hasChanged = JSON.stringify(described.profile) !== JSON.stringify(this.profile);
    if (hasChanged) this.revision += 1;
    // Each new object is compared again, which takes a while with thousands of rules.
    if (hasChanged || described.loadedAt !== this.#described?.loadedAt) this.#described = described;
    await this.#publish(described);
    this.#last = { stamp, written: await stampOf(this.#file), at: now() };
  }

  async #stamp(loadedAt: string): Promise<string> {
    const times = this.#watched.map(stampOf);
    const hasExpired = Date.now() > this.#certificateEndsAt;
    return [loadedAt, hasExpired, ...(await Promise.all(times))].join();
  }

  async #describe(): Promise<Described> {
    const instance = this.#instance;
    const { data, places } = instance;
    const { loadedAt, settings, access, mappings, extensionDirectory, ...answered } =
      await withShortSession(instance.address, async (session) => {
        const description = await session.ask(DESCRIPTION);
        const locales = description.databases.flatMap((database) => database.locales);
        return { ...description, unusableLocales: await unusableAmong(session, locales) };
      });
    const valueFor = (name: string) => settings.find((one) => one.name === name)?.value;
    const [certificate, authorities] = ['ssl_cert_file', 'ssl_ca_file'].map((name) => {
      const file = valueFor(name);
      return isOn(valueFor('ssl')) && file ? resolve(data, file) : undefined;
    });
    const { endsAt, ...tls } = await readTlsFiles(certificate, authorities);
    const libraries = (await readdir(answered.libraryDirectory)).filter((one) =>
      one.endsWith('.so'),
    );
    const locales = await listLocales();
    this.#certificateEndsAt = endsAt;
    this.#watched = [
      ...[access.file, mappings.file, certificate, authorities].filter(
        (file) => file !== undefined,
      ),
      join(places.configuration, 'postgresql.conf'),
      ...['postgresql.auto.conf', 'base', 'pg_tblspc'].map((name) => instance.inData(name)),
      extensionDirectory,
      answered.libraryDirectory,
      ...LOCALES,
    ];
    const before = this.#described ?? (await this.#published());
    const hasReloaded = before?.loadedAt !== loadedAt;
    const profile = {
      ...answered,
      ...tls,
      version: places.version,
      settings: settings.filter(({ name }) => isComparedSetting(name)),
      access: ruleFileAfter(before?.profile.access, access, hasReloaded),
      mappings: ruleFileAfter(before?.profile.mappings, mappings, hasReloaded),
      libraries: libraries.map(libraryName),
      locales,
      isLocalOnly: isLocalOnly(
        listIn(settings.find(({ name }) => name === 'listen_addresses')?.filed ?? ''),
      ),
      unboundAddresses: await findUnboundAddresses(
        listIn(valueFor('listen_addresses') ?? ''),
        Number(valueFor('port')),
        instance.invocation.members,
      ),
    };
    return { loadedAt, profile };
  }

  /** Reads the profile that an earlier agent process has written, if there is one. */
  async #published(): Promise<Described | undefined> {
    return parsePublishedProfile(await readFile(this.#file, 'utf8').catch(() => ''));
  }

  async #publish(described: Described): Promise<void> {
    const file = this.#file;
    const draft = file.replace(/stat$/, 'tmp');
    await replaceFile(file, JSON.stringify(described), { mode: 0o600, draft, isVolatile: true });
  }

  /**
   * Backdates the profile file, so that standbys ignore it. It stays, since the next agent needs it to know the loaded
   * rules.
   */
  async #withdraw(): Promise<void> {
    this.#last = undefined;
    await utimes(this.#file, 0, 0).catch(ignoring(['ENOENT']));
  }
}
