// The error with which koi refuses a configuration: it lists the problems with their places in the file.

export interface ConfigProblem {
  readonly file: string;
  /** Counted from 1; 0 if the file could not be read. */
  readonly line: number;
  readonly column: number;
  /** The full key, `timing.heartbeat` or `electors[1].address`; empty: the problem concerns the whole file. */
  readonly key: string;
  /** The mistake and the remedy. */
  readonly text: string;
}

/** Creates a problem without line and column: it concerns a whole configuration file, or a file that `key` names. */
export function problemWith(file: string, text: string, key = ''): ConfigProblem {
  return { file, line: 0, column: 0, key, text };
}

/** Formats a problem for people: `koi.yaml:12:7: timing.heartbeat: …`. */
export function describeProblem({ file, line, column, key, text }: ConfigProblem): string {
  const place = line > 0 ? `:${line}:${column}` : '';
  return `${file}${place}: ${key === '' ? '' : `${key}: `}${text}`;
}

/** The most problems that are reported for one file. The others are reported once these are repaired. */
const PROBLEMS_MAX = 100;

/** Refuses a configuration. Its message has one line per problem, in the order of the file. */
export class ConfigError extends Error {
  readonly problems: readonly ConfigProblem[];

  constructor(problems: readonly ConfigProblem[]) {
    const sorted = problems.toSorted(
      (one, other) => one.line - other.line || one.column - other.column,
    );
    const first = sorted.slice(0, PROBLEMS_MAX);
    super(first.map(describeProblem).join('\n'));
    this.name = 'ConfigError';
    this.problems = first;
  }
}
