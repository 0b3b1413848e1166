// The messages between koi-setup and the agent for copying a database's configuration. koi-setup runs as root, and the
// agent as the database's user (A1).
import * as v from 'valibot';
import { DATABASE_AGENTS } from '../settings/databases.ts';

const Sentences = v.array(v.string());

/** The agents whose servers have files to copy. */
export const COPYING_AGENTS = [...DATABASE_AGENTS, 'pgbouncer'] as const;

export const ServiceNames = v.array(v.string());

/** What the agent needs of a service. The keys of `settings` are in camelCase: `first-host` is `firstHost`. */
export const CopiedService = v.object({
  name: v.string(),
  agent: v.picklist(COPYING_AGENTS),
  settings: v.record(v.string(), v.unknown()),
});

export type CopiedService = v.InferOutput<typeof CopiedService>;

/** The configuration that the primary sends to another host, with passwords. Null: the service has no such files. */
export const Parcel = v.nullable(
  v.object({
    service: CopiedService,
    source: v.unknown(),
    /** The names of the variables and limits that the administrator has given the server. */
    startNames: v.optional(v.array(v.string())),
  }),
);

export type Parcel = v.InferOutput<typeof Parcel>;

export const CopyRequest = v.object({
  step: v.picklist(['pack', 'compare', 'take', 'reload']),
  service: CopiedService,
  /** The content of `password-file`, with which the agent queries the running server. */
  password: v.optional(v.string(), ''),
  source: v.optional(v.unknown()),
  /** The host is not a standby yet. It keeps files that somebody has changed. */
  isNew: v.optional(v.boolean(), false),
  keepsFiles: v.optional(v.boolean(), false),
  /** The digest of the differences that a person has seen. */
  expected: v.optional(v.string()),
});

export type CopyRequest = v.InferOutput<typeof CopyRequest>;

/** A file that the database's user cannot replace. */
const RootChange = v.object({
  path: v.string(),
  /** With one character for each byte. Absent: the file does not exist. */
  before: v.optional(v.string()),
  after: v.optional(v.string()),
  mode: v.number(),
  /** Whether only root can have chosen the file's path and text, on both hosts. */
  isRoots: v.boolean(),
  hasRootsGroup: v.boolean(),
});

export type RootChange = v.InferOutput<typeof RootChange>;

/** The result of comparing configurations. It contains no password. Each sentence is about the host that answers. */
export const Findings = v.object({
  differences: v.optional(v.array(v.object({ path: v.string(), lines: Sentences })), []),
  digest: v.optional(v.string(), ''),
  /** Why the files cannot be put in place. */
  obstacles: v.optional(Sentences, []),
  /** What clients would miss after a takeover by this host. */
  lacking: v.optional(Sentences, []),
  /** The primary's packages that would resolve some of `obstacles` and `lacking`. */
  packages: v.optional(v.array(v.pipe(v.string(), v.regex(/^\w[\w.+-]*$/))), []),
  notes: v.optional(Sentences, []),
});

export type Findings = v.InferOutput<typeof Findings>;

export const CopyAnswer = v.object({
  findings: v.optional(Findings, {}),
  source: v.optional(v.unknown()),
  forRoot: v.optional(v.array(RootChange), []),
});

export type CopyAnswer = v.InferOutput<typeof CopyAnswer>;
