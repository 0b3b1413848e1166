// Decides which parts a change touches. The paths of the product come from the table "The other parts" in TESTING.md,
// so that contributors read the same list as `.ci/run --changed`.

export const TABLE_PAGE = 'docs/development/TESTING.md';

/** What a part depends on. Each path is a file or a directory, relative to the top of the checkout. */
export interface Reach {
  readonly part: string;
  /** The paths in its row of the table. */
  readonly product: readonly string[];
  /** Its test files and their harness. */
  readonly tests: readonly string[];
}

export interface Touch {
  readonly part: string;
  /** The changed files that call for it. */
  readonly files: readonly string[];
}

/** These lie next to the product's code, but are no part of it. */
const NO_PRODUCT = /\.(test|fixture)\.ts$|\/README\.md$/;

function isWithin(file: string, path: string): boolean {
  return file === path || file.startsWith(`${path}/`);
}

/** `changed` may name files that no longer exist, and has both names of a renamed file. */
export function touchedParts(
  changed: readonly string[],
  reaches: readonly Reach[],
): readonly Touch[] {
  return reaches.flatMap(({ part, product, tests }) => {
    const files = [...new Set(changed)].filter((file) =>
      (NO_PRODUCT.test(file) ? tests : [...product, ...tests]).some((path) => isWithin(file, path)),
    );
    return files.length === 0 ? [] : [{ part, files }];
  });
}

/** Returns the paths in the last column of the part's row. Throws if it has anything else, which would be ignored. */
export function pathsInTable(page: string, part: string): readonly string[] {
  const section = page.split(/^## /m).find((text) => text.startsWith('The other parts\n'));
  const row = section?.split('\n').find((line) => line.startsWith(`| \`${part}\` |`));
  const cell = row?.split('|').at(-2)?.trim() ?? '';
  if (!/^`[^`]+`(, `[^`]+`)*$/.test(cell))
    throw new Error(
      `"The other parts" in ${TABLE_PAGE} needs a row for ${part}, with only paths in backticks in its last column`,
    );
  return cell.slice(1, -1).split('`, `').flatMap(expandBraces);
}

function expandBraces(pattern: string): readonly string[] {
  const [, before, choices, after] = /^(.*?)\{([^{}]*)\}(.*)$/.exec(pattern) ?? [];
  if (choices === undefined) return [pattern];
  return choices.split(',').flatMap((choice) => expandBraces(`${before}${choice}${after}`));
}

export function describeTouches(touches: readonly Touch[]): string {
  if (touches.length === 0) return 'The change calls for the gate, and for no other part.\n';
  const lines = touches.map(({ part, files: [first, ...others] }) => {
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    return `  ${part}: because of ${first}${more}\n`;
  });
  return `The change calls for the gate, and for these parts:\n${lines.join('')}`;
}
