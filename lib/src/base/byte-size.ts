// Writes sizes for people.

const UNITS = ['KiB', 'MiB', 'GiB', 'TiB'];

/** Formats a size for people: "512 B", "1.5 GiB". */
export function formatBytes(bytes: bigint | number): string {
  const index = UNITS.findLastIndex((_, power) => bytes >= 1_024 ** (power + 1));
  if (index < 0) return `${bytes} B`;
  return `${(Number(bytes) / 1_024 ** (index + 1)).toFixed(1)} ${UNITS[index]}`;
}
