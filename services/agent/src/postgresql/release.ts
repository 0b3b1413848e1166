// PostgreSQL's part in a hand-back.
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { syncPath } from '@koi/lib/base/files';
import type { ReleaseRequest } from '@koi/lib/services/server-release';
import { refused } from '@koi/lib/terminal/command-failure';
import { POSTGRESQL_SETTINGS, type PostgresqlSettings } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import { readMark } from '../io/mark-file.ts';
import { isSameFile, namesIn, textOf } from '../io/owned-files.ts';
import { within } from '../io/waiting.ts';
import { bytesOf, type ReleasedFiles } from '../release/released-files.ts';
import {
  ANSWER_MAX,
  linkResult,
  notFound,
  notYet,
  type ReleasedServer,
  type StepResult,
} from '../release/released-server.ts';
import { withoutOwnRules } from './core/access-rules.ts';
import { type ServerSettings, STANDBY_NAMES_SETTING, slotOf } from './core/server-settings.ts';
import { isWalSlot } from './core/wal-slots.ts';
import { COMPARED, keptSettings } from './released-settings.ts';
import { editAutoSetting } from './server/auto-settings.ts';
import { BACKLOG_FILE } from './server/backlog-file.ts';
import { withShortSession } from './server/database-usage.ts';
import { conninfoOf } from './server/peer-connection.ts';
import { askSetting, debianLayout, hasData, type Places, parsePlaces } from './server/places.ts';
import { signalServer } from './server/postmaster.ts';
import { PROFILE_FILE } from './server/profile-questions.ts';
import { REVOKE_CATALOGS } from './server/public-rights.ts';
import { booleanFrom, textsFrom } from './server/questions.ts';
import { RunFiles } from './server/run-files.ts';
import { conninfoPrefix, serverVariables } from './server/server-variables.ts';
import { CANNOT_CONNECT_NOW, codeOf, type Session } from './server/session.ts';
import { STANDING_SLOTS } from './steps/slots.ts';

/** Uninstalling koi removes this directory. */
const KOI_DIRECTORY = '/etc/koi/';

const TLS_FILES = ['ssl_cert_file', 'ssl_key_file', 'ssl_ca_file'];

/** Whether a standby streams or waits out its delay. A delayed standby connects only when it has replayed its WAL. */
const FOLLOWS = booleanFrom(`exists (select from pg_stat_wal_receiver where status = 'streaming')
  or exists (select from pg_stat_activity where wait_event = 'RecoveryApplyDelay')`);

const DROP_SLOTS = `select pg_drop_replication_slot(slot_name) from pg_replication_slots
  where slot_type = 'physical' and not active and slot_name = any(string_to_array($1, ','))`;

const GRANTED_FUNCTIONS = textsFrom(`select objid::regprocedure::text
  from pg_shdepend join pg_database on dbid = pg_database.oid
  where refobjid = to_regrole('koi') and classid = 'pg_proc'::regclass and deptype = 'a' and datname = 'postgres'`);

type NotedPlaces = Pick<Places, 'data' | 'rules' | 'configuration' | 'bin'>;

function notedPlaces(places: Partial<NotedPlaces>): NotedPlaces {
  const { data = '', rules = '', configuration = '', bin = '' } = places;
  return { data, rules, configuration, bin };
}

/** What a server would get from a file, by default the host's own. Its version may lack some of the settings. */
async function valuesOf(
  { bin, data, configuration }: NotedPlaces,
  names: readonly string[],
  file = join(configuration, 'postgresql.conf'),
): Promise<ServerSettings> {
  const values = new Map<string, string>();
  for (const name of names) {
    const { succeeded, out } = await askSetting(bin, name, data, file);
    if (succeeded) values.set(name, out);
  }
  return values;
}

/** Rejects unless the host's own configuration starts the same server. */
async function requireOwnConfiguration(places: Places): Promise<void> {
  const { bin, data, configuration } = places;
  const file = join(configuration, 'postgresql.conf');
  const { succeeded, out, errors } = await askSetting(bin, 'data_directory', configuration, file);
  if (!succeeded) throw refused(`PostgreSQL rejects ${file}: ${errors}`, 'correct it');
  if (!isSameFile(out, data))
    throw refused(
      `${file} does not point to the data directory`,
      `add this line to it: data_directory = '${data}'`,
    );
  for (const [name, value] of await valuesOf(places, TLS_FILES)) {
    if (!value.startsWith(KOI_DIRECTORY)) continue;
    throw refused(
      `${name} is in ${KOI_DIRECTORY}, which is removed when koi is uninstalled`,
      `move that file elsewhere, and update ${file}`,
    );
  }
}

/**
 * Deletes the directories of the slots that keep WAL for other hosts. Nobody would advance these slots, so they would
 * fill the disk. The server is down, and has no other record of them.
 */
async function removeWalSlots(data: string): Promise<void> {
  const directory = join(data, 'pg_replslot');
  const slots = namesIn(directory).filter(isWalSlot);
  for (const slot of slots) await rm(join(directory, slot), { recursive: true });
  if (slots.length > 0) await syncPath(directory);
}

/**
 * Drops the standbys' unused slots and the role koi, and resolves with notes for the administrator. The role is locked
 * first: it cannot be dropped if somebody has granted it further rights.
 */
async function dismissStandbys(session: Session, hosts: readonly string[]): Promise<string[]> {
  await session.run(DROP_SLOTS, [hosts.map(slotOf).join()]);
  if (await session.ask(booleanFrom("to_regrole('koi') is null"))) return [];
  await session.run('set synchronous_commit = local');
  await session.run('alter role koi nologin noreplication password null');
  try {
    for (const granted of await session.ask(GRANTED_FUNCTIONS))
      await session.run(`revoke execute on function ${granted} from koi`);
    await session.run(REVOKE_CATALOGS);
    await session.run('revoke connect on database postgres from koi');
    await session.run('drop role koi');
    return [];
  } catch (error) {
    return [`the role koi could not be dropped, but can no longer log in: ${messageOf(error)}`];
  }
}

function isStarting(error: unknown): boolean {
  const isClosed = hasCode(error, 'ENOENT') || hasCode(error, 'ECONNREFUSED');
  return isClosed || codeOf(error) === CANNOT_CONNECT_NOW;
}

/** The steps of `koi-setup hand-back` on one host, after which PostgreSQL runs without koi. */
export class PostgresRelease implements ReleasedServer {
  readonly #request: ReleaseRequest;
  readonly #files: ReleasedFiles;
  readonly #settings: PostgresqlSettings;
  readonly #places: NotedPlaces;

  constructor(request: ReleaseRequest, files: ReleasedFiles) {
    this.#request = request;
    this.#files = files;
    this.#settings = settingsOf(POSTGRESQL_SETTINGS, request.service.settings);
    this.#places = notedPlaces(request.findings.places);
  }

  async inspect(): Promise<StepResult> {
    const run = new RunFiles(this.#request.record);
    const places = parsePlaces(run.read('places'));
    if (places === undefined) throw notFound(this.#request);
    const rules = textOf(places.rules, 'latin1') ?? '';
    if (!this.#request.keepsStandbys && withoutOwnRules(rules) !== rules)
      this.#files.announce(places.rules, withoutOwnRules(rules));
    if (this.#request.role === 'parked') return { places: notedPlaces(places) };
    const units = [places.unit || this.#debianUnit(places)];
    await requireOwnConfiguration(places);
    const filed = await valuesOf(places, COMPARED, run.pathOf('postgresql.conf'));
    if (filed.size === 0) throw refused('koi has not started the server since this host booted');
    const underKoi = new Map([...filed, ...run.commandLine]);
    const settings = keptSettings(this.#request, underKoi, await valuesOf(places, COMPARED));
    return { units, places: notedPlaces(places), settings };
  }

  async endWaiting(): Promise<undefined> {
    await editAutoSetting(this.#places.data, STANDBY_NAMES_SETTING, '');
    signalServer(this.#places.data, 'SIGHUP');
  }

  async configure(): Promise<undefined> {
    const { role, findings } = this.#request;
    const { data, rules } = this.#places;
    const { state } = readMark(data, true);
    // Data without a mark have never been koi's.
    if (role !== 'parked' || (state !== 'none' && hasData(data))) await this.#writeRole();
    if (role === 'parked') await this.#files.edit(rules, withoutOwnRules);
    await removeWalSlots(data);
    for (const name of [STANDING_SLOTS, BACKLOG_FILE, PROFILE_FILE])
      await this.#files.remove(join(data, name));
    // Any other mark stays: it keeps koi from ever taking such data for complete.
    if (state === 'good' || state === 'first') await this.#files.remove(`${data}.koi`);
    if (findings.units[0]?.includes('@')) await this.#files.write(this.#startFile, 'auto\n');
  }

  async finish(): Promise<StepResult> {
    const { role, keepsStandbys, hosts } = this.#request;
    if (role !== 'primary') return undefined;
    return await this.#withSession(async (session) => {
      if (keepsStandbys) return undefined;
      const notes = await dismissStandbys(session, hosts);
      await this.#files.edit(this.#places.rules, withoutOwnRules);
      if (this.#files.forRoot.length > 0)
        return { missing: "pg_hba.conf still contains koi's lines" };
      signalServer(this.#places.data, 'SIGHUP');
      return { notes };
    }).catch((error) => (isStarting(error) ? notYet(error) : Promise.reject(error)));
  }

  follows(): Promise<StepResult> {
    return this.#withSession((session) => session.ask(FOLLOWS)).then(linkResult, notYet);
  }

  /** Debian's postgresql.service starts each server that has `auto` in this file. */
  get #startFile(): string {
    return join(debianLayout(this.#settings).configuration, 'start.conf');
  }

  /** Returns the name of Debian's systemd unit for this server. Throws if that would use other programs or files. */
  #debianUnit({ configuration, bin }: Places): string {
    const debian = debianLayout({ ...this.#settings, programs: '' });
    const hasProgram = isSameFile(join(bin, 'postgres'), join(debian.bin, 'postgres'));
    if (!hasProgram || !isSameFile(configuration, debian.configuration))
      throw refused(
        `no systemd unit starts PostgreSQL with ${configuration} and ${bin}`,
        "install your distribution's package, which includes one",
      );
    this.#files.announce(this.#startFile);
    return `postgresql@${this.#settings.cluster.replace('/', '-')}.service`;
  }

  /** Writes standby.signal and postgresql.auto.conf, so that the server starts in its assigned role without koi. */
  async #writeRole(): Promise<void> {
    const { role, findings } = this.#request;
    const { data } = this.#places;
    const signal = join(data, 'standby.signal');
    // After a boot, koi has started even the last primary as a standby.
    await (role === 'primary' ? this.#files.remove(signal) : this.#files.write(signal, ''));
    const source = role === 'follower' ? await this.#conninfo() : undefined;
    const values = {
      ...findings.settings,
      primary_conninfo: source,
      [STANDBY_NAMES_SETTING]: undefined,
    };
    for (const [name, value] of Object.entries(values))
      await editAutoSetting(data, name, value && bytesOf(value));
    // An earlier manager may have left names in the host's own files.
    if ((await valuesOf(this.#places, [STANDBY_NAMES_SETTING])).get(STANDBY_NAMES_SETTING))
      await editAutoSetting(data, STANDBY_NAMES_SETTING, '');
  }

  async #conninfo(): Promise<string> {
    const { primary, address, host } = this.#request;
    const { passfile, tlsCa } = this.#settings;
    const settings = {
      ...this.#settings,
      passfile: await this.#keepCopy(passfile, 'standby.pgpass'),
      tlsCa: tlsCa.startsWith(KOI_DIRECTORY)
        ? await this.#keepCopy(tlsCa, 'standby-ca.pem')
        : tlsCa,
    };
    // Without koi, nobody would adapt the connection string if TLS is turned off later.
    const peer = { ...settings, version: this.#version, offersTls: false };
    const prefix = conninfoPrefix(serverVariables({ places: this.#places }));
    return `${prefix}${conninfoOf(peer, [{ name: primary, address }])} application_name=${host}`;
  }

  /** Copies a file that would be removed with koi into the data directory. Resolves with the path of the copy. */
  async #keepCopy(file: string, name: string): Promise<string> {
    const copy = join(this.#places.data, name);
    await this.#files.write(copy, readFileSync(file, 'latin1'), { isSecret: true });
    return copy;
  }

  /**
   * Runs `work` in a new local session, with a timeout that covers the login: a short session's own starts after it.
   */
  #withSession<Value>(work: (session: Session) => Promise<Value>): Promise<Value> {
    return within(
      ANSWER_MAX,
      withShortSession({ ...this.#settings, version: this.#version }, work),
    );
  }

  get #version(): number {
    return Number(readFileSync(join(this.#places.data, 'PG_VERSION'), 'utf8'));
  }
}
