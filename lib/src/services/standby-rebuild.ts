// The messages of `koi-setup rebuild-standby`: from the command to a host, and from root there to the agent's program.
import * as v from 'valibot';
import { CopiedService } from './configuration-copy.ts';

/**
 * - measure: reports only the size of the data, and whether they are volatile. This is the primary's part.
 * - inspect: describes a standby's data, and refuses if a copy could not replace them. It changes nothing.
 * - discard: makes the next start of the stopped service replace the data by a copy.
 * - review: describes the data after the copy, and refuses nothing.
 */
const Step = v.picklist(['measure', 'inspect', 'discard', 'review']);

/** Whether the administrator was told of changes that only this host may have. */
const AcceptsOwnWrites = v.optional(v.boolean(), false);

/** What the command asks of a host. `list` asks for the names of its databases. */
export const RebuildStep = v.variant('step', [
  v.object({ step: v.literal('list') }),
  v.object({ step: Step, service: v.string(), acceptsOwnWrites: AcceptsOwnWrites }),
]);

export type RebuildStep = v.InferInput<typeof RebuildStep>;

/** What root asks of the agent's program, which works as the database's user (A1). */
export const RebuildRequest = v.object({
  step: Step,
  service: CopiedService,
  acceptsOwnWrites: AcceptsOwnWrites,
  /** The content of `password-file`, for the step that asks a server. */
  password: v.optional(v.string(), ''),
  /** The start of the path under which the agent remembers things until the host boots. */
  record: v.string(),
});

export type RebuildRequest = v.InferOutput<typeof RebuildRequest>;

export const RebuildAnswer = v.object({
  directory: v.string(),
  /** The size of a copy of these data, and the room that this host has for a copy. */
  bytes: v.optional(v.number(), 0),
  freeBytes: v.optional(v.number(), 0),
  /** Whether the data are already waiting for a copy to replace them. */
  isDiscarded: v.optional(v.boolean(), false),
  /** Whether a server may have changed the data outside koi, in a way that the rebuild cannot save. */
  hasOwnWrites: v.optional(v.boolean(), false),
  /** Whether the service's settings make this host a delayed replica. */
  isDelayed: v.optional(v.boolean(), false),
  /** Whether the old data are set aside, instead of being removed after the copy. */
  keepsOldData: v.optional(v.boolean(), false),
  /** Whether a crash of the server would lose writes that it has long confirmed. */
  isVolatile: v.optional(v.boolean(), false),
  /** The paths in which koi has saved old data or local changes. */
  saved: v.optional(v.array(v.string()), []),
  /** A mark that the database's user cannot write, so that root has to. */
  markForRoot: v.optional(v.string()),
});

export type RebuildAnswer = v.InferOutput<typeof RebuildAnswer>;
