// Writes the configuration files of a test host, as JSON, which is valid YAML.
import { join } from 'node:path';
import type { PresetName } from '@koi/lib/config/timing-rules';
import type { TestTls } from './test-pki.ts';

/** An entry of the elector list. */
export interface ListedAddress {
  readonly name: string;
  /** Default: loopback. */
  readonly address?: string;
  readonly port: number;
  readonly priority: number;
}

const loopback = '127.0.0.1';

/** The times that may differ between test clusters. */
export interface ClusterTimes {
  /** The preset for the five protocol times. */
  readonly preset: PresetName;
  /** Longer than the preset's, so that a slow process does not decide a test. In milliseconds. */
  readonly masterLease?: number;
  /** Longer than the preset's, for slow scripts. In milliseconds. */
  readonly demoteGrace?: number;
  /** How long a primary stays suspended at most, in milliseconds. */
  readonly suspendFor?: number | undefined;
  /** How often status scripts run, in milliseconds. */
  readonly status: number;
  /** How long a first leader waits for runners, in milliseconds. */
  readonly initialPromotion: number;
}

/** The content of a host's file. */
export interface HostFile {
  readonly cluster: string;
  readonly name: string;
  readonly directory: string;
  readonly servicesDirectory: string;
  /** The runner's state directory, instead of /run/koi. Default: `run` in the host's directory. */
  readonly stateDirectory?: string;
  readonly electors: readonly ListedAddress[];
  readonly isPassive?: boolean | undefined;
  readonly times: ClusterTimes;
  /** The address for HTTP requests. Undefined: none. */
  readonly http: string | undefined;
  /** The URL for notifications. */
  readonly webhook?: string | undefined;
  /** Whether an earlier release may read the file. It would take `notify: off` for a program. */
  readonly mayRunRelease?: boolean;
  /** Top-level keys that are left out. */
  readonly unknownKeys?: readonly string[] | undefined;
  /** The host's certificate. Absent: no TLS, for any address. */
  readonly tls: TestTls | undefined;
}

/** Returns the text of a configuration file. */
export function clusterFile(file: HostFile): string {
  const { directory, electors, name, times } = file;
  const own = electors.find((elector) => elector.name === name);
  const silence = file.mayRunRelease ? undefined : 'off';
  const content = {
    cluster: file.cluster,
    name,
    electors: electors.map(({ name, address = loopback, port, priority }) => {
      return { name, address: `${address}:${port}`, priority };
    }),
    tls: file.tls ?? 'insecure',
    elector: {
      ...(own === undefined ? {} : { listen: `${own.address ?? loopback}:${own.port}` }),
      stateDirectory: join(directory, 'elector'),
      socket: join(directory, 'elector.sock'),
    },
    runner: {
      ...(file.isPassive && { mode: 'passive' }),
      servicesDirectory: file.servicesDirectory,
      workingDirectory: file.servicesDirectory,
      stateDirectory: file.stateDirectory ?? join(directory, 'run'),
      socket: join(directory, 'runner.sock'),
    },
    timing: {
      preset: times.preset,
      ...(times.masterLease === undefined ? {} : { masterLease: `${times.masterLease}ms` }),
      ...(times.demoteGrace === undefined ? {} : { demoteGrace: `${times.demoteGrace}ms` }),
      ...(times.suspendFor === undefined ? {} : { suspendFor: `${times.suspendFor}ms` }),
      status: `${times.status}ms`,
      initialPromotion: `${times.initialPromotion}ms`,
    },
    services: {
      startTimeout: '20s',
      stopTimeout: '20s',
      statusTimeout: '10s',
      promoteTimeout: '20s',
      demoteTimeout: '20s',
      failedTimeout: '10s',
    },
    recovery: { delay: '1s', promotionHold: '1s' },
    notify: file.webhook === undefined ? silence : { webhook: file.webhook },
    http: file.http === undefined ? 'off' : { listen: file.http },
  };
  const known = Object.entries(content).filter(([key]) => !file.unknownKeys?.includes(key));
  return `${JSON.stringify(Object.fromEntries(known), undefined, 2)}\n`;
}
