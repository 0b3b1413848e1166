// The settings in agents/postgresql/agent.yaml. koi-runner has checked their types, and has filled in their defaults.
import type { Member } from '../../core/facts/agent-assignment.ts';
import { membersIn, wordsIn } from '../../io/call-environment.ts';
import type { Environment } from '../../io/stub-link.ts';

export interface Settings {
  readonly passfile: string;
  readonly differs: readonly string[];
  readonly cluster: string;
  readonly programs: string;
  readonly restore: string;
  readonly port: number;
  readonly peerNetworks: readonly string[];
  readonly tls: string;
  readonly tlsCa: string;
  readonly tlsDomain: string;
  readonly data: string;
  readonly configuration: string;
  readonly sockets: string;
  readonly log: string;
  /** No setting: the addresses of the electors, from which their hosts may connect, too. */
  readonly electors: readonly Member[];
}

export function settingsIn(environment: Environment): Settings {
  const text = (name: string): string => environment[name] ?? '';
  return {
    passfile: text('KOI_SET_PASSFILE'),
    differs: wordsIn(text('KOI_SET_DIFFERS')),
    cluster: text('KOI_SET_CLUSTER'),
    programs: text('KOI_SET_PROGRAMS'),
    restore: text('KOI_SET_RESTORE'),
    port: Number(text('KOI_SET_PORT')),
    peerNetworks: wordsIn(text('KOI_SET_PEER_NETWORKS')),
    tls: text('KOI_SET_TLS'),
    tlsCa: text('KOI_SET_TLS_CA'),
    tlsDomain: text('KOI_SET_TLS_DOMAIN'),
    data: text('KOI_SET_DATA'),
    configuration: text('KOI_SET_CONFIGURATION'),
    sockets: text('KOI_SET_SOCKETS'),
    log: text('KOI_SET_LOG'),
    electors: membersIn(text('KOI_ELECTORS')),
  };
}

export function socketOf({ sockets, port }: Settings): string {
  return `${sockets}/.s.PGSQL.${port}`;
}

/** libpq looks for this in the passfile, and with `verify-full` in the host's certificate. */
export function libpqHostOf({ tls, tlsDomain }: Settings, { name, address }: Member): string {
  if (tls !== 'verify-full') return address;
  return tlsDomain === '' ? name : `${name}.${tlsDomain}`;
}
