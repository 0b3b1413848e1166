// Makes the primary run the events that the last primary ran, and notes their states in the table mysql.koi_events.
import * as v from 'valibot';
import { type EventPlan, planEvents, type ScheduledEvent } from '../core/event-plan.ts';
import {
  ERRORS,
  errorNumberOf,
  literal,
  type MysqlSession,
  quotedName,
  Text,
} from '../server/session.ts';

const TABLE = `create table if not exists mysql.koi_events (
  \`schema\` varchar(64), name varchar(64), altered char(19) not null, enabled bool not null,
  primary key (\`schema\`, name)
) engine = InnoDB character set utf8mb4 collate utf8mb4_bin`;

const EVENTS = `select event_schema \`schema\`, event_name name, last_altered altered,
  definer \`definer\`, status \`status\`, character_set_client characterSet, collation_connection \`collation\`
  from information_schema.events`;

const NAMES = { schema: Text, name: Text, altered: Text };

/**
 * Reads the scheduled events and their states in mysql.koi_events, and returns which events to enable and which records
 * to change. `form` rewrites each query, as `Dialect.withoutLockWait` does.
 */
export async function eventPlanOf(
  session: MysqlSession,
  form = (query: string) => query,
): Promise<EventPlan> {
  const events = await session.rows(
    form(EVENTS),
    v.object({ ...NAMES, definer: Text, status: Text, characterSet: Text, collation: Text }),
  );
  if (events.length === 0) return planEvents([], []);
  const notes = await session
    .rows(form('select * from mysql.koi_events'), v.object({ ...NAMES, enabled: Text }))
    .catch((error) => (errorNumberOf(error) === ERRORS.noSuchTable ? [] : Promise.reject(error)));
  const states = { ENABLED: 'enabled', DISABLED: 'disabled' } as const;
  return planEvents(
    events.map(({ status, ...event }) => ({
      ...event,
      state: states[status as keyof typeof states] ?? 'replicated',
    })),
    notes.map(({ enabled, ...note }) => ({ ...note, isEnabled: enabled === '1' })),
  );
}

/**
 * Returns the statements that enable an event. They repeat its definer, character set and collation, which ALTER EVENT
 * would replace. A definer that is a role has no host.
 */
function enabling({
  schema,
  name,
  definer,
  characterSet,
  collation,
}: ScheduledEvent): readonly string[] {
  const at = definer.lastIndexOf('@');
  const parts = [definer.slice(0, at), definer.slice(at + 1)].filter(
    (part, index) => index === 0 || part !== '',
  );
  const event = `${quotedName(schema)}.${quotedName(name)}`;
  // The driver sends UTF-8, in which the server has to read other names than ASCII ones.
  const fits = characterSet.startsWith('utf8') || /^[ -~]*$/.test(event + definer);
  return [
    ...(fits ? [`set character_set_client = ${literal(characterSet)}`] : []),
    `set collation_connection = ${literal(collation)}`,
    `alter definer = ${parts.map(quotedName).join('@')} event ${event} enable`,
    'set names utf8mb4 collate utf8mb4_general_ci',
  ];
}

/**
 * Returns the statements that carry out the plan: they enable scheduled events and update mysql.koi_events. None if
 * there is nothing to do.
 */
export function eventStatements({ enable, note, forget }: EventPlan): readonly string[] {
  const rows = note.map(
    ({ schema, name, altered, isEnabled }) =>
      `(${[schema, name, altered].map(literal)}, ${isEnabled})`,
  );
  const keys = forget.map(({ schema, name }) => `(${literal(schema)}, ${literal(name)})`);
  return [
    ...enable.flatMap(enabling),
    ...(rows.length === 0 ? [] : [TABLE, `replace into mysql.koi_events values ${rows}`]),
    ...(keys.length === 0
      ? []
      : [`delete from mysql.koi_events where (\`schema\`, name) in (${keys})`]),
  ];
}
