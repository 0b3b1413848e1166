// Formats the verdicts of the ordinary week.
import { INCIDENT_KINDS, type Incident, likenessOf, type Verdict } from './week-judge.ts';

/** One line for all incidents that are alike. */
function describeIncidents(label: string, incidents: readonly Incident[]): readonly string[] {
  return [...Map.groupBy(incidents, likenessOf).values()].flatMap((alike) =>
    alike.slice(0, 1).map(({ kind, host, text }) => {
      const place = host === undefined ? '' : ` on ${host}`;
      const times = alike.length > 1 ? ` (${alike.length} times)` : '';
      return `    ${label}: ${kind}${place}${times}: ${text.split('\n')[0]}`;
    }),
  );
}

export function describeVerdict(title: string, { harm, native }: Verdict): string {
  return [
    `${harm.length === 0 ? 'ok    ' : 'FAILED'} ${title}`,
    ...describeIncidents('harm', harm),
    ...describeIncidents('also in maintenance', native),
  ].join('\n');
}

export function incidentTable(verdicts: readonly Verdict[]): string {
  const row = (name: string, cells: readonly (string | number)[]) =>
    name.padEnd(16) + cells.map((cell) => `${cell}`.padStart(21)).join('');
  const columns = (['harm', 'explained', 'native'] as const).map((key) =>
    verdicts.flatMap((one) => one[key]),
  );
  const rows = INCIDENT_KINDS.map((kind) =>
    row(
      kind,
      columns.map((all) => all.filter((one) => one.kind === kind).length),
    ),
  );
  return [row('', ['harm', 'explained', 'also in maintenance']), ...rows].join('\n');
}
