// The variables that the server's own start would give it: those of its unit, of Debian's pg_ctlcluster, and of pg_ctl.
import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Variables } from '@koi/lib/services/unit-variables';
import { mayAccess, namesIn, textOf } from '../../io/owned-files.ts';
import { variablesOfUnit } from '../../io/server-unit.ts';
import { isDebian, type Places } from './places.ts';
import type { RunFiles } from './run-files.ts';

interface Server {
  /** Without it, the unit's variables are unknown. */
  readonly run?: RunFiles;
  readonly places: Pick<Places, 'data' | 'configuration'>;
}

/** As in Debian's PgCommon.pm. Unlike PostgreSQL, it keeps the case of names, and has no escapes such as \n. */
const LINE = /^\s*([\w.-]+)(?:\s*=\s*|\s+)(?:'((?:[^'\\]|''|\\.)*)'|([\w.:/+-]+))\s*(?:#.*)?$/s;

/** The variables of libpq, and those that translate messages. Those of backup tools have an underscore. */
const CLIENT_VARIABLE = /^PG(?!DATA$)([A-Z]+|CONNECT_TIMEOUT)$/;
const LANGUAGE_VARIABLE = /^(LC_ALL|LC_MESSAGES|LANGUAGE)$/;

/**
 * Reads a file's names and values, following includes. Like pg_ctlcluster, it skips a file that postgres cannot read.
 * `outer`: the files that include this one.
 */
function entriesIn(file: string, outer: readonly string[] = []): (readonly [string, string])[] {
  if (outer.includes(file) || !mayAccess(file, 'read') || !statSync(file).isFile()) return [];
  return (textOf(file) ?? '').split('\n').flatMap((line) => {
    const [, name, quoted, plain = ''] = LINE.exec(line) ?? [];
    if (name === undefined || line.includes('\0')) return [];
    const value = quoted?.replace(/\\(.)/g, '$1').replaceAll("''", "'") ?? plain;
    if (!/^include(_if_exists|_dir)?$/i.test(name)) return [[name, value] as const];
    const path = resolve(dirname(file), value);
    const isDirectory = /dir$/i.test(name) && mayAccess(path, 'read');
    const names = isDirectory ? namesIn(path).filter((one) => /^[^.].*\.conf$/.test(one)) : [''];
    return names.toSorted().flatMap((one) => entriesIn(join(path, one), [...outer, file]));
  });
}

/**
 * Returns the variables in Debian's file `environment` in this configuration directory, or else in the host-wide one.
 * There are none on other distributions.
 */
export function environmentFileVariables(configuration: string): Variables {
  if (!isDebian()) return {};
  const own = join(configuration, 'environment');
  return Object.fromEntries(
    entriesIn(existsSync(own) ? own : '/etc/postgresql-common/environment'),
  );
}

/**
 * Returns the environment variables that the server would get without koi, from its systemd unit and Debian's files,
 * and PGDATA. They are for the server, and for the administrator's commands that koi runs. They may have secrets, and
 * another PATH.
 */
export function serverVariables({ run, places: { data, configuration } }: Server): Variables {
  const isOfDebian = isDebian() && existsSync(join(configuration, 'start.conf'));
  const language =
    isOfDebian && new Map(entriesIn(join(configuration, 'postgresql.conf'))).get('lc_messages');
  return {
    ...(language && { LANG: language }),
    ...(run && variablesOfUnit(run)),
    ...environmentFileVariables(configuration),
    PGDATA: data,
  };
}

/**
 * For each variable, the option that cancels it. libpq takes from these variables what koi's connection string leaves
 * open. A password would replace the passfile.
 */
const NEUTRAL_OPTIONS = {
  PGPASSWORD: "password=''",
  PGHOSTADDR: "hostaddr=''",
  PGSSLCERT: "sslcert=''",
  PGSSLKEY: "sslkey=''",
  PGSSLROOTCERT: "sslrootcert=''",
  PGCHANNELBINDING: 'channel_binding=prefer',
  PGTARGETSESSIONATTRS: 'target_session_attrs=any',
};

/**
 * Returns the options with which primary_conninfo must begin, so that libpq's variables in the server's environment,
 * such as PGPASSWORD, do not affect replication. Usually it is empty.
 */
export function conninfoPrefix(variables: Variables): string {
  return Object.entries(NEUTRAL_OPTIONS)
    .filter(([name]) => name in variables || 'PGSERVICE' in variables)
    .map(([, option]) => `${option} `)
    .join('');
}

function without(pattern: RegExp, variables: Variables): Variables {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !pattern.test(name)));
}

/**
 * Returns the server's environment variables without LC_ALL, LC_MESSAGES and LANGUAGE, which translate messages. They
 * are for a temporary server whose messages koi reads.
 */
export function untranslatedVariables(server: Server): Variables {
  return without(LANGUAGE_VARIABLE, serverVariables(server));
}

/**
 * Returns the server's environment variables without those that translate messages or redirect libpq. They are for a
 * program that both starts a server and is koi's client, such as pg_upgrade.
 */
export function toolVariables(server: Server): Variables {
  return without(CLIENT_VARIABLE, untranslatedVariables(server));
}
