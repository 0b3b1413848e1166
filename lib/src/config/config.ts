// Every key of koi.yaml with its type and default. To add a key, add it to the schema and to koi.yaml(5). If a reload
// applies it, also add it to `RELOADED`.
import { fileURLToPath } from 'node:url';
import * as v from 'valibot';
import { GROUP_NAME } from '../base/group-name.ts';
import { COMMON_ACTIONS } from '../base/service-action.ts';
import type { Duration } from '../base/time.ts';
import { formatDuration } from './config-duration.ts';
import * as value from './config-value.ts';
import { isDifference } from './intended-differences.ts';
import { PRESET_NAMES, PRESETS } from './timing-rules.ts';

export type Daemon = 'elector' | 'runner';

/** Priorities are int32 in protobuf. */
const PRIORITY_MAX = 2_147_483_647;
const anyPriority = value.integer(-PRIORITY_MAX, PRIORITY_MAX);
const priority = v.optional(anyPriority, '0');

const mode = value.word('active', 'passive');

/** A majority of more electors would be slower and no safer. */
const ELECTORS_MAX = 16;

const electors = v.pipe(
  v.array(
    value.section({
      name: value.name,
      /** host:port; an IPv6 host in brackets. */
      address: value.address,
      priority,
    }),
    value.wanted('a list of electors'),
  ),
  v.minLength(1, 'must list at least one elector, like { name: a, address: "10.0.0.1:42012" }'),
  v.maxLength(ELECTORS_MAX, `must list at most ${ELECTORS_MAX} electors`),
);

/** InnoDB ends a server that has waited ten minutes for a latch, and counts the frozen time. */
const SUSPENSION_MAX: Duration = 300_000;

/** `timing: fast` is short for `timing: { preset: fast }`. */
const timing = v.pipe(
  v.unknown(),
  v.transform((input) => (typeof input === 'string' ? { preset: input } : (input ?? {}))),
  value.section({
    preset: v.optional(value.word(...PRESET_NAMES), 'default'),
    heartbeat: v.exactOptional(value.duration(10)),
    leaderLease: v.exactOptional(value.duration(1)),
    masterLease: v.exactOptional(value.duration(1)),
    demoteGrace: v.exactOptional(value.duration(1)),
    drift: v.exactOptional(value.percentage),
    /** How long an SQL primary stays frozen after a lost lease (S4). 0: it is killed at once. */
    suspendFor: v.optional(value.duration(0, SUSPENSION_MAX), '1m'),
    /** How often the status of services is checked. */
    status: v.optional(value.duration(100), '10s'),
    /** How long a cluster's first leader waits for runners. */
    initialPromotion: v.optional(value.duration(0), '10s'),
    /** A runner that was silent for this long is forgotten. */
    forgetAfter: v.optional(value.duration(1), '30m'),
    /** If a takeover would take longer, koi is not READY. By default it follows from the protocol times. */
    takeoverLimit: v.exactOptional(value.duration(1)),
  }),
  // A single key overrides the preset.
  v.transform(({ preset, ...own }) => ({ ...PRESETS[preset], ...own })),
);

/** How long each script may run. After that it is killed and counts as failed. */
const services = value.optionalSection({
  startTimeout: v.exactOptional(value.duration(1)),
  stopTimeout: v.exactOptional(value.duration(1)),
  statusTimeout: v.exactOptional(value.duration(1)),
  promoteTimeout: v.exactOptional(value.duration(1)),
  demoteTimeout: v.exactOptional(value.duration(1)),
  failedTimeout: v.exactOptional(value.duration(1)),
});

/** When koi retries a failed service automatically. */
const recovery = value.optionalSection({
  /** How many failures in a row are retried; 0: none. Absent: all of them. */
  attempts: v.optional(value.integer(0, 1_000_000)),
  delay: v.optional(value.duration(1), '10s'),
  /** The delay grows by this factor with each failure. */
  factor: v.optional(value.number(1, 8), '1'),
  /** After this long without a failure the count starts from 0. */
  reset: v.optional(value.duration(1), '30m'),
  /** A runner that failed this recently becomes master only if no other one can. */
  promotionHold: v.optional(value.duration(0), '1m'),
});

export const HTTP_DEFAULT = '127.0.0.1:42080';

/** Where this host listens for load balancers, Prometheus and browsers. By default only this host can reach it. */
const httpSection = value.optionalSection(
  { listen: v.optional(value.address, HTTP_DEFAULT) },
  '"off" or a section with listen',
);
const httpOn = value.mapped(httpSection, ({ listen }) => listen);
const httpOff = value.mapped(v.unknown(), () => undefined);
const http = v.lazy((input) => (value.parseBoolean(input) === false ? httpOff : httpOn));

/** A destination of notifications. */
export type Receiver =
  | { readonly kind: 'program'; readonly file: string }
  | { readonly kind: 'webhook'; readonly url: string };

export interface Notify {
  /** Gets failovers, and the loss and the return of the protection. */
  readonly people: Receiver | undefined;
  /** How long the loss or the return of the protection must last before `people` is notified. */
  readonly after: Duration;
  /** These get every decision and every change of the master. */
  readonly decisions: readonly Receiver[];
  /** Whether the administrator has declined notifications, with `notify: off`. */
  readonly isOff?: true;
}

/** Whether nobody would be notified, although the administrator has not said so. */
export function lacksReceiver(notify: Notify | undefined): boolean {
  return (
    notify === undefined ||
    (!notify.isOff && notify.people === undefined && notify.decisions.length === 0)
  );
}

/** Returns the file that a receiver needs on this host: its program, or the file with its webhook's address. */
export function fileOfReceiver(receiver: Receiver): string | undefined {
  if (receiver.kind === 'program') return receiver.file;
  return receiver.url.startsWith('file:') ? fileURLToPath(receiver.url) : undefined;
}

const NOTIFY_AFTER: Duration = 30_000;

function notifySchema(path: ReturnType<typeof value.pathIn>) {
  const program = value.mapped(path, (file): Receiver => ({ kind: 'program', file }));
  const toUrl = (url: string): Receiver => ({ kind: 'webhook', url });
  const address = value.mapped(value.webhookOrPath, toUrl);
  const section = v.pipe(
    value.section({
      people: v.optional(v.lazy((input) => (String(input).startsWith('/') ? program : address))),
      after: v.optional(value.duration(1_000), formatDuration(NOTIFY_AFTER)),
      webhook: v.optional(value.mapped(value.webhook, toUrl)),
      program: v.optional(program),
    }),
    v.transform(({ people, after, webhook, program: file }): Notify => {
      return { people, after, decisions: [webhook, file].filter((one) => one !== undefined) };
    }),
  );
  const short = value.mapped(program, (one): Notify => {
    return { people: undefined, after: NOTIFY_AFTER, decisions: [one] };
  });
  const off = value.mapped(v.unknown(), (): Notify => {
    return { people: undefined, after: NOTIFY_AFTER, decisions: [], isOff: true };
  });
  return v.lazy((input) => {
    if (value.parseBoolean(input) === false) return off;
    return typeof input === 'string' ? short : section;
  });
}

/**
 * Returns the schema of koi.yaml. Relative paths start at `folder`, because a daemon's working directory is arbitrary.
 */
export function configSchema(folder: string) {
  const path = value.pathIn(folder);
  /** `ca` has the trusted CAs: one certificate, or several while a CA is being replaced. */
  const certificates = value.section(
    { ca: path, certificate: path, key: path },
    '"insecure" or a section with ca, certificate and key',
  );
  return value.section({
    cluster: value.name,
    /** This host's name. By default that of the system. */
    name: v.optional(value.name),
    electors,
    /** P9: when a higher-ranked elector returns, it takes over from a leader that has a majority. */
    preempt: v.optional(value.flag, 'no'),
    elector: value.optionalSection({
      /** By default this host's address in `electors`. */
      listen: v.optional(value.address),
      stateDirectory: v.optional(path, '/var/lib/koi'),
      socket: v.optional(path, '/run/koi-elector/elector.sock'),
    }),
    runner: value.optionalSection({
      mode: v.optional(mode, 'active'),
      priority,
      /** Settings for single groups of services, by name. Absent: those of the host. */
      groups: v.nullish(
        value.sectionOf(
          v.pipe(v.string(), v.regex(GROUP_NAME, 'is not a valid group name')),
          value.section({ mode: v.exactOptional(mode), priority: v.exactOptional(anyPriority) }),
          'a section with the names of groups',
        ),
        {},
      ),
      /** The services, settings, paths and packages in which this host differs from others on purpose. */
      differs: v.nullish(
        v.pipe(
          v.array(
            v.pipe(
              v.string(),
              v.check(
                isDifference,
                'must be a service like web, a setting like web.port, a path like /etc/web, or package:NAME',
              ),
            ),
            value.wanted('a list like [web, address.interface]'),
          ),
          v.maxLength(256, 'must have at most 256 entries'),
        ),
        [],
      ),
      servicesDirectory: v.optional(path, '/etc/koi/services'),
      /** By default the services directory. */
      workingDirectory: v.optional(path),
      stateDirectory: v.optional(path, '/run/koi'),
      socket: v.optional(path, '/run/koi/runner.sock'),
      /** The program that fences this host. */
      fence: v.nullish(path),
      /** The timer that resets this host if services are not demoted in time. */
      watchdog: v.nullish(value.watchdog),
    }),
    timing: v.optional(timing, {}),
    services,
    recovery,
    http: v.optional(http, {}),
    /** Where notifications go: to a program on this host, or to a URL. */
    notify: v.nullish(notifySchema(path)),
    tls: v.optional(
      v.lazy((input) => (input === 'insecure' ? v.literal('insecure') : certificates)),
    ),
  });
}

type Content = v.InferOutput<ReturnType<typeof configSchema>>;

/** A checked configuration in the shape of the file, with all defaults. */
export type Config = Readonly<ReturnType<typeof completeConfig>>;
export type ElectorEntry = Readonly<Config['electors'][number]>;
/** The files of a daemon's certificate. */
export type TlsFiles = Readonly<Exclude<Config['tls'], string>>;

/** Returns the configuration with the defaults that depend on this host or on other keys, and sorted electors. */
export function completeConfig(content: Content, file: string, hostName: string) {
  const { name = hostName, elector, runner } = content;
  const own = content.electors.find((one) => one.name === name);
  return {
    ...content,
    file,
    name,
    /** Highest rank first: the higher priority, then the greater name in byte order (P4). */
    electors: content.electors.toSorted(
      (one, other) => other.priority - one.priority || (one.name < other.name ? 1 : -1),
    ),
    elector: { ...elector, listen: elector.listen ?? own?.address },
    runner: {
      ...runner,
      workingDirectory: runner.workingDirectory ?? runner.servicesDirectory,
      fence: runner.fence ?? undefined,
      watchdog: runner.watchdog ?? undefined,
    },
    notify: content.notify ?? undefined,
    /** Without certificates, daemons listen on loopback only. */
    tls: content.tls ?? ('absent' as const),
  };
}

/**
 * Returns the timeout of each script, with defaults. `setTimeouts` lists the scripts whose timeout koi.yaml sets
 * explicitly: a script cannot extend those.
 */
export function scriptTimeouts({ services: limits }: Pick<Config, 'services'>) {
  return {
    timeouts: {
      start: limits.startTimeout ?? 360_000,
      stop: limits.stopTimeout ?? 360_000,
      status: limits.statusTimeout ?? 120_000,
      promote: limits.promoteTimeout ?? 30_000,
      demote: limits.demoteTimeout ?? 30_000,
      failed: limits.failedTimeout ?? 20_000,
    },
    setTimeouts: COMMON_ACTIONS.filter((action) => limits[`${action}Timeout`] !== undefined),
  };
}

const CERTIFICATES = ['tls.ca', 'tls.certificate', 'tls.key'];

/** The keys that a daemon applies at a reload. */
export const RELOADED: Readonly<Record<Daemon, readonly string[]>> = {
  elector: [
    'timing.initialPromotion',
    'timing.forgetAfter',
    'timing.takeoverLimit',
    'recovery.promotionHold',
    'notify',
    ...CERTIFICATES,
  ],
  runner: [
    'runner.mode',
    'runner.priority',
    'runner.groups',
    'runner.differs',
    'timing.status',
    'timing.suspendFor',
    ...COMMON_ACTIONS.map((action) => `services.${action}Timeout`),
    'recovery.attempts',
    'recovery.delay',
    'recovery.factor',
    'recovery.reset',
    ...CERTIFICATES,
  ],
};

/** Whether this host is in the elector list. koi-elector answers HTTP on such a host, and koi-runner on any other. */
export function hasVote({ name, electors }: Pick<Config, 'name' | 'electors'>): boolean {
  return electors.some((elector) => elector.name === name);
}

/** The sections and keys that a daemon does not use. */
export function unusedKeys(daemon: Daemon, config: Config): readonly string[] {
  if (daemon === 'elector') return ['runner', 'services'];
  return ['preempt', 'elector', 'notify', ...(hasVote(config) ? ['http'] : [])];
}
