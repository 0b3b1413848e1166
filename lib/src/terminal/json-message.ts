// Reads the JSON that koi's programs send to each other, or store for a later command.
import * as v from 'valibot';
import { refused } from './command-failure.ts';

/** A failure, for a program to read. */
export const Refusal = v.object({
  error: v.string(),
  hints: v.array(v.string()),
  effect: v.optional(v.picklist(['unknown', 'complete'])),
});

/** Returns a schema that parses a JSON text, and validates the result with `schema`. */
export function jsonOf<Schema extends v.GenericSchema>(schema: Schema) {
  return v.pipe(v.string(), v.parseJson(), schema);
}

/**
 * Parses a JSON text and validates it with a schema. Otherwise throws a `failure` whose message starts with `what` and
 * names the first wrong field. It quotes no value: there may be passwords.
 */
export function parseMessage<Schema extends v.GenericSchema>(
  schema: Schema,
  text: string,
  what: string,
  failure = refused,
): v.InferOutput<Schema> {
  const { success, output, issues } = v.safeParse(jsonOf(schema), text);
  if (success) return output;
  const [issue] = issues;
  if (issue.type === 'parse_json') throw failure(`${what} is not complete JSON`);
  const field = v.getDotPath(issue) ?? 'JSON';
  throw failure(`${what} is not valid: ${field}: expected ${issue.expected ?? 'another value'}`);
}
