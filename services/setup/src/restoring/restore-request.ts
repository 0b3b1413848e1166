// The requests of `restore-files` to a host, and their answers. The host may have another release.
import { listOf, Names } from '@koi/lib/services/host-inventory';
import * as v from 'valibot';

const Name = v.pipe(v.string(), v.regex(/^(?!\.\.?$)[^/]+$/));
const Directory = v.pipe(v.string(), v.regex(/^(\/+(?!\.\.?(\/|$))[^/]+)+$/));
const Shelf = v.pipe(v.string(), v.regex(/^(aside|kept|superseded)(\/\w[\w.-]*)*$/));

/** A request has to fit into a command line, so it names at most this many entries. */
export const ENTRIES_MAX = 500;

/**
 * The files of one of the service's directories that travel together. They lie in STATE/SHELF/TIME/DIRECTORY, and the
 * latest time comes first.
 */
const Parcel = v.object({
  shelf: v.optional(Shelf, 'aside'),
  directory: Directory,
  times: listOf(Name),
  files: v.number(),
  bytes: v.number(),
});

export type Parcel = v.InferOutput<typeof Parcel>;

/** The entries to restore: the last files of failed masters, everything in `aside`, or all at or below a path. */
const Selection = v.union([v.picklist(['last', 'all']), Directory]);

export type Selection = v.InferOutput<typeof Selection>;

/** `state` is the service's directory in /var/lib/koi-files. `id` is new for each transfer of a parcel. */
export const RestoreRequest = v.variant('step', [
  v.object({
    step: v.literal('survey'),
    state: Directory,
    directories: listOf(Directory),
    selection: v.optional(Selection, 'last'),
  }),
  v.object({ step: v.literal('tidy'), state: Directory, directories: listOf(Directory) }),
  v.object({ step: v.literal('dismiss'), state: Directory, entries: listOf(Name) }),
  v.object({ step: v.picklist(['list', 'preview']), state: Directory, parcel: Parcel }),
  v.object({
    step: v.picklist(['pack', 'receive', 'compare', 'merge', 'receipt', 'drop']),
    state: Directory,
    parcel: Parcel,
    id: Name,
  }),
]);

export type RestoreRequest = v.InferOutput<typeof RestoreRequest>;

/** Why the master does not take a file. */
const Obstacle = v.picklist(['differs', 'other-kind', 'database', 'repository', 'mailbox']);

export type Obstacle = v.InferOutput<typeof Obstacle>;

const Lines = v.optional(Names, []);

export const RestoreAnswer = v.object({
  notes: Lines,
  obstacles: v.optional(listOf(Obstacle), []),
  parcels: v.optional(listOf(Parcel), []),
  /** The names of all entries in `aside`, the oldest first. */
  entries: v.optional(listOf(Name), []),
  /** Lists the files in `aside` that were not selected. */
  others: Lines,
  /** Lists the files in `aside` that belong to none of the service's directories. */
  strays: Lines,
  /** Lists the entries in `kept` and `superseded`. */
  kept: Lines,
});

export type RestoreAnswer = v.InferOutput<typeof RestoreAnswer>;
