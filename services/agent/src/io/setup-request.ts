// Answers one request of koi-setup, which has started this process for it. The request is JSON on the standard input.
// The standard output has the answer, or the refusal with its hints.
import { text } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import { Failure } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type * as v from 'valibot';

/**
 * Reads koi-setup's JSON request from the standard input, validates it and passes it to `work`. Prints the answer or
 * the error as JSON, and exits the process.
 */
export async function answerSetup<Schema extends v.GenericSchema>(
  schema: Schema,
  work: (request: v.InferOutput<Schema>) => Promise<unknown>,
): Promise<void> {
  // A connection to a frozen server never closes, and would keep this process alive.
  const print = (reply: object) =>
    process.stdout.write(`${JSON.stringify(reply)}\n`, () => process.exit());
  try {
    const request = parseMessage(schema, await text(process.stdin), 'the request');
    print({ answer: await work(request) });
  } catch (error) {
    print({ error: messageOf(error), hints: error instanceof Failure ? error.hints : [] });
  }
}
