// The messages between koi-setup and the agent for a major upgrade of PostgreSQL. koi-setup runs as root and the agent
// as postgres, so each side validates what it gets. docs/development/MAJOR-UPGRADE.md explains why the steps are safe.
import * as v from 'valibot';

/**
 * An absolute path, of the characters that the agent allows. They need no quotes in the options that pg_upgrade passes
 * to a shell.
 */
const Path = v.pipe(v.string(), v.regex(/^\/[\w/.+-]*$/));
const Version = v.pipe(v.number(), v.integer());
const Notes = v.array(v.string());

const Layout = v.object({
  data: Path,
  configuration: Path,
  rules: Path,
  bin: Path,
  version: Version,
});

/** Where the server of one version is. */
export type Layout = v.InferOutput<typeof Layout>;

/** The settings in koi-service.yaml that name a layout. A missing one has its default. */
const LayoutSettings = v.object({
  cluster: v.optional(v.pipe(v.string(), v.regex(/^\d+(\/[\w.-]+)?$/))),
  programs: v.optional(Path),
  data: v.optional(Path),
  configuration: v.optional(Path),
});

export type LayoutSettings = v.InferOutput<typeof LayoutSettings>;

export const LAYOUT_SETTINGS = ['cluster', 'programs', 'data', 'configuration'] as const;

const VersionChange = v.object({
  old: Layout,
  next: Layout,
  oldSettings: LayoutSettings,
  nextSettings: LayoutSettings,
});

/** One host's way from the old version to the new one. */
export type VersionChange = v.InferOutput<typeof VersionChange>;

/**
 * The stages of an upgrade, in order. After `upgraded`, an upgrade takes either the next three or the last two. Only a
 * host that has given its old data back to koi during the conversion has the stage `released`.
 */
export const STAGES = [
  'begun',
  'released',
  'open',
  'upgraded',
  'going-back',
  'returning',
  'gone-back',
  'finishing',
  'finished',
] as const;

export type Stage = (typeof STAGES)[number];

export const Upgrade = v.object({
  /** It rises with each attempt. */
  number: v.number(),
  stage: v.picklist(STAGES),
  version: Version,
  service: v.string(),
  /** The cluster has further PostgreSQL services, so each command has to name this one. */
  isOneOfSeveral: v.optional(v.boolean()),
  primary: v.string(),
  /** The standby that keeps the old data; empty if none does. */
  wayBack: v.string(),
  /** The hosts that were in sync. Clients wait only for these. */
  inSync: v.array(v.string()),
  moves: v.record(v.string(), VersionChange),
  /** What pg_control of the old primary says after its shutdown. A standby with the same text is identical. */
  end: v.optional(v.string()),
  /** From this moment on the new version may have taken writes. */
  openedAt: v.optional(v.string()),
});

/** What every host stores of an upgrade, so that the command can continue on any of them. */
export type Upgrade = v.InferOutput<typeof Upgrade>;

/** Returns the command line that continues an upgrade, with an option, for messages. */
export function commandOf(
  { version, service, isOneOfSeveral }: Pick<Upgrade, 'version' | 'service' | 'isOneOfSeveral'>,
  option = '',
): string {
  const named = isOneOfSeveral ? ` --service ${service}` : '';
  return `koi-setup upgrade-postgresql ${version}${named} ${option}`.trim();
}

/** The steps that a host takes in an upgrade that has begun. */
export const UPGRADE_STEPS = [
  'note',
  'prepare',
  'hold',
  'stop',
  'convert',
  'pack',
  'link',
  'open',
  'keep',
  'tend',
  'release',
  'undo',
  'clean',
] as const;

export type UpgradeStep = (typeof UPGRADE_STEPS)[number];

/** The service that a request is about. Absent: the host's only one. */
const service = v.optional(v.string());

export const UpgradeRequest = v.variant('step', [
  v.object({
    step: v.picklist(['check', 'check-converted']),
    service,
    version: Version,
    programs: v.optional(Path),
    isPrimary: v.boolean(),
  }),
  v.object({
    step: v.literal('adopt'),
    service,
    move: VersionChange,
    /** Only for the host whose data were converted: what the cluster calls its database. */
    identity: v.optional(v.pipe(v.string(), v.regex(/^\d+$/))),
  }),
  // These change nothing. `preview` asks what `clean` would remove.
  v.object({
    step: v.picklist(['preview', 'check-way-back']),
    service,
    move: VersionChange,
    end: v.optional(v.string()),
  }),
  v.object({
    step: v.picklist(UPGRADE_STEPS),
    upgrade: Upgrade,
    /**
     * The text of `numberAndStageOf` that the sender expects on this host. With another, a second command is at work.
     */
    expected: v.string(),
  }),
]);

export type UpgradeRequest = v.InferOutput<typeof UpgradeRequest>;

const Watch = v.object({
  cluster: v.pipe(v.string(), v.regex(/^[\w.-]+$/)),
  /** The number of the upgrade. */
  number: v.number(),
  /** The database's group, and its epoch before the pause. */
  group: v.string(),
  epoch: v.string(),
  /** The host that should become the primary. */
  candidate: v.string(),
  /** The administrator has given up the writes of the new version. */
  acceptsLoss: v.boolean(),
});

/** What a host's watcher needs to end the pause without the command. */
export type Watch = v.InferOutput<typeof Watch>;

/** What koi-setup accepts. Only root takes the step `watch`. It gives the watcher's own process a token. */
export const StepRequest = v.variant('step', [
  ...UpgradeRequest.options,
  v.object({ step: v.literal('watch'), watch: Watch, token: v.optional(v.string()) }),
]);

export type StepRequest = v.InferOutput<typeof StepRequest>;

/**
 * Returns the path of a host's heartbeat file in a major upgrade of PostgreSQL. The command touches the file while it
 * can reach the host. Its text is the token of the newest watcher.
 */
export function pulseFileOf({ cluster }: Watch, host: string): string {
  return `/run/koi-upgrade.${cluster}.${host}`;
}

/**
 * The prefix for a step's command line that makes the next step wait for it: a step continues when its command is
 * killed. All commands of koi-setup share this lock, in spite of its name.
 */
export const ONE_AT_A_TIME = ['flock', '--close', '/run/koi-upgrade.lock'];

const Removal = v.object({
  /** The directories in which the old version has files that are spare, with the size of these. */
  removed: v.array(v.object({ path: v.string(), bytes: v.number() })),
  kept: v.array(v.object({ path: v.string(), reason: v.string() })),
});

/** What `--finish` does on one host. */
export type Removal = v.InferOutput<typeof Removal>;

export const UpgradeAnswer = v.object({
  /** Sentences for the administrator. */
  notes: v.optional(Notes, []),
  move: v.optional(VersionChange),
  /** How many milliseconds the trial conversion of the schema has taken. */
  rehearsal: v.optional(v.number()),
  /** After `stop`: as `end` above. Absent if the server has not shut down in order. */
  end: v.optional(v.string()),
  /** After `check`, `preview` and `clean`. */
  removal: v.optional(Removal),
  /** After `check-converted`, if the new data directory has databases or tables. `isManaged`: they are koi's copy. */
  found: v.optional(v.object({ system: v.string(), isManaged: v.boolean() })),
});

export type UpgradeAnswer = v.InferOutput<typeof UpgradeAnswer>;

/** The facts that a host reports about itself before a command decides anything. */
export const UpgradeFacts = v.object({
  /** The first of `services`. Without it, koi-setup 0.3.0 would start no watcher on a host that does not vote. */
  service: v.optional(v.string()),
  /** Its services with the agent `postgresql`. `pauseLimit`: for how many milliseconds their poolers hold clients. */
  services: v.array(v.object({ service: v.string(), pauseLimit: v.optional(v.number()) })),
  upgrade: v.optional(Upgrade),
  /** The load average of the last minute, divided by the number of processors. */
  load: v.optional(v.number()),
});

export type UpgradeFacts = v.InferOutput<typeof UpgradeFacts>;

/**
 * The file in which every host stores the upgrade. It stays after the end, since a host that was away has to learn how
 * the upgrade has ended. There is one for all services, so a cluster upgrades one of them at a time.
 */
export const UPGRADE_FILE = '/etc/koi/postgresql-upgrade.json';

/**
 * Returns an upgrade's number and stage as one text, such as "2 open", or '' without an upgrade. A host compares it
 * with the text that a command expects, to detect a second command.
 */
export function numberAndStageOf(upgrade: Upgrade | undefined): string {
  return upgrade === undefined ? '' : `${upgrade.number} ${upgrade.stage}`;
}
