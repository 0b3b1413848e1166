// Sentences about runners that several modules use, such as the one that records who becomes master and why.

/**
 * Returns the timeline's sentence for an election, as in "b is promoted (epoch 7): REASON". It starts with `why`, which
 * says how the last master went down, and is empty if there was none.
 */
export function describeChoice(why: string, name: string, epoch: number, reason: string): string {
  const before = why === '' ? '' : `${why}; `;
  return `${before}${name} is promoted (epoch ${epoch}): ${reason}`;
}

/** Appends the administrator who gave the order, if known, to the text of a decision. */
export function withAuthor(text: string, orderedBy: string | undefined): string {
  return orderedBy === undefined ? text : `${text} (${orderedBy})`;
}

/** Returns the error message for an unknown runner name, with a list of the known runners. */
export function describeUnknownRunner(runner: string, known: readonly string[]): string {
  const names = known.join(', ') || 'none has reported yet';
  return `there is no runner named ${runner}; known runners: ${names}`;
}
