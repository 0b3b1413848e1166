// The messages between koi-setup and the agent for handing back one server. koi-setup runs as root, and the agent as
// the database's user (A1).
import * as v from 'valibot';
import { CopiedService } from './configuration-copy.ts';
import { Findings, Handover } from './hand-back.ts';

/** `follower`: a standby that continues. `parked`: one that stays stopped. */
const LeavingRole = v.picklist(['primary', 'follower', 'parked']);

export type LeavingRole = v.InferOutput<typeof LeavingRole>;

export const ReleaseRequest = v.object({
  ...Handover.entries,
  step: v.picklist(['inspect', 'prepare', 'endWaiting', 'configure', 'finish', 'follows']),
  service: CopiedService,
  host: v.string(),
  role: LeavingRole,
  /** Where the agent remembers things until the boot, as in agents/command/basics. */
  record: v.string(),
  /** The content of `password-file`. Absent: root has not read it. */
  password: v.optional(v.string()),
  findings: v.optional(Findings, { units: [], places: {}, settings: {} }),
});

export type ReleaseRequest = v.InferOutput<typeof ReleaseRequest>;

/** A file that the database's user cannot replace. */
const FileForRoot = v.object({
  path: v.pipe(v.string(), v.startsWith('/')),
  /** With one character for each byte. Absent: the file is removed. */
  text: v.optional(v.string()),
  /** If the file is new, only the database's user may read it. */
  isSecret: v.optional(v.boolean()),
});

export type FileForRoot = v.InferOutput<typeof FileForRoot>;

export const ReleaseAnswer = v.object({
  /** The results of `inspect`, as in the findings of hand-back.ts. Root chooses one of the units. */
  units: v.optional(Findings.entries.units, []),
  places: v.optional(Findings.entries.places, {}),
  settings: v.optional(Findings.entries.settings, {}),
  /** A file that the command line of that unit has to name. */
  namedFile: v.optional(v.string()),
  /** The files that root has to write. After `inspect`, root only checks that it would write them. */
  forRoot: v.optional(v.array(FileForRoot), []),
  /** Sentences for people. */
  notes: v.optional(v.array(v.string()), []),
  /** Why the step has to be repeated. */
  missing: v.optional(v.string()),
});

export type ReleaseAnswer = v.InferOutput<typeof ReleaseAnswer>;
