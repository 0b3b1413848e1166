// Takes over servers that koi finds on a host, or refuses them with the reason and the remedy.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { adviceForOwnData } from '../../core/rules/first-host.ts';
import type { Task } from '../../io/database.ts';
import { readMark } from '../../io/mark-file.ts';
import { isSameFile, mayAccess, replaceDurably, textOf } from '../../io/owned-files.ts';
import { processesNamed, processText, worksIn } from '../../io/server-processes.ts';
import { ruleAgainstPostgres } from '../core/access-rules.ts';
import type { Instance } from '../server/instance.ts';
import { readRolePassword } from '../server/passfile.ts';
import { askSetting, hasData } from '../server/places.ts';
import { booleanFrom, textsFrom } from '../server/questions.ts';
import { codeOf, NOT_ADMITTED, WRONG_PASSWORD } from '../server/session.ts';
import { socketOf } from '../server/settings.ts';

/** Settings of the running server that come from its command line, or from files that koi's server will not read. */
const FOREIGN_SETTINGS = textsFrom(`select concat_ws(' ', name, vartype, setting) from pg_settings
  where (source = 'command line' or not starts_with(sourcefile, $1) and sourcefile !~ '/postgresql[.]auto[.]conf$')
    and not pending_restart and name !~ ('^(config_file|data_directory|(hba|ident)_file|port|unix_socket_directories|'
      || 'listen_addresses|hot_standby|(recovery|primary|promote)_.*|synchronous_standby_names|wal_log_hints)$')`);

/** Whether there has been no primary yet, and this host gets the first one. */
export function getsFirstPrimary({ invocation }: Instance): boolean {
  return invocation.value === '' && invocation.host === invocation.firstHost;
}

/** Finds out whether the server will offer TLS, since a copy or a rewind connects to the primary before it runs. */
async function noteConfiguredTls({ places, run }: Instance): Promise<void> {
  const { bin, data, configuration } = places;
  const file = join(configuration, 'postgresql.conf');
  const { succeeded, out } = await askSetting(
    bin,
    'ssl',
    hasData(data) ? data : configuration,
    file,
  );
  if (succeeded) run.noteTls(out);
}

/**
 * Rejects with the reason if koi cannot run a server on this host: unusable paths, data of another major version, or no
 * password for the role koi. Looks up the paths again if neither a server nor a repair runs.
 */
export async function checkHost(instance: Instance): Promise<void> {
  if (instance.postmaster === undefined && instance.repair.state === undefined)
    await instance.findPlaces();
  const { places, settings } = instance;
  if (places.doubt !== undefined) throw new Error(places.doubt);
  await noteConfiguredTls(instance);
  const paths = [
    places.data,
    places.configuration,
    settings.sockets,
    settings.passfile,
    settings.tlsCa,
  ];
  const odd = paths.find((path) => /[^\w/.+-]/.test(path));
  if (odd !== undefined)
    throw new Error(
      `a path may contain only letters, digits and the characters /._+-, so koi cannot use ${odd}`,
    );
  if (/[^\w.-]/.test(settings.tlsDomain))
    throw new Error(`tls-domain is not a valid domain name: ${settings.tlsDomain}`);
  const version = textOf(instance.inData('PG_VERSION'))?.split('\n')[0];
  const isReplaced = readMark(places.data, false).state === 'broken';
  if (version !== undefined && version !== `${places.version}` && !isReplaced) {
    const remedy =
      `specify version ${version} in the service file. ` +
      'To change the version, run koi-setup upgrade-postgresql';
    throw new Error(
      `${places.data} contains data for PostgreSQL ${version}, not ${places.version}: ${remedy}`,
    );
  }
  // With a password the server can work, and a check shows any other fault.
  const { password, fault } = readRolePassword(instance);
  if (password === undefined) throw new Error(fault);
}

/**
 * Returns a message if a running Patroni or repmgrd has this data directory in its configuration, or else undefined.
 * koi must wait then, since that manager would start and promote the server, too.
 */
export function otherManager({ data }: Instance): string | undefined {
  const namesData = (file: string) => {
    try {
      return readFileSync(file, 'latin1').includes(data);
    } catch {
      // Most words of a command line are no files.
      return false;
    }
  };
  const id = processesNamed(['patroni', 'repmgrd']).find((one) =>
    processText(one, 'cmdline').split('\0').some(namesData),
  );
  if (id === undefined) return undefined;
  return (
    `${processText(id, 'comm').trim()} is managing the server in ${data}: ` +
    'stop it, and disable it so that it does not start at boot'
  );
}

/**
 * Returns a setting's value in the host's own configuration, without koi's files. ALTER SYSTEM counts, too. The result
 * is empty if the value cannot be read.
 */
export async function formerSetting({ places }: Instance, name: string): Promise<string> {
  return (
    await askSetting(places.bin, name, places.data, join(places.configuration, 'postgresql.conf'))
  ).out;
}

/** Why the server does not answer koi, with the line of pg_hba.conf that may be the reason; undefined if it does. */
export async function whySilent(instance: Instance): Promise<string | undefined> {
  try {
    await instance.withServer(5_000, (session) => session.ask(booleanFrom('true')));
    return undefined;
  } catch (error) {
    const { rules } = instance.places;
    const rule = ruleAgainstPostgres(textOf(rules) ?? '');
    const needed = 'local all postgres peer';
    const hint =
      rule === undefined
        ? `koi needs this rule in ${rules}, before any other rules for postgres: ${needed}`
        : `${rules}:${rule} requires a password for postgres. Put this line before it: ${needed}`;
    const isRefused =
      rule !== undefined || [NOT_ADMITTED, WRONG_PASSWORD].includes(codeOf(error) ?? '');
    return isRefused ? `${messageOf(error)}\n${hint}` : messageOf(error);
  }
}

/**
 * Returns why koi cannot start to manage the existing server or data on this host, or undefined if it can. After an
 * objection, a server that already serves clients keeps running.
 */
export async function objectionToTakeover(instance: Instance): Promise<string | undefined> {
  const { data, settings } = instance;
  const has = (name: string) => existsSync(instance.inData(name));
  const silence = instance.postmaster && (await whySilent(instance));
  if (silence !== undefined)
    return `koi cannot query the server in ${data}, and is leaving it unchanged: ${silence}`;
  if (has('recovery.signal')) {
    return `the restore of ${data} is not complete: start its server manually, and wait until it accepts writes`;
  }
  const [rival, itsData = ''] = (textOf(`${socketOf(settings)}.lock`) ?? '').split('\n');
  if (worksIn(Number(rival), itsData) && !isSameFile(itsData, data)) {
    return (
      `another server is using port ${settings.port}, with its data in ${itsData}: ` +
      `stop it, or add data: ${itsData}`
    );
  }
  // Without that file, it would become a second primary with the same timeline.
  if (getsFirstPrimary(instance)) {
    return has('standby.signal')
      ? `the server in ${data} is a standby: set first-host to the host that runs its primary`
      : undefined;
  }
  if (has('standby.signal') || has('backup_label')) return undefined;
  const advice = adviceForOwnData(instance.invocation);
  const remedy =
    advice !== undefined
      ? `${advice}. Otherwise, move the data elsewhere`
      : `To discard those commits, stop this server, and run: touch ${data}/standby.signal`;
  return `the server in ${data} is not a standby, and may have commits that the primary lacks.\n${remedy}`;
}

/**
 * Logs each setting that the running server would lose when koi restarts it. Another manager may have passed settings
 * on the command line, or has files of its own.
 */
export async function logLostSettings(instance: Instance, task: Task): Promise<void> {
  if (instance.postmaster === undefined) return;
  const { configuration } = instance.places;
  const lines = await instance.withServer(5_000, (session) =>
    session.ask(FOREIGN_SETTINGS, [`${configuration}/`]),
  );
  for (const line of lines) {
    const [, name = '', type, value] = /^(\S+) (\S+) (.*)$/s.exec(line) ?? [];
    if ((await formerSetting(instance, name)) === value) continue;
    const file = join(configuration, 'postgresql.conf');
    // A text may be a command with a key.
    const setting =
      type === 'string' ? `${name} (use the value that SHOW prints)` : `${name} = '${value}'`;
    task.say(`the server will lose this setting unless you add it to ${file}: ${setting}`);
  }
}

/**
 * Rejects with the reason if koi cannot start to manage this host's existing server. Otherwise logs the settings that
 * it will lose, and notes a standby's present slot, to drop it later.
 */
export async function checkTakeover(instance: Instance, task: Task): Promise<void> {
  const objection = await objectionToTakeover(instance);
  if (objection !== undefined) throw new Error(objection);
  await logLostSettings(instance, task);
  const slot = getsFirstPrimary(instance) ? '' : await formerSetting(instance, 'primary_slot_name');
  if (slot !== '') instance.run.setFlags({ formerSlot: slot });
}

async function disableCluster(directory: string, task: Task): Promise<void> {
  const file = join(directory, 'start.conf');
  if (/^disabled/m.test(textOf(file) ?? 'disabled')) return;
  task.say(
    `from now on, koi starts this server instead of Debian's scripts: disabling it in ${file}`,
  );
  if (mayAccess(directory, 'write')) await replaceDurably(file, 'disabled\n');
  else if (!(await task.asRoot('disable-cluster', directory)))
    throw new Error(`cannot write ${file}`);
}

/**
 * Writes `disabled` to Debian's start.conf for these data, so that only koi starts their server. Debian starts its
 * servers at boot in their last role: that could be a second primary.
 */
export async function disableDebianStart(
  { places, settings }: Instance,
  task: Task,
): Promise<void> {
  await disableCluster(places.configuration, task);
  // Debian's own configuration may name the same data.
  const debian = `/etc/postgresql/${settings.cluster}`;
  if (!existsSync(debian) || debian === places.configuration) return;
  const { out } = await askSetting(
    places.bin,
    'data_directory',
    debian,
    join(debian, 'postgresql.conf'),
  );
  if (isSameFile(out, places.data)) await disableCluster(debian, task);
}
