// koi's part of the server's configuration: writes it, and compares it with what is in force (A3).

import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { wantedDelay } from '../../core/rules/read-replica.ts';
import type { Source } from '../../core/synchronous/facts/snapshot.ts';
import { freeBytesIn } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { namesIn, writtenAt } from '../../io/owned-files.ts';
import { signalQuietly } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { runningValue, serverValue } from '../core/configuration-facts.ts';
import { sourceIn } from '../core/followed-source.ts';
import {
  DEFAULTS,
  DELAY,
  delaySettings,
  quoted,
  type ServerSettings,
  settingIn,
  settingLines,
  slotOf,
  waitsForDisks,
} from '../core/server-settings.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { autoSetting, editAutoSetting } from '../server/auto-settings.ts';
import type { Instance } from '../server/instance.ts';
import { conninfoOf, PROOF_OPTION } from '../server/peer-connection.ts';
import { askSetting, type Places } from '../server/places.ts';
import { signalServer } from '../server/postmaster.ts';
import { booleanFrom, type Details, type ServerStatus } from '../server/questions.ts';
import { backgroundProcessOf } from '../server/server-processes.ts';
import { codeOf } from '../server/session.ts';
import { claimSlot, ownSlot } from './slots.ts';

/**
 * The option with which the primary notices within 5 s that a standby has died. It is set on the connection, and so
 * concerns no other client (A9).
 */
const SENDER_TIMEOUT = ' options=--wal_sender_timeout=5s';

/** PostgreSQL 17 can forbid ALTER SYSTEM. */
const NOT_SUPPORTED = '0A000';
const DISK_FULL = '53100';

/** ALTER SYSTEM needs five syncs. After a shorter limit, a server on a slow disk would count as silent. */
const ALTER_SYSTEM_MAX: Duration = 20_000;

const MEGABYTE = 1024 * 1024;

/**
 * The setting with which a sealed standby removes spent WAL files instead of keeping them for reuse, and for how long
 * it then does so as a primary. The old primary's pg_rewind fetches each file of pg_wal. Most would be recycled by the
 * promotion and its first checkpoint. Commits wait while a new file is created, so koi soon takes the setting back.
 */
const RECYCLE = 'wal_recycle';
const UNRECYCLED_FOR: Duration = 120_000;

/**
 * Returns how much WAL the server may keep for others, as a setting such as `2048MB`: the present WAL and half of the
 * free space. Without a limit, a slot without a client would fill the disk.
 */
export function walMax(data: string): string {
  const wal = join(data, 'pg_wal');
  const names = namesIn(wal);
  if (names.length === 0) return '0MB';
  const sizeOf = (name: string) => statSync(join(wal, name), { throwIfNoEntry: false })?.size ?? 0;
  const segments = names.filter((name) => SEGMENT_NAME.test(name));
  // All have one size, but the server may remove some meanwhile.
  const sample = segments.findLast((name) => sizeOf(name) > 0);
  const present = sample === undefined ? 0 : segments.length * sizeOf(sample);
  return `${Math.floor((present + freeBytesIn(wal) / 2) / MEGABYTE)}MB`;
}

/**
 * Returns the text of the postgresql.conf that koi gives the server: koi's defaults, an include of the host's own file,
 * and koi's overrides. `slotMax` is the default of max_slot_wal_keep_size, and `after` has further overriding lines.
 */
export function configurationText(
  instance: Instance,
  places: Places,
  slotMax: string,
  after: string,
): string {
  const own = join(places.configuration, 'postgresql.conf');
  const includes = (['follow.conf', 'confirmers.conf', 'archive.conf'] as const).map(
    (name) => `include_if_exists = ${quoted(instance.run.pathOf(name))}\n`,
  );
  return [
    `# Written by koi. Yours is ${own}.\n`,
    settingLines(new Map([...DEFAULTS, ['max_slot_wal_keep_size', slotMax]])),
    `include_if_exists = ${quoted(own)}\n`,
    `data_directory = ${quoted(places.data)}\n`,
    ...includes,
    settingLines(delaySettings(wantedDelay(instance.invocation))),
    after,
  ].join('');
}

/**
 * Writes koi's postgresql.conf before a start, and creates koi's files that it includes. PostgreSQL would log each
 * missing file at each reload.
 */
export function writeConfiguration(instance: Instance): void {
  const { run, places } = instance;
  if (!run.has('follow.conf')) run.write('follow.conf', followLine(instance, undefined));
  for (const name of ['confirmers.conf', 'archive.conf'] as const) run.write(name, run.read(name));
  run.write('postgresql.conf', configurationText(instance, places, walMax(places.data), ''));
}

/**
 * Sets a setting with ALTER SYSTEM, or resets it if there is no value. Edits postgresql.auto.conf directly if the
 * server forbids that statement or its disk is full. Does not reload.
 */
export async function alterSystem(instance: Instance, name: string, value?: string): Promise<void> {
  if (autoSetting(instance.data, name) === value) return;
  try {
    const change = value === undefined ? `reset ${name}` : `set ${name} = ${quoted(value)}`;
    await instance.local.run(`alter system ${change}`, undefined, ALTER_SYSTEM_MAX);
  } catch (error) {
    if (codeOf(error) !== NOT_SUPPORTED && codeOf(error) !== DISK_FULL) throw error;
    await editAutoSetting(instance.data, name, value);
  }
}

/**
 * Returns the value that the configuration files now give a setting, without reloading. Undefined if they have a
 * mistake, so that the server may ignore them.
 */
export async function valueAfterReload(
  { places, run }: Instance,
  name: string,
): Promise<string | undefined> {
  const file = run.pathOf('postgresql.conf');
  const { succeeded, out } = await askSetting(places.bin, name, places.data, file);
  return succeeded ? out : undefined;
}

/** Returns the line of follow.conf: primary_conninfo, with the source's host and epoch in a comment. */
function followLine(instance: Instance, source: Source | undefined): string {
  // Another manager may have left a primary in the host's own configuration.
  if (source === undefined) return "primary_conninfo = ''";
  const { invocation } = instance;
  const prefix = instance.run.read('conninfo-prefix');
  const target = conninfoOf(instance.peerSettings, [instance.memberOf(source.host)]);
  const conninfo = `${prefix}${target} application_name=${invocation.host}`;
  return `primary_conninfo = ${quoted(`${conninfo}${SENDER_TIMEOUT}`)} # ${source.host} # epoch ${source.epoch ?? ''}`;
}

/** Returns the host that koi has configured this standby to follow, with the epoch, or undefined if there is none. */
export function sourceOf({ run, invocation }: Instance): Source | undefined {
  return sourceIn(run.read('follow.conf'), invocation.members);
}

/** Returns the primary_conninfo that koi has written, loaded or not. It is empty if the server should follow nobody. */
export function wantedConninfo({ run }: Instance): string {
  return settingIn(run.read('follow.conf'), 'primary_conninfo') ?? '';
}

/** Makes the server read its files. If it has answered before, waits for a moment until it has done so. */
async function reload(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  { signal }: Task,
): Promise<void> {
  if (!signalServer(instance.data, 'SIGHUP') || serverStatus === undefined) return;
  const hasReloaded = booleanFrom(`extract(epoch from pg_conf_load_time())::text <> $1`);
  await becomesTrue(() => instance.local.ask(hasReloaded, [serverStatus.loadedAt]), {
    limit: 200,
    signal,
    every: 2,
  });
}

/**
 * Points primary_conninfo at `source`, or clears it if there is none, and reloads the server. First creates this
 * standby's slot on the source, if it uses one. Does not wait for the connection. A standby that seals also stops
 * recycling WAL files.
 */
export async function follow(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  source: Source | undefined,
  task: Task,
): Promise<void> {
  if (source !== undefined) await claimSlot(instance, source.host, task);
  task.signal.throwIfAborted();
  const seals = source === undefined && instance.invocation.isSealing && serverStatus?.isStandby;
  const more = seals ? `\n${RECYCLE} = off` : '';
  instance.run.write('follow.conf', `${followLine(instance, source)}${more}`);
  await reload(instance, serverStatus, task);
}

/**
 * Follows the same primary in a new epoch. The connection is replaced, since TCP may wait long after an outage. But a
 * server connects only when it has replayed its WAL, so one whose replay waits keeps its connection.
 */
export async function followAgain(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  source: Source,
  task: Task,
): Promise<void> {
  await follow(instance, serverStatus, source, task);
  if (
    serverStatus === undefined ||
    serverStatus.isReplayBlocked ||
    serverStatus.isPaused ||
    serverStatus.isDelaying
  )
    return;
  const receiver =
    instance.postmaster && backgroundProcessOf(instance.postmaster.id, 'walreceiver');
  if (receiver && receiver.id === serverStatus.receiver?.id) signalQuietly(receiver.id, 'SIGTERM');
}

interface CorrectionFacts {
  readonly serverStatus: ServerStatus;
  readonly details: Details;
  /** A new connection to the master would succeed. */
  readonly reachesMaster: boolean;
}

/** Settings of koi that change while the server runs. */
function changingSettings(
  instance: Instance,
  { serverStatus, details }: CorrectionFacts,
): ServerSettings {
  const { invocation, run } = instance;
  const settings = new Map<string, string>();
  // A server that was started with `synchronous: off` has no value on its command line.
  const isOverridden = settingIn(run.read('postgresql.conf'), 'synchronous_commit') !== undefined;
  const isUnsafe = !waitsForDisks(serverValue(details.configuration, 'synchronous_commit') ?? 'on');
  if (invocation.commits !== 'off' && (isUnsafe || isOverridden))
    settings.set('synchronous_commit', 'on');
  // The clients of logical slots get only what all hosts in sync have: the next primary must not lack it.
  if (!serverStatus.isStandby && ownSlot(instance) !== undefined) {
    const others = invocation.inSync?.members.filter((host) => host !== invocation.host) ?? [];
    settings.set('synchronized_standby_slots', others.map(slotOf).join(','));
  }
  return settings;
}

/** Whether this primary has gone without recycling WAL files for long enough since its seal. */
function isRecyclingDue({ run }: Instance, { isStandby }: ServerStatus): boolean {
  if (isStandby || settingIn(run.read('follow.conf'), RECYCLE) === undefined) return false;
  return Date.now() - writtenAt(run.pathOf('follow.conf')) > UNRECYCLED_FOR;
}

interface Correction {
  readonly text: string;
  readonly followLine: string;
  /** Settings of koi that ALTER SYSTEM overrides. */
  readonly overridden: readonly string[];
}

/**
 * Compares koi's settings with what they should be, and returns the texts to write and the ALTER SYSTEM values to
 * reset. Undefined if all are right and need no reload, or if the server was not started with koi's file.
 */
export function dueCorrection(instance: Instance, facts: CorrectionFacts): Correction | undefined {
  const { run, places, invocation } = instance;
  const { serverStatus, details, reachesMaster } = facts;
  if (serverStatus.file !== run.pathOf('postgresql.conf')) return undefined;
  const present = run.read('postgresql.conf');
  const changing = changingSettings(instance, facts);
  const slotMax = settingIn(present, 'max_slot_wal_keep_size') ?? walMax(places.data);
  const text = configurationText(instance, places, slotMax, settingLines(changing));
  const names = [
    'primary_conninfo',
    ...delaySettings(wantedDelay(invocation)).keys(),
    ...(ownSlot(instance) === undefined ? [] : ['synchronized_standby_slots']),
  ];
  const overridden = names.filter((name) => autoSetting(instance.data, name) !== undefined);
  // A changed setting such as `tls` needs a new connection. An upgrade alone does not break the present one.
  const source = sourceOf(instance);
  const isCurrent =
    source !== undefined && source.epoch === invocation.master?.epoch && reachesMaster;
  const written = run.read('follow.conf');
  const line = isCurrent || source === undefined ? followLine(instance, source) : written;
  const essence = (one: string) => {
    const conninfo = settingIn(one, 'primary_conninfo')?.replace(SENDER_TIMEOUT, '');
    return PROOF_OPTION.test(written) ? conninfo : conninfo?.replace(PROOF_OPTION, '');
  };
  const isOutdated = essence(line) !== essence(written) || isRecyclingDue(instance, serverStatus);
  const slots = changing.get('synchronized_standby_slots');
  const isLoaded =
    serverStatus.conninfo === wantedConninfo(instance) &&
    runningValue(details.configuration, DELAY) === `${wantedDelay(invocation)}` &&
    (slots === undefined ||
      slots === runningValue(details.configuration, 'synchronized_standby_slots'));
  const needsReload = !isLoaded && details.configuration.loads;
  if (text === present && overridden.length === 0 && !isOutdated && !needsReload) return undefined;
  return { text, overridden, followLine: isOutdated ? line : written };
}

/**
 * Rewrites koi's configuration files, resets the ALTER SYSTEM values that override them, and reloads the server. Does
 * nothing if they are right.
 */
export async function correctConfiguration(
  instance: Instance,
  facts: CorrectionFacts,
  task: Task,
): Promise<void> {
  const { run } = instance;
  // It is computed again: since the last observation, the server may have been set to follow nobody.
  const correction = dueCorrection(instance, facts);
  if (correction === undefined) return;
  for (const name of ['confirmers.conf', 'archive.conf'] as const) run.write(name, run.read(name));
  run.write('follow.conf', correction.followLine);
  run.write('postgresql.conf', correction.text);
  for (const name of correction.overridden) await alterSystem(instance, name);
  await reload(instance, facts.serverStatus, task);
}
