// How a pooler differs from the master's (T5). That matters if clients come over the network, as through a virtual
// address: after a takeover they reach another pooler. The master keeps its description in the cluster,
// without passwords.
import {
  bothValues,
  COPY_CONFIG,
  countNetworkAddresses,
  type Difference,
  shortened,
} from '../../core/rules/differences.ts';
import { withPrimaryWarnings } from '../../core/rules/turned-roles.ts';
import type { PoolerIni } from './ini.ts';

/** One item of the value in the cluster, which is a line such as `host a;listen_port 6432;user app`. */
type Fact = readonly [kind: string, value: string];

/** koi stores 1024 bytes for a service. Further names are not compared. */
const VALUE_MAX = 1_000;

/** A PostgreSQL name can be 63 bytes long, so a description that is longer than this may have been truncated. */
const COMPLETE_MAX = VALUE_MAX - 100;

const DEFAULTS = { client_tls_sslmode: 'disable', auth_type: 'md5', max_client_conn: '100' };

/** Returns the user names in the text of an auth_file. */
export function usersIn(text: string): readonly string[] {
  return [...text.matchAll(/^[ \t]*"((?:[^"\n]|"")*)"/gm)].map(([, name = '']) =>
    name.replaceAll('""', '"'),
  );
}

function listensOn(ini: PoolerIni): 'all addresses' | 'single addresses' | 'loopback' {
  const reach = countNetworkAddresses((ini.settings.get('listen_addr') ?? '').split(/[\s,]+/));
  if (reach === 0) return 'loopback';
  return Number.isFinite(reach) ? 'single addresses' : 'all addresses';
}

function settingsOf(ini: PoolerIni): readonly Fact[] {
  return [
    ['listen_addr', listensOn(ini)],
    ['listen_port', `${ini.port}`],
    ...Object.entries(DEFAULTS).map(
      ([name, usual]): Fact => [name, (ini.settings.get(name) ?? usual).toLowerCase()],
    ),
  ];
}

/**
 * Returns the description of this pooler that the master stores in the cluster, as in `host a;listen_port
 * 6432;user app`. It has at most 1,000 characters, and is empty if the pooler serves only its own host.
 */
export function poolerValueOf(ini: PoolerIni, users: readonly string[], host: string): string {
  if (listensOn(ini) === 'loopback') return '';
  const named = (kind: string, names: readonly string[]) =>
    // A name that is not plain ASCII might be cut or changed on its way.
    [...new Set(names)]
      .filter((name) => /^[!-:<-~]+$/.test(name))
      .toSorted()
      .map((name): Fact => [kind, name]);
  const facts = [
    ['host', host],
    ...settingsOf(ini),
    ...named('database', ini.databases),
    ...named('user', users),
  ];
  const text = facts.map((fact) => `${fact.join(' ')};`).join('');
  return text.slice(0, text.lastIndexOf(';', VALUE_MAX));
}

/**
 * Ranks what a `client_tls_sslmode` demands of clients: nothing (-1), TLS (0), or also a certificate (1). For clients,
 * verify-ca and verify-full are the same.
 */
function tlsDemandOf(mode: string): number {
  return ['require', 'verify'].findIndex((start) => mode.startsWith(start));
}

/** Whether a setting's value `own`, in place of the master's `wanted`, would turn clients away. */
function turnsAway(name: string, own: string, wanted: string): boolean {
  if (name === 'listen_addr') return own !== 'all addresses';
  if (name === 'max_client_conn') return Number(own) < Number(wanted);
  if (name === 'client_tls_sslmode')
    return own === 'disable' || tlsDemandOf(own) > tlsDemandOf(wanted);
  return name === 'listen_port';
}

function factsIn(value: string): readonly Fact[] {
  return [...value.matchAll(/(\w+) ([^;]+)/g)].map(([, kind = '', text = '']) => [kind, text]);
}

/** Returns the host whose pooler a description is about, if it names one. */
export function hostIn(value: string): string | undefined {
  return factsIn(value).find(([kind]) => kind === 'host')?.[1];
}

/** Returns the databases and users of one description that the other one does not serve. */
function namesOnlyIn(value: string, other: string): readonly Fact[] {
  const known = new Set(other.split(';'));
  const hasWildcard = [...known, ...value.split(';')].includes('database *');
  const kinds = hasWildcard ? ['user'] : ['database', 'user'];
  return factsIn(value).filter((fact) => kinds.includes(fact[0]) && !known.has(fact.join(' ')));
}

/**
 * Returns how this pooler differs from the master's: other settings, and missing databases and users. `value` is the
 * master's description from `poolerValueOf`.
 */
export function poolerDifferences(
  ini: PoolerIni,
  users: readonly string[],
  value: string,
): readonly Difference[] {
  const host = hostIn(value);
  const master = host === undefined ? "the master's PgBouncer" : `PgBouncer on ${host}`;
  const settings = new Map(settingsOf(ini));
  const { databases, asksForUsers } = ini;
  const lacking = (kind: string, name: string): Difference => ({
    name: `${kind}:${name}`,
    turnsAway: true,
    text: `${master} has the ${kind} ${shortened(name)}, but this one does not`,
    remedy: COPY_CONFIG,
  });
  const differences = factsIn(value).flatMap(([name, wanted]) => {
    if (name === 'database') {
      const isKnown = databases.includes(wanted) || databases.includes('*');
      return isKnown ? [] : lacking(name, wanted);
    }
    if (name === 'user') return users.includes(wanted) || asksForUsers ? [] : lacking(name, wanted);
    const own = settings.get(name) ?? wanted;
    if (own === wanted) return [];
    return {
      name,
      turnsAway: turnsAway(name, own, wanted),
      text: bothValues(name, own, wanted, host ?? master),
      remedy:
        name === 'listen_addr'
          ? "Add this host's addresses to it, and run koi-admin restart"
          : COPY_CONFIG,
    };
  });
  const further =
    value.length > COMPLETE_MAX ? [] : namesOnlyIn(poolerValueOf(ini, users, ''), value);
  return withPrimaryWarnings(
    differences,
    further.map((fact) => lacking(...fact)),
    master,
  );
}
