// Validates the answers of a server, which koi treats as untrusted data (A2).
import * as v from 'valibot';

/** A schema that validates a server's answer and converts it to `Answer`. */
export type AnswerSchema<Answer> = v.GenericSchema<unknown, Answer>;

/**
 * Parses an answer with its schema, and throws if it does not fit. The error names only the path of the wrong field,
 * because the value may be secret.
 */
export function validated<Answer>(form: AnswerSchema<Answer>, answer: unknown): Answer {
  const { success, output, issues } = v.safeParse(form, answer);
  if (success) return output;
  throw new Error(
    `the server sent an invalid reply, such as text where koi expects a number: ${v.getDotPath(issues[0])}`,
  );
}
