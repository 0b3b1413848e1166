// Removes from the messages of PostgreSQL's programs the parts that may quote a password: statements, values and
// commands. The names of settings, files and objects stay, since the administrator needs them.

/** These lines repeat a statement, or a part of one. */
const STATEMENT = /\b(STATEMENT|QUERY|CONTEXT|LINE \d+|Command was):/;

/** A value follows each of these. */
const BEFORE_A_VALUE =
  /(near token|at or near|\bcommand(?= ")|connection string syntax:|option "[^"]*":|:(?= ")) .*/s;

export function withoutValues(text: string): string {
  const lines = text.split('\n').filter((line) => !STATEMENT.test(line));
  return lines.map((line) => line.replace(BEFORE_A_VALUE, '$1 ...')).join('\n');
}
