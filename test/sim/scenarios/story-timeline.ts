// Keeps the commands and events of a story with their times. The story's file gets only the order of the events. The
// times serve the story's promises, and people who ask for them.
import { DURATION } from './scenario-text.ts';

interface Entry {
  readonly kind: 'command' | 'event';
  /** True time, in milliseconds. */
  readonly at: number;
  readonly text: string;
}

const DURATIONS = new RegExp(String.raw`\b${DURATION}\b`, 'g');

function withoutTimes({ kind, text }: Entry): string {
  return kind === 'event' ? text.replace(DURATIONS, '…') : text;
}

export class StoryTimeline {
  readonly #entries: Entry[] = [];
  #blockStart = 0;

  add(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Drops the present block's entries so far. */
  skip(): void {
    this.#entries.length = this.#blockStart;
  }

  /** Ends the present block, and returns its trace. */
  endBlock(): readonly string[] {
    const block = this.#entries.slice(this.#blockStart);
    this.#blockStart = this.#entries.length;
    return block.filter(({ kind }) => kind === 'event').map(withoutTimes);
  }

  /**
   * The time to the first entry with the words `later` that follows one with the words `earlier`, from the nearest of
   * those. Undefined if there is no such pair.
   */
  between(earlier: string, later: string): number | undefined {
    let since: number | undefined;
    for (const entry of this.#entries) {
      const text = withoutTimes(entry);
      if (since !== undefined && text.includes(later)) return entry.at - since;
      if (text.includes(earlier)) since = entry.at;
    }
    return undefined;
  }

  /** All entries with their times, for people. */
  describe(): readonly string[] {
    return this.#entries.map(
      ({ kind, at, text }) => `${stampOf(at).padStart(7)} ${kind === 'command' ? '> ' : ''}${text}`,
    );
  }
}

/** A moment as milliseconds since the start of the story. */
export function stampOf(at: number): string {
  return `+${Math.round(at)}`;
}
