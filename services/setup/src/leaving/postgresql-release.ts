// Gives PostgreSQL to systemd. Its programs run as postgres, who also decides where its files are.
import { join } from 'node:path';
import type { Findings } from '@koi/lib/services/hand-back';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Said } from '../hosts/shell-host.ts';
import { call, demand } from '../own-host/local-programs.ts';
import { storedUpgrade } from '../own-host/postgresql-service.ts';
import {
  conninfoOf,
  DROPPING_STATEMENTS,
  keptSettings,
  lockingStatements,
  type Values,
  withoutOwnRules,
  withSettings,
} from './postgresql-texts.ts';
import { ServerFiles } from './released-files.ts';
import type { Leaver, Release } from './service-release.ts';
import { enableUnit, startUnit, usableUnit } from './systemd-units.ts';

const user = 'postgres';
const OWN = new ServerFiles(user);
const AROUND = new ServerFiles(user, { mayUseRoot: true });

const CONFIRMERS = 'synchronous_standby_names';

/** Uninstalling koi removes this directory. */
const OF_KOI = '/etc/koi/';

type Places = Readonly<Record<'data' | 'rules' | 'configuration' | 'bin', string>>;

function placesIn({ places }: Findings): Places {
  const { data = '', rules = '', configuration = '', bin = '' } = places;
  return { data, rules, configuration, bin };
}

/** What a server would get from this file. */
function valuesIn({ bin, data }: Places, file: string): Values {
  const known = new Map<string, string | undefined>();
  return (name) => {
    if (known.has(name)) return known.get(name);
    const { succeeded, out } = call(
      [join(bin, 'postgres'), '-C', name, '-D', data, '-c', `config_file=${file}`],
      { user },
    );
    return known.set(name, succeeded ? out : undefined).get(name);
  };
}

function ownValues(places: Places): Values {
  return valuesIn(places, join(places.configuration, 'postgresql.conf'));
}

function isSame(one: string, other: string): boolean {
  return call(['test', one, '-ef', other], { user }).succeeded;
}

function debianDirectory(leaver: Leaver): string {
  return `/etc/postgresql/${leaver.setting('cluster')}`;
}

function isOfDebian(unit: string): boolean {
  return unit.startsWith('postgresql@');
}

/** `named`: the unit that the agent has found, outside of Debian. */
function unitOf(leaver: Leaver, places: Places, named: string): string {
  const server = `PostgreSQL with ${places.configuration} and ${places.bin}`;
  if (/^postgresql(-\d+)?$/.test(named)) return usableUnit([named], server);
  const cluster = leaver.setting('cluster');
  const program = `/usr/lib/postgresql/${Number.parseInt(cluster, 10)}/bin/postgres`;
  const isDebian =
    isSame(places.configuration, debianDirectory(leaver)) &&
    isSame(join(places.bin, 'postgres'), program);
  return usableUnit(isDebian ? [`postgresql@${cluster.replace('/', '-')}.service`] : [], server);
}

function requireNoUpgrade({ service }: Leaver): void {
  const upgrade = storedUpgrade();
  if (upgrade?.service !== service || ['finished', 'gone-back'].includes(upgrade.stage)) return;
  throw refused(
    `the upgrade to PostgreSQL ${upgrade.version} is not finished`,
    `first type \`koi-setup upgrade-postgresql ${upgrade.version}\` with --finish or --go-back`,
  );
}

/** Throws unless the host's own configuration starts the same server. */
function requireOwnConfiguration(places: Places, own: Values): void {
  const { data, configuration } = places;
  const file = join(configuration, 'postgresql.conf');
  if (own('port') === undefined)
    throw refused(`PostgreSQL refuses ${file}`, 'correct it: pg_file_settings shows the line');
  if (!isSame(ownValues({ ...places, data: configuration })('data_directory') ?? '', data))
    throw refused(`${file} does not name the data`, `write there: data_directory = '${data}'`);
  const lost = ['ssl_cert_file', 'ssl_key_file', 'ssl_ca_file'].find((name) =>
    own(name)?.startsWith(OF_KOI),
  );
  if (lost !== undefined)
    throw refused(
      `${lost} is in ${OF_KOI}, which goes with koi`,
      `move that file, and correct ${file}`,
    );
}

function inspect(leaver: Leaver): Findings {
  const { role, record, keepsStandbys } = leaver;
  requireNoUpgrade(leaver);
  const [data = '', rules = '', configuration = '', bin = '', , named] =
    OWN.read(`${record}/places`)?.split('\n') ?? [];
  if (named === undefined)
    throw refused(
      'koi has not found the server since the boot',
      `\`koi-admin why ${leaver.host}\` shows the cause: correct it, or remove the service there`,
    );
  const places = { data, rules, configuration, bin };
  if (role === 'parked') return { units: [], places, settings: {} };
  const unit = unitOf(leaver, places, named);
  const own = ownValues(places);
  requireOwnConfiguration(places, own);
  if (isOfDebian(unit)) AROUND.requireWritable(join(debianDirectory(leaver), 'start.conf'));
  const commandLine = OWN.read(`${record}/settings`) ?? '';
  const inFile = valuesIn(places, `${record}/postgresql.conf`);
  const underKoi: Values = (name) =>
    new RegExp(`^${name}=(.*)$`, 'm').exec(commandLine)?.[1] ?? inFile(name);
  if (underKoi('listen_addresses') === undefined)
    throw refused('koi has not started the server since the boot');
  return { units: [unit], places, settings: keptSettings({ role, keepsStandbys, underKoi, own }) };
}

function psql(leaver: Leaver, { bin }: Places): readonly string[] {
  const address = ['-h', leaver.setting('sockets'), '-p', leaver.setting('port'), '-d', 'postgres'];
  return [join(bin, 'psql'), '-XAtqw', '-v', 'ON_ERROR_STOP=1', ...address];
}

/** A role's defaults must neither hold up koi's statements, nor choose their functions. */
const SESSION = {
  user,
  env: {
    PGOPTIONS:
      '-c search_path=pg_catalog -c default_transaction_read_only=off -c synchronous_commit=local',
  },
};

/** Copies a file that would go with koi. Returns the path of the copy. */
function keepCopy(file: string, { data }: Places, name: string): string {
  const text = OWN.read(file);
  if (text === undefined) throw refused(`${file} is missing`);
  OWN.write(join(data, name), text);
  return join(data, name);
}

function sourceOf(leaver: Leaver, places: Places): string {
  const { primary, address, host, setting } = leaver;
  const authority = setting('tls-ca');
  return conninfoOf({
    name: [primary, setting('tls-domain')].filter(Boolean).join('.'),
    address,
    port: setting('port'),
    tls: setting('tls'),
    authority: authority.startsWith(OF_KOI)
      ? keepCopy(authority, places, 'standby-ca.pem')
      : authority,
    passfile: keepCopy(setting('passfile'), places, 'standby.pgpass'),
    standby: host,
  });
}

function configure(leaver: Leaver, places: Places, settings: Findings['settings']): void {
  const { role } = leaver;
  const signal = join(places.data, 'standby.signal');
  // After a boot, koi has started even the last primary as a standby.
  if (role === 'primary') OWN.remove(signal);
  else OWN.write(signal, '');
  const set = (values: Readonly<Record<string, string | undefined>>) =>
    OWN.edit(join(places.data, 'postgresql.auto.conf'), (text) => withSettings(text, values));
  const source = role === 'follower' ? sourceOf(leaver, places) : undefined;
  set({ ...settings, primary_conninfo: source, [CONFIRMERS]: undefined });
  // An earlier manager may have left names in the host's own files.
  if (ownValues(places)(CONFIRMERS)) set({ [CONFIRMERS]: '' });
}

function endWaiting(leaver: Leaver, findings: Findings): Said {
  const places = placesIn(findings);
  OWN.edit(join(places.data, 'postgresql.auto.conf'), (text) =>
    withSettings(text, { [CONFIRMERS]: '' }),
  );
  return call(psql(leaver, places), { ...SESSION, input: 'select pg_reload_conf()' });
}

/** A mark other than `good` stays: it keeps koi from ever taking such data for complete. */
function removeMarks({ data }: Places): void {
  for (const name of ['koi.slots', 'pg_stat_tmp/koi.stat']) OWN.remove(join(data, name));
  if (/^(good|first)\b/.test(AROUND.read(`${data}.koi`) ?? '')) AROUND.remove(`${data}.koi`);
}

/** Nobody would advance them, so they would fill the disk. The server is down, and has no other record of them. */
function removeWalSlots({ data }: Places): void {
  const script = '[ ! -d "$0" ] || { rm -rf "$0"/koi__wal_* && sync "$0"; }';
  demand(['sh', '-c', script, join(data, 'pg_replslot')], { user });
}

function dismissStandbys(leaver: Leaver, places: Places): readonly string[] {
  const client = psql(leaver, places);
  demand(client, { ...SESSION, input: lockingStatements(leaver.hosts) });
  const { succeeded, errors } = call(client, { ...SESSION, input: DROPPING_STATEMENTS });
  AROUND.edit(places.rules, withoutOwnRules);
  demand(client, { ...SESSION, input: 'select pg_reload_conf()' });
  return succeeded
    ? []
    : [`the role koi stays, but cannot log in: ${errors.replaceAll('\n', ' ')}`];
}

/** koi has disabled its unit already. Data without a mark have never been koi's. */
function park(leaver: Leaver, places: Places): void {
  const isMarked = AROUND.read(`${places.data}.koi`) !== undefined;
  if (isMarked && OWN.read(join(places.data, 'PG_VERSION')) !== undefined)
    configure(leaver, places, {});
  AROUND.edit(places.rules, withoutOwnRules);
}

async function release(leaver: Leaver, findings: Findings): Promise<readonly string[]> {
  const places = placesIn(findings);
  const [unit] = findings.units;
  if (unit === undefined) park(leaver, places);
  else configure(leaver, places, findings.settings);
  removeWalSlots(places);
  removeMarks(places);
  if (unit === undefined) return [];
  // Debian's postgresql.service starts each server that has this word.
  if (isOfDebian(unit)) AROUND.write(join(debianDirectory(leaver), 'start.conf'), 'auto\n', 0o644);
  enableUnit(isOfDebian(unit) ? 'postgresql.service' : unit);
  if (leaver.role === 'follower') {
    await startUnit(unit);
    return [];
  }
  await startUnit(
    unit,
    () => call(psql(leaver, places), { ...SESSION, input: 'select 1' }).succeeded,
  );
  return leaver.keepsStandbys ? [] : dismissStandbys(leaver, places);
}

/** A delayed standby connects only when it has replayed the WAL that it has. */
function follows(leaver: Leaver, findings: Findings): boolean {
  const input = `select exists (select from pg_stat_wal_receiver where status = 'streaming')
    or exists (select from pg_stat_activity where wait_event = 'RecoveryApplyDelay')`;
  return call(psql(leaver, placesIn(findings)), { ...SESSION, input }).out === 't';
}

export const POSTGRESQL: Release = { inspect, endWaiting, release, follows };
