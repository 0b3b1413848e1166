// What `add-host` asks of a host before it joins: to install the master's packages, and to have no database of its own.
import * as v from 'valibot';
import { PACKAGE_NAME } from '../config/intended-differences.ts';
import { listOf, Written } from './host-inventory.ts';

export const WantedPackage = v.object({
  name: v.pipe(v.string(), v.regex(PACKAGE_NAME)),
  version: v.pipe(v.string(), v.regex(/^\w[\w.+~:^-]*$/)),
  /**
   * `named`: a service needs it. `sibling`: it is built together with a named one, and needs the same version.
   * `needed`: a named one depends on it or recommends it, in any version.
   */
  role: v.picklist(['named', 'sibling', 'needed']),
  /** Whether it is built together with a package whose installation sets up or migrates a database. */
  usesDatabase: v.optional(v.boolean(), false),
});

export type WantedPackage = v.InferOutput<typeof WantedPackage>;

/** The packages of the database servers are installed first, since those of applications may need a server. */
export const PackageSets = v.object({
  manager: v.picklist(['dpkg', 'rpm']),
  servers: listOf(WantedPackage),
  applications: listOf(WantedPackage),
});

export type PackageSets = v.InferOutput<typeof PackageSets>;

/** A database service of the cluster. `key`: that of the master's server, as in `FoundServer`. */
export const JoinedDatabase = v.object({ agent: v.string(), settings: Written, key: v.string() });

/** One of Debian's PostgreSQL clusters, such as `17/shop`. */
const NamedCluster = v.object({
  key: v.pipe(v.string(), v.regex(/^\d+\/\w[\w.-]*$/)),
  port: v.number(),
});

export type NamedCluster = v.InferOutput<typeof NamedCluster>;

export type JoinedDatabase = v.InferOutput<typeof JoinedDatabase>;

/**
 * The request that `koi-setup add-host-step` carries out on a new host. It fails if the host has data of its own in
 * these databases. Then it creates the clusters, installs the packages, and moves away the data that the packages have
 * created. `master` is only for messages.
 */
export const JoiningRequest = v.object({
  master: v.string(),
  databases: listOf(JoinedDatabase),
  packages: listOf(WantedPackage),
  clusters: v.optional(listOf(NamedCluster)),
});

export type JoiningRequest = v.InferOutput<typeof JoiningRequest>;
