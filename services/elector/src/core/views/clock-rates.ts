// Warns of the hosts whose time daemon may break the protocol's assumption about the clocks' rates.
import type { ViewSource } from './view-source.ts';

export function clockRateWarnings({ options, peers }: ViewSource): readonly string[] {
  return options.electors.flatMap(({ name }) => {
    const problem = peers.conditionOf(name)?.clockProblem;
    return problem === undefined ? [] : `on ${name}, ${problem}`;
  });
}
