// Finds out whether load balancers that ask each host would miss a new master.
import type { RuleInput } from './rule-input.ts';

/**
 * Returns why load balancers get no answer from the HTTP listener of host `name`, although the master's works.
 * Undefined if both work, if the master's does not, or if either is not configured.
 */
export function listenerFailureOf(
  name: string,
  { peers, charter, now }: RuleInput,
): string | undefined {
  if (peers === undefined) return undefined;
  const master = peers.conditionOf(charter.master ?? '');
  const own = peers.conditionOf(name);
  if (master === undefined || master.http === 'unset' || master.httpProblem !== '')
    return undefined;
  if (own === undefined || own.http === 'unset') return undefined;
  const peer = peers.find(name);
  const isSilent = peer !== undefined && !peers.heard(peer, now);
  // A silent elector is already covered by the check for too few electors. It counts here only if other hosts use its
  // listener.
  const silence = isSilent && own.http === 'network' ? 'its koi-elector is not responding' : '';
  const cause = silence || own.httpProblem;
  return cause === '' ? undefined : describeNoAnswer(name, cause);
}

/** Returns the sentence that load balancers get no answer from a host, with the cause. */
export function describeNoAnswer(host: string, cause: string): string {
  return `load balancers get no answer from ${host}: ${cause}`;
}
