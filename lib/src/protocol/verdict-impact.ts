// The three things that the verdict BLOCKED can mean for the users of a cluster.

/** From best to worst: see `VerdictImpact` in cluster.proto. */
export const IMPACTS = ['risky-failover', 'no-failover', 'not-serving'] as const;

export type Impact = (typeof IMPACTS)[number];

/** The words that follow BLOCKED. */
export const MEANINGS: Readonly<Record<Impact, string>> = {
  'risky-failover': 'koi would attempt a failover, but its success is in doubt',
  'no-failover': 'no standby would take over if the master failed',
  'not-serving': 'OUTAGE, nobody is serving',
};

/** Sorts items by their impact, the worst first. Items with the same impact keep their order. */
export function worstFirst<Item extends { readonly impact?: Impact | undefined }>(
  items: readonly Item[],
): readonly Item[] {
  const rank = ({ impact }: Item) => (impact === undefined ? -1 : IMPACTS.indexOf(impact));
  return items.toSorted((one, other) => rank(other) - rank(one));
}
