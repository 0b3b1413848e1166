// Counts what happened to the messages of a fuzzing run.

/** The reaction of an endpoint to one message. */
export type Fate =
  /** It is not a valid message of its type, or too long. */
  | 'undecoded'
  /** It was decoded and had a valid certificate, but was refused with a message. */
  | 'refused'
  /** It was decoded, had a valid certificate, and was accepted. */
  | 'taken'
  /** Its caller has no valid certificate, or does not speak gRPC. */
  | 'unproven';

const FATES: readonly Fate[] = ['undecoded', 'refused', 'taken', 'unproven'];

/** How many refusals are stored with their text. */
const SAID_MAX = 10_000;

/** The counts for one target. */
export class HostileTally {
  readonly #fates = new Map<Fate, number>();
  /** The texts of refusals, with how often each occurred. */
  readonly #sentences = new Map<string, number>();
  /** The first ones in full. */
  readonly #said: string[] = [];

  note(fate: Fate, count = 1): void {
    this.#fates.set(fate, this.of(fate) + count);
  }

  /** Counts a refusal by its text. */
  say(sentence: string): void {
    if (this.#said.length < SAID_MAX) this.#said.push(sentence);
    const kind = sentence
      .replace(/"[^"]*"/g, '"…"')
      .replace(/\d+/g, 'N')
      .slice(0, 60);
    if (this.#sentences.size < 500 || this.#sentences.has(kind)) {
      this.#sentences.set(kind, (this.#sentences.get(kind) ?? 0) + 1);
    }
  }

  /** Whether a refusal had a matching text. */
  said(words: RegExp): boolean {
    return this.#said.some((sentence) => words.test(sentence));
  }

  add(other: HostileTally): void {
    for (const fate of FATES) this.note(fate, other.of(fate));
    for (const [kind, count] of other.#sentences) {
      this.#sentences.set(kind, (this.#sentences.get(kind) ?? 0) + count);
    }
  }

  of(fate: Fate): number {
    return this.#fates.get(fate) ?? 0;
  }

  get messages(): number {
    return FATES.reduce((sum, fate) => sum + this.of(fate), 0);
  }

  /** The share of messages that were decoded and had a valid certificate. */
  get pastDecoding(): number {
    const { messages } = this;
    return messages === 0 ? 0 : (this.of('refused') + this.of('taken')) / messages;
  }

  /** A summary in one line. */
  describe(target: string): string {
    const share = (100 * this.pastDecoding).toFixed(1);
    const fates = FATES.map((fate) => `${this.of(fate)} ${fate}`).join(', ');
    return `${target}: ${this.messages} messages, ${share} % past decoding with a valid certificate (${fates})`;
  }

  /** The most frequent refusals. */
  sentences(most: number): readonly string[] {
    return [...this.#sentences]
      .sort(([, one], [, other]) => other - one)
      .slice(0, most)
      .map(([kind, count]) => `${count} × ${kind}`);
  }
}
