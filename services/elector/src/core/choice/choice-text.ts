// Sentences about runners that several modules use, such as the one that records who becomes master and why.

/**
 * `why` says how the last master went down. Empty if there was none. Electors of earlier releases read the reason from
 * this wording.
 */
export function describeChoice(why: string, name: string, epoch: number, reason: string): string {
  const before = why === '' ? '' : `${why}; `;
  return `${before}${name} is promoted (epoch ${epoch}): ${reason}`;
}

/** The text of a decision, with the administrator who ordered it, if known. */
export function signed(text: string, orderedBy: string | undefined): string {
  return orderedBy === undefined ? text : `${text} (${orderedBy})`;
}

/** Says that there is no runner of this name, and lists the runners that the charter knows. */
export function describeUnknown(runner: string, known: readonly string[]): string {
  const names = known.join(', ') || 'none has reported yet';
  return `there is no runner named ${runner}; known runners: ${names}`;
}
