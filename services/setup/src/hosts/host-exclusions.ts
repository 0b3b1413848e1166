// P14: plans which names and keys the cluster refuses after a host has been removed or replaced.
import { X509Certificate } from 'node:crypto';
import { identitiesOf } from '@koi/lib/base/identity';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { holdersAmong } from './authority-copies.ts';
import type { Survey } from './cluster-survey.ts';
import { keysIn } from './excluded-machines.ts';
import type { Executor, Step } from './host-work.ts';

/** The releases whose electors do not store exclusions. */
const WITHOUT_EXCLUSIONS = /^0\.[34]\./;

function isOfHost(pem: string, cluster: string): boolean {
  if (pem === '') return false;
  const { identities } = identitiesOf(new X509Certificate(pem), cluster);
  return identities.some(({ role }) => role === 'runner' || role === 'elector');
}

/** Returns the keys that any copy of the CA has certified for a host of this name. */
export async function certifiedKeys(
  executor: Pick<Executor, 'issued'>,
  { via, members }: Pick<Survey, 'via' | 'members'>,
  name: string,
): Promise<readonly string[]> {
  const holders = holdersAmong(members, via.facts.trusted);
  const issued = await Promise.all(holders.map((holder) => executor.issued(holder, name)));
  return [...new Set(issued.filter((pem) => isOfHost(pem, via.config.cluster)).flatMap(keysIn))];
}

/** Returns why the cluster cannot exclude the host `name`, or undefined if it can. */
export function obstacleToExclusion({ via, members }: Survey, name: string): string | undefined {
  const needed = [via.name, ...via.config.electors.map((one) => one.name)];
  const older = members
    .filter((one) => one.name !== name && needed.includes(one.name))
    .filter(({ facts }) => WITHOUT_EXCLUSIONS.test(facts.version));
  if (older.length === 0) return undefined;
  return `koi on ${older.map((one) => one.name).join(', ')} is too old to refuse a host`;
}

/** Returns the steps that exclude these keys of a host, unless that has been done. An empty key is its name. */
export function excludeSteps(
  { via, cluster }: Survey,
  name: string,
  keys: readonly string[],
): readonly Step[] {
  return [...new Set(keys)]
    .filter((key) => !isExcluded(cluster?.exclusions ?? [], name, key))
    .map((key) => ({
      kind: 'exclude',
      host: via,
      name,
      key,
      title: `makes the cluster refuse ${key === '' ? name : `the old key ${key.slice(0, 16)} of ${name}`}`,
    }));
}
