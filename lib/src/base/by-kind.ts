// A table with one function for each kind of input or effect: TypeScript refuses a table that lacks one.

interface Fact {
  readonly kind: string;
}

/** One function per kind. It receives the fact and the arguments `Rest`. */
export type ByKind<Facts extends Fact, Rest extends readonly unknown[] = []> = {
  readonly [Kind in Facts['kind']]: (fact: Extract<Facts, { kind: Kind }>, ...rest: Rest) => void;
};

/** Calls the table's function for `fact.kind`, with the fact and the remaining arguments. */
export function actByKind<Facts extends Fact, Rest extends readonly unknown[]>(
  table: ByKind<Facts, Rest>,
  fact: Facts,
  ...rest: Rest
): void {
  // TypeScript cannot see that the function and the fact are of the same kind.
  const functions: Readonly<Record<string, unknown>> = table;
  (functions[fact.kind] as (fact: Facts, ...rest: Rest) => void)(fact, ...rest);
}
