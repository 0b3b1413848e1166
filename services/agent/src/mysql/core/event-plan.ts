// Which scheduled events a primary runs. A standby shows every event as disabled, whether it is or not. So the primary
// notes their states in a table, and the next primary enables only what is noted there for exactly that version.

/** A row of mysql.koi_events: the state that a scheduled event had on the primary. */
export interface EventNote {
  readonly schema: string;
  readonly name: string;
  /** When it was last altered. */
  readonly altered: string;
  readonly isEnabled: boolean;
}

export interface ScheduledEvent extends Omit<EventNote, 'isEnabled'> {
  readonly definer: string;
  /** Of the session that has last altered it. */
  readonly characterSet: string;
  readonly collation: string;
  /** `replicated`: it was last altered on another server. */
  readonly state: 'enabled' | 'disabled' | 'replicated';
}

export interface EventPlan {
  readonly enable: readonly ScheduledEvent[];
  /** The events without a recorded state. They stay disabled. */
  readonly unknown: readonly ScheduledEvent[];
  /** The rows to write to mysql.koi_events. */
  readonly note: readonly EventNote[];
  /** The rows to delete, since their events are gone. */
  readonly forget: readonly EventNote[];
}

function keyOf({ schema, name }: EventNote | ScheduledEvent): string {
  return `${schema}\0${name}`;
}

/**
 * Compares a primary's scheduled events with their recorded states. Returns which replicated events to enable, which
 * have no record, and which records to write or delete.
 */
export function planEvents(
  events: readonly ScheduledEvent[],
  notes: readonly EventNote[],
): EventPlan {
  const states = new Map(notes.map((note) => [keyOf(note) + note.altered, note.isEnabled]));
  const noted = (event: ScheduledEvent) => states.get(keyOf(event) + event.altered);
  const present = new Set(events.map(keyOf));
  const replicated = events.filter(({ state }) => state === 'replicated');
  const own = events.filter(({ state }) => state !== 'replicated');
  return {
    enable: replicated.filter((event) => noted(event) === true),
    unknown: replicated.filter((event) => noted(event) === undefined),
    note: own
      .filter((event) => noted(event) !== (event.state === 'enabled'))
      .map(({ schema, name, altered, state }) => ({
        schema,
        name,
        altered,
        isEnabled: state === 'enabled',
      })),
    forget: notes.filter((note) => !present.has(keyOf(note))),
  };
}
