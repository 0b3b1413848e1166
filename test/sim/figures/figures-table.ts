// Summarizes measurements as p50, p99 and worst value, and prints them in a table.
import type { Row } from './figures-case.ts';
import type { Preset } from './figures-plan.ts';

/** Those of p50, p99 and worst that are known. */
export type Triple = Readonly<Partial<Record<(typeof QUANTILES)[number], number>>>;

const QUANTILES = ['p50', 'p99', 'worst'] as const;

/** The summary of one row. */
export interface Figure extends Row {
  readonly preset: Preset;
  /** Number of measured values. */
  readonly count: number;
  /** Number of runs without a result. */
  readonly missing: number;
  readonly measured: Triple;
}

/** Summarizes the values of one row. */
export function figureOf(
  row: Row,
  preset: Preset,
  values: readonly number[],
  missing: number,
): Figure {
  const sign = row.worst === 'most' ? 1 : -1;
  const sorted = values.toSorted((one, other) => sign * (one - other));
  const measured =
    sorted.length === 0
      ? {}
      : { p50: quantile(sorted, 0.5), p99: quantile(sorted, 0.99), worst: quantile(sorted, 1) };
  return { ...row, preset, count: values.length, missing, measured };
}

/** The value that this share of the list does not exceed. The list must be sorted, best value first, and not empty. */
export function quantile(sorted: readonly number[], share: number): number {
  const index = Math.ceil(share * sorted.length) - 1;
  return sorted[Math.max(0, index)] ?? Number.NaN;
}

const HEADINGS = ['figure', 'times', 'runs', 'p50', 'p99', 'worst'] as const;

/** Formats all figures as a table, with an explanation below each row. */
export function describeFigures(figures: readonly Figure[]): string {
  const lines = figures.map((figure) => [
    figure.name,
    figure.preset,
    String(figure.count),
    ...QUANTILES.map((name) => milliseconds(figure.measured[name])),
  ]);
  const table = [[...HEADINGS], ...lines];
  const widths = HEADINGS.map((_, column) =>
    Math.max(...table.map((cells) => cells[column]?.length ?? 0)),
  );
  const text = table.map((cells) => {
    const padded = cells.map((cell, column) => {
      const width = widths[column] ?? 0;
      return column < 2 ? cell.padEnd(width) : cell.padStart(width);
    });
    return padded.join('  ').trimEnd();
  });
  const [heading = '', ...rows] = text;
  const explained = rows.flatMap((row, index) => [row, `    ${remark(figures[index])}`]);
  return [heading, ...explained].join('\n');
}

function remark(figure: Figure | undefined): string {
  if (figure === undefined) return '';
  const missing = figure.missing === 0 ? '' : `; NO RESULT in ${figure.missing} runs`;
  return `${figure.what}${missing}`;
}

function milliseconds(value: number | undefined): string {
  if (value === undefined) return '-';
  return value < 100 ? value.toFixed(1) : value.toFixed(0);
}
