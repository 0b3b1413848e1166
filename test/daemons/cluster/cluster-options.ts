// The options for clusters in tests and measurements.
import type { Duration } from '@koi/lib/base/time';
import type { ClusterTimes } from './cluster-file.ts';
import type { ServiceFolder } from './service-folder.ts';
import type { Programs } from './test-host.ts';

export interface ClusterOptions {
  /** Default: a, b and c. The first has the highest rank. */
  readonly hosts?: readonly string[];
  /** The hosts that never become master. Default: none. */
  readonly passive?: readonly string[];
  readonly times?: Partial<ClusterTimes>;
  /** Whether there is a web service with an exclusive port, in addition to the store. Default: yes. */
  readonly web?: boolean;
  /** Where the cluster's directory is created. Default: the directory for temporary files. */
  readonly parent?: string;
  /** Bundles to run instead of the built ones. */
  readonly programs?: Partial<Programs>;
  /** The same for each host on its own. */
  readonly programsOf?: (host: string) => Programs;
  /** Keys that are left out of the configuration files, because those bundles do not know them. */
  readonly unknownKeys?: readonly string[];
  /** The time limit of every wait. Default: that of `until`. */
  readonly patience?: Duration;
  /** The pause between two looks of a wait. Each look costs the leader a call. Default: 50 ms. */
  readonly lookEvery?: Duration;
  /** Whether the hosts have runners. Default: yes. */
  readonly runners?: boolean;
  /** Whether the daemons use certificates. Default: yes, as on all real hosts. */
  readonly tls?: boolean;
  /** Whether the hosts answer HTTP requests. Default: no. */
  readonly http?: boolean;
  /** The URL for notifications. Default: none. */
  readonly webhook?: string;
  /** Whether runners reach the electors through connections that a test can cut. Default: no. */
  readonly wires?: boolean;
  /** The network of the hosts. Default: loopback for all. */
  readonly network?: HostNetwork;
  /** Additional environment of a host's daemons. */
  readonly environmentOf?: (host: string) => NodeJS.ProcessEnv;
  /** Adds services to a host. */
  readonly addServices?: (host: string, servicesDirectory: string, folder: ServiceFolder) => void;
}

/** A network in which each host has its own address. */
export interface HostNetwork {
  addressOf(host: string): string;
  /** Absent: the electors are listed by their addresses. */
  nameOf?(host: string): string;
  /** The command that enters a host's network. */
  enter(host: string): readonly string[];
}

export const defaultTimes: ClusterTimes = {
  preset: 'default',
  // Scripts need more CPU time than all daemons.
  status: 5_000,
  initialPromotion: 1_000,
};
