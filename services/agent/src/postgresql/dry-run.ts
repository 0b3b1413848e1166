// Reports whether koi would keep, rewind, copy or refuse this host's data, and why. Changes nothing.

import type { Position } from '../core/facts/position.ts';
import { clusterIdentityIn } from '../core/stored/stored-value.ts';
import { requireMounted } from '../io/data-directory.ts';
import type { Task } from '../io/database.ts';
import { readMark } from '../io/mark-file.ts';
import { type Connection, parseConnectionString } from './core/connection-string.ts';
import { harmlessPart } from './core/harmless-text.ts';
import { endOfTimeline, lsnOf, offsetOf } from './core/wal-names.ts';
import { runClient } from './server/client-program.ts';
import { type Control, readControl } from './server/control-data.ts';
import {
  checkCopyTarget,
  findRewindObstacle,
  linkedTablespacesOf,
  logForeignFiles,
  surveyData,
} from './server/data-survey.ts';
import type { Instance } from './server/instance.ts';
import { identityOf } from './server/origin-file.ts';
import { conninfoOf } from './server/peer-connection.ts';
import { hasData, hasDatabases } from './server/places.ts';
import { durableEndOf } from './server/wal-end.ts';
import { reachedIn } from './server/wal-files.ts';
import {
  checkHost,
  formerSetting,
  getsFirstPrimary,
  logLostSettings,
  objectionToTakeover,
  otherManager,
} from './steps/take-over.ts';

/** The end of the WAL here. */
async function lastPosition(instance: Instance, control: Control): Promise<Position> {
  // If the server does not answer, the WAL files show the position.
  const serverStatus = await instance.tryServerStatus();
  if (serverStatus !== undefined) {
    const [flushed, replayed] = [serverStatus.flushed ?? 0n, serverStatus.replayed ?? 0n];
    return { history: serverStatus.timeline, offset: flushed > replayed ? flushed : replayed };
  }
  return (await durableEndOf(instance, control)) ?? reachedIn(control);
}

/** The ways in which this standby reaches its primary before koi. Only libpq understands all of its settings. */
async function formerConnections(instance: Instance): Promise<readonly Connection[]> {
  const former = parseConnectionString(await formerSetting(instance, 'primary_conninfo'));
  const { out } = await runClient(instance.program('pg_isready'), ['-t', '1'], former);
  const { address } = instance.memberOf(instance.invocation.firstHost);
  // It may name several hosts. By the name of the right one, libpq finds the password and checks the certificate.
  return out
    .replace(/:[^:]* - .*/s, '')
    .split(',')
    .map((host) => {
      const place = { host, hostaddr: address, port: `${instance.settings.port}` };
      return new Map([...former, ...Object.entries(place)]);
    });
}

/** Runs a replication command on the primary, and returns its output. This needs no rights in a database. */
async function askSource(instance: Instance, source: string, command: string): Promise<string> {
  const connections =
    instance.invocation.value === ''
      ? await formerConnections(instance)
      : [parseConnectionString(conninfoOf(instance.peerSettings, [instance.memberOf(source)]))];
  let why = '';
  for (const connection of connections) {
    const { succeeded, out, errors } = await runClient(
      instance.program('psql'),
      ['-XAtqw', '-v', 'ON_ERROR_STOP=1'],
      new Map([...connection, ['replication', 'true']]),
      { limit: 5_000, input: command },
    );
    if (succeeded) return out;
    // libpq quotes the values that it does not understand.
    why = harmlessPart(errors) || 'psql failed';
  }
  throw new Error(
    `cannot compare this host's data with ${source}, because the query to ${source} failed: ${why}`,
  );
}

/** The position after which the data here differ from the primary's; undefined if they do not. */
async function divergencePoint(
  instance: Instance,
  source: string,
  control: Control,
): Promise<bigint | undefined> {
  const last = await lastPosition(instance, control);
  const [identity, timeline = '', end] = (
    await askSource(instance, source, 'IDENTIFY_SYSTEM')
  ).split('|');
  const offset = offsetOf(end);
  if (!/^\d+$/.test(timeline) || offset === undefined)
    throw new Error(`${source} sent text where koi expects a timeline number`);
  if (identity !== control.identity) {
    throw new Error(
      `${instance.data} belongs to a different database than the one on ${source}: move it elsewhere`,
    );
  }
  const present = { history: Number(timeline), offset };
  const isEarlier = last.history < present.history;
  const history = isEarlier
    ? await askSource(instance, source, `TIMELINE_HISTORY ${timeline}`)
    : '';
  const shared = endOfTimeline(last.history, present, history.replace(/^[^|]*\|/, '')) ?? 0n;
  return last.offset > shared ? shared : undefined;
}

/** Returns the verdict that the data would be replaced by a copy. Rejects if no copy could be made. */
async function copyVerdict(instance: Instance, why: string): Promise<string> {
  await checkCopyTarget(instance);
  const spaces = linkedTablespacesOf(instance.data);
  if (spaces.length === 0) return `copied: ${why}`;
  const remedy = `first move the old data out of ${instance.data} ${spaces.join(' ')}`;
  throw new Error(`${why}. koi never overwrites an existing tablespace: ${remedy}`);
}

/**
 * Returns a sentence that starts with "created", "kept", "rewound" or "copied". Rejects if koi would refuse the data.
 */
async function verdictOf(instance: Instance): Promise<string> {
  const { data, invocation } = instance;
  const { state } = readMark(data, invocation.host === invocation.firstHost);
  const objection = state === 'none' ? await objectionToTakeover(instance) : undefined;
  if (getsFirstPrimary(instance) && state === 'none') {
    if (objection !== undefined) throw new Error(objection);
    if (!hasData(data))
      return `created: an empty database in ${data}, which the other hosts will copy`;
    return `kept: the data in ${data}. This host will become the primary, and its server will restart once`;
  }
  const master = invocation.isPromoted ? invocation.host : invocation.master?.name;
  const source = (invocation.value === '' ? undefined : master) ?? invocation.firstHost;
  const control = await readControl(instance.places);
  if (!hasData(data)) return copyVerdict(instance, `there is no data in ${data}`);
  if (state !== 'none' && state !== 'broken' && source === invocation.host)
    return `kept: the data in ${data} already belongs to the cluster`;
  if (objection !== undefined) {
    const isOwn =
      control !== undefined &&
      identityOf(data, control.identity) === clusterIdentityIn(invocation.value)?.database;
    if (hasDatabases(data) || isOwn || (await formerSetting(instance, 'primary_conninfo')) !== '')
      throw new Error(objection);
    return copyVerdict(
      instance,
      `${data} has no databases. Its contents will be kept in ${data}.before-koi.TIME`,
    );
  }
  if (state === 'broken' || control === undefined)
    return copyVerdict(instance, `the data in ${data} is incomplete`);
  if (state === 'outdated')
    return copyVerdict(instance, `${source} has removed WAL that ${data} needs`);
  const parted = await divergencePoint(instance, source, control);
  if (parted === undefined)
    return `kept: the data in ${data}. This host will replicate from ${source}, and its server will restart once`;
  const changes = `${data} has changes since ${lsnOf(parted)} that ${source} does not have. They will be lost`;
  if (!control.canBeRewound)
    return copyVerdict(
      instance,
      `${changes}. pg_rewind needs data checksums or wal_log_hints = on`,
    );
  const obstacle = findRewindObstacle(instance);
  if (obstacle === undefined) return `rewound: ${changes}`;
  if (!obstacle.allowsCopy) throw new Error(obstacle.text);
  return copyVerdict(instance, `${changes}. ${obstacle.text}`);
}

/**
 * Prints whether koi would create, keep, rewind or copy this host's data, without changing them. Rejects with the
 * reason if koi would refuse the data.
 */
export async function dryRun(instance: Instance, task: Task): Promise<void> {
  await checkHost(instance);
  await requireMounted(instance.data);
  const verdict = await verdictOf(instance);
  await logLostSettings(instance, task);
  task.say(verdict);
  if (!verdict.startsWith('kept'))
    logForeignFiles(instance.data, surveyData(instance.data).foreign, task);
  const manager = otherManager(instance);
  if (manager !== undefined) throw new Error(`not yet: ${manager}`);
}
