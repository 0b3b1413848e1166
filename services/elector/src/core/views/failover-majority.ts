// Finds out whether a majority of the electors would survive the master's host.
import { planned, type Reason, reasonFrom, unplanned } from '../facts/reason.ts';
import type { ElectorView } from '../facts/view.ts';
import { majority } from '../leadership/peers.ts';
import { mainCauseAmong, stoppedHost } from './host-causes.ts';
import type { ViewSource } from './view-source.ts';

const TOO_FEW = unplanned('no-majority', 'a failover needs a third vote', {
  remedy: 'add a witness with "koi-setup add-host HOST --vote-only"',
});

/**
 * Returns a reason if no majority of the electors would survive the master's host. An elector and a runner with the
 * same name are on the same host, and die together.
 */
export function electorReasons(
  { charter, options, peers }: ViewSource,
  electors: readonly ElectorView[],
): readonly Reason[] {
  const needed = majority(options);
  const host = charter?.master;
  const left = electors.filter(
    ({ name, heard, problem }) => name !== host && heard && problem === '',
  );
  if (left.length >= needed) return [];
  const reasons = electors.flatMap(({ name, heard, problem }) => {
    if (name === host) return [`${name} is on the master's host`];
    if (!heard) return [`${name} is not responding`];
    return problem === '' ? [] : [`${name}: ${problem}`];
  });
  const count = `only ${left.length} of ${options.electors.length} electors would be left`;
  // By name, because a simulation changes the electors' ranks.
  const text = `${count}, but ${needed} are needed: ${reasons.sort().join(', and ')}`;
  const causes = electors.flatMap(({ name, heard, problem }) => {
    if (name === host || (heard && problem === '')) return [];
    if (charter?.stopped.includes(name)) return stoppedHost(name, charter);
    const need = `a failover needs the vote of ${name}`;
    if (!heard && peers.conditionOf(name)?.stopping)
      return planned('no-majority', `${need}, which was shut down`, {
        host: name,
        remedy: `start koi-elector on ${name}`,
      });
    if (heard) return unplanned('no-majority', `${need}, which is unable to vote`, { host: name });
    const remedy = `start ${name}. If it is running, check its network and its koi-elector`;
    return unplanned('no-majority', `${need}, which is not responding`, { host: name, remedy });
  });
  return [reasonFrom('no-failover', mainCauseAmong(causes) ?? TOO_FEW, text)];
}
