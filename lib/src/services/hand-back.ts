// The requests of `koi-setup hand-back` to a host, the host's answers, and the notes that it stores in between.
import * as v from 'valibot';

/** The directory of the services that have left koi, each with its note. koi-runner reads the stages, too. */
export const HANDED_BACK = '/etc/koi/handed-back';

const Name = v.pipe(v.string(), v.regex(/^[^/.][^/]*$/));
const Texts = v.record(v.string(), v.string());

/** The plan for handing back one service. It is the same on all hosts of that service. */
export const Handover = v.object({
  service: Name,
  /** The host on which the service stays active, its address, and the epoch in which it was last seen promoted. */
  primary: Name,
  address: v.string(),
  epoch: v.number(),
  hosts: v.array(Name),
  keepsStandbys: v.boolean(),
});

export type Handover = v.InferOutput<typeof Handover>;

/** What a host has found out while koi still ran the service. It has no secret. */
export const Findings = v.object({
  /** The units that systemd will start. */
  units: v.array(v.string()),
  places: Texts,
  /** The settings that only koi's start has given, and that the server still needs. */
  settings: Texts,
});

export type Findings = v.InferOutput<typeof Findings>;

/** `released`: this host is done. `closed`: all are. Only the primary gets that far. */
const Stage = v.picklist(['noted', 'released', 'closed']);

export const HandBackNote = v.object({
  handover: Handover,
  stage: Stage,
  agent: v.string(),
  variables: Texts,
  findings: Findings,
});

export type HandBackNote = v.InferOutput<typeof HandBackNote>;

const HostService = v.object({
  name: Name,
  /** Empty: it has its own scripts. */
  agent: v.string(),
  /** Whether it is in the services directory. */
  isInstalled: v.boolean(),
  /** Whether its agent's traits.yaml has the key `hand-back`. */
  declaresUnits: v.optional(v.boolean()),
  /** Of a pooler: the service to which it sends its clients. */
  pooled: v.optional(v.string()),
  note: v.optional(v.object({ handover: Handover, stage: Stage })),
});

export type HostService = v.InferOutput<typeof HostService>;

export const HandBackRequest = v.variant('step', [
  v.object({ step: v.literal('list') }),
  v.object({ step: v.literal('jobs') }),
  v.object({ step: v.picklist(['check', 'note']), handovers: v.array(Handover) }),
  v.object({
    step: v.picklist(['withdraw', 'release', 'close', 'follows']),
    services: v.array(Name),
  }),
]);

export type HandBackRequest = v.InferOutput<typeof HandBackRequest>;

export const HandBackAnswer = v.object({
  services: v.optional(v.array(HostService), []),
  /** Sentences for people. */
  notes: v.optional(v.array(v.string()), []),
  /** Only for `jobs`: the systemd and cron files that ask `koi-admin is-master`. */
  guardedJobs: v.optional(v.array(v.string())),
  /** What the host still waits for. */
  missing: v.optional(v.string()),
});

export type HandBackAnswer = v.InferOutput<typeof HandBackAnswer>;
