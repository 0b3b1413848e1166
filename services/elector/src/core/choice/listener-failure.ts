// Finds out whether load balancers that ask each host would miss a new master.
import type { RuleInput } from './rule-input.ts';

/** Why the listener that is set on this host does not answer, as the master's does. Undefined if nothing is wrong. */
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
  // Too few electors are a reason of their own. Only a listener for other hosts makes this one more.
  const silence = isSilent && own.http === 'network' ? 'its koi-elector is not heard' : '';
  const cause = silence || own.httpProblem;
  return cause === '' ? undefined : describeNoAnswer(name, cause);
}

export function describeNoAnswer(host: string, cause: string): string {
  return `load balancers get no answer from ${host}: ${cause}`;
}
