// A place in a database's log of changes.

export interface Position {
  /** Each primary writes a history of its own, with a higher number than the last. */
  readonly history: number;
  readonly offset: bigint;
}

/** Formats a position as "HISTORY.OFFSET", the form in which koi compares positions. */
export function positionText({ history, offset }: Position): string {
  return `${history}.${offset}`;
}
