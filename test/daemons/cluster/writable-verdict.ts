// Judges what PostgreSQL servers answer when they are asked again and again whether they take writes.

export const QUESTION = 'select pg_is_in_recovery()';

/** How psql has ended, in the locale C. */
export interface Answer {
  readonly out: string;
  readonly err: string;
  /** It was killed, because the server had accepted the connection and then sent nothing. */
  readonly isOverdue: boolean;
}

/** The errors which show that no client can write to a server now. Any other says nothing about the server. */
const NO_SERVICE = [
  /failed: (Connection refused|No route to host|timeout expired)/,
  /the database system is (starting up|shutting down|in recovery mode|not (yet )?accepting connections)/,
  /terminating connection (due to|because of) /,
  /server closed the connection unexpectedly|Connection reset by peer/,
];

function judge({ out, err, isOverdue }: Answer): 'writable' | 'not writable' | 'unknown' {
  if (out.trim() === 'f') return 'writable';
  if (out.trim() === 't' || NO_SERVICE.some((error) => error.test(err))) return 'not writable';
  return isOverdue && out === '' && err === '' ? 'not writable' : 'unknown';
}

export class WritableVerdict {
  readonly #faults = new Set<string>();
  #writable: readonly string[] = [];
  #hasSeenPrimary = false;

  /** Takes the answers of one look, by host. */
  add(answers: ReadonlyMap<string, Answer>, time: string): void {
    const writable: string[] = [];
    for (const [host, answer] of answers) {
      const verdict = judge(answer);
      if (verdict === 'writable') writable.push(host);
      if (verdict === 'unknown')
        this.#faults.add(`${host} may take writes: psql printed "${answer.out}${answer.err}"`);
    }
    // The answers of one look are not of the same instant, and a switchover may lie between them.
    if (writable.filter((host) => this.#writable.includes(host)).length > 1)
      this.#faults.add(`${time}: ${writable.join(' and ')} take writes`);
    this.#writable = writable;
    this.#hasSeenPrimary ||= writable.length > 0;
  }

  /** The hosts that took writes at the last look. */
  get writable(): readonly string[] {
    return this.#writable;
  }

  /** Why the looks so far do not show that at most one server took writes, as sentences. */
  get faults(): readonly string[] {
    return [...this.#faults, ...(this.#hasSeenPrimary ? [] : ['no look has found a primary'])];
  }
}
