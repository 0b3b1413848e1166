// The API lists an outage among the warnings too. A view that shows the verdict leaves those warnings out.

/** Returns the warning about an outage on the master. */
export function outageWarning(outage: string): string {
  return `the master might not be serving its clients, because ${outage}`;
}

interface Finding {
  readonly group?: string | undefined;
  readonly details: readonly string[];
}

/** Returns the warnings that repeat none of a verdict's findings. */
export function newWarnings(
  warnings: readonly string[],
  findings: readonly Finding[] = [],
): readonly string[] {
  const repeated = findings.flatMap(({ group, details }) =>
    details.map((text) => `${group ? `group ${group}: ` : ''}${outageWarning(text)}`),
  );
  return warnings.filter((text) => !repeated.includes(text));
}
