// What koi has noted about a host's data, in a file next to them or among them.

/**
 * The state of the data:
 * - none: they are not koi's.
 * - first: all hosts will copy them. There has been no primary yet.
 * - good: they are koi's, without a known problem.
 * - diverged: they have changes that the primary does not have.
 * - rewound: these changes are removed, but the server does not follow the primary yet.
 * - outdated: they are intact, but the primary has removed the log that follows them.
 * - broken: only a new copy helps.
 */
export type MarkState = 'none' | 'first' | 'good' | 'diverged' | 'rewound' | 'outdated' | 'broken';

export interface Mark {
  readonly state: MarkState;
  /** The role that koi has last given them, or `by-hand` once somebody else has made them writable. */
  readonly role?: 'standby' | 'primary' | 'by-hand';
  /** The history that koi's primary has written here. */
  readonly history?: number;
}
