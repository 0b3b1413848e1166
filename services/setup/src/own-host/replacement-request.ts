// The requests and answers of the hidden command `replace-ca-step`.
import * as v from 'valibot';

export const ReplacementRequest = v.variant('step', [
  v.object({
    step: v.picklist(['list-people', 'begin', 'ask-trust', 'ask-daemons', 'retire', 'end']),
  }),
  v.object({ step: v.literal('try-elector'), name: v.string(), address: v.string() }),
]);

export const ReplacementAnswer = v.object({
  /** The administrators and readers in the CA's directory. */
  people: v.optional(v.array(v.string())),
  /** Why the step has to be repeated. Absent: it is done. */
  missing: v.optional(v.string()),
});

export type ReplacementRequest = v.InferOutput<typeof ReplacementRequest>;
export type ReplacementAnswer = v.InferOutput<typeof ReplacementAnswer>;
