// Tells the administrator why an election waits for data that the hosts in sync have not reported, and what to do.
import { type DataPoint, describeLosable, type InSyncSet } from '@koi/lib/protocol/in-sync-set';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { commandFor } from '../facts/charter.ts';
import { describeRemoved, hasRemoved } from './forgotten-service.ts';
import type { RuleInput } from './rule-input.ts';
import {
  answersOf,
  highestPoint,
  hostsIn,
  isEmpty,
  isHeard,
  NO_DATA,
  type SealInput,
  type SetBack,
  serviceOf,
  setBackOf,
} from './seal-answers.ts';
import { doubtedAmong } from './unproven-standbys.ts';
import { adviceInUpgrade } from './upgrade-hold.ts';

/**
 * Explains why the `awaited` members of a set have not sealed, and what to do. `atRisk` lists all waiting services,
 * because accepting a loss would affect each of them.
 */
export function adviceOnMissingData(
  set: InSyncSet,
  awaited: readonly string[],
  atRisk: readonly string[],
  input: SealInput,
): string {
  return (
    adviceInUpgrade(set.service, awaited, input) ??
    adviceAfterRemoval(set.service, awaited, input) ??
    describeStart(set.service, awaited, input) ??
    describeLateAnswers(set.service, awaited, input) ??
    describeMissing(set, awaited, atRisk, input)
  );
}

/** D12: returns advice if the service was removed from an awaited host, or from all responding hosts. */
function adviceAfterRemoval(service: string, awaited: readonly string[], input: RuleInput) {
  const heard = input.charter.runners.filter((name) => isHeard(name, input));
  const without = heard.filter((name) => hasRemoved(input.roster.get(name), service));
  const hosts = without.filter((name) => without.length === heard.length || awaited.includes(name));
  return hosts.length === 0 ? undefined : describeRemoved(service, hosts);
}

/**
 * Describes the wait if all awaited hosts are just starting their servers, which is no reason to give up their data.
 */
function describeStart(service: string, awaited: readonly string[], input: RuleInput) {
  const isStarting = (name: string) =>
    isHeard(name, input) && serviceOf(input.roster.get(name), service)?.state === 'starting';
  if (!awaited.every(isStarting)) return undefined;
  return `${service} is waiting for ${awaited.join(' and ')}, where the server is still starting`;
}

/**
 * Describes the wait for hosts whose service runs, and has not answered the request to seal yet. A slow disk can delay
 * that for long, and the answer may end the wait without any loss.
 */
function describeLateAnswers(service: string, awaited: readonly string[], input: SealInput) {
  const late = awaited.filter((name) => {
    const found = serviceOf(input.roster.get(name), service);
    const isWorking = isHeard(name, input) && found?.state === 'started' && found.failure === '';
    return isWorking && !isEmpty(found) && found.replication?.sealed !== input.seal.number;
  });
  if (late.length === 0) return undefined;
  const hosts = late.join(' and ');
  return `${service} is waiting to hear what is on disk on ${hosts}, which takes a while if the disk is slow`;
}

/**
 * Says why the last commits may be missing on the hosts that have sealed, and what to do. The remedy that loses nothing
 * comes first.
 */
function describeMissing(
  set: InSyncSet,
  awaited: readonly string[],
  atRisk: readonly string[],
  input: SealInput,
): string {
  const { service } = set;
  const answers = answersOf(set, input);
  const setBacks = answers.flatMap((point) => setBackOf(set, point, input) ?? []);
  const isSetBack = (name: string) => setBacks.some(({ host }) => host === name);
  const doubted = doubtedAmong(hostsIn(answers), set, input).filter((name) => !isSetBack(name));
  const sentences = setBacks.map((one) => describeSetBack(service, one));
  if (doubted.length > 0) sentences.push(describeDoubted(service, doubted));
  const causes = sentences.map((sentence) => `${sentence}. `).join('');
  const others = awaited.filter((name) => !isSetBack(name) && !doubted.includes(name));
  const last = `the last ${describeLosable(set)}`;
  const order = commandFor(input.charter, 'promote --accept-loss');
  const accept = `accept the loss of data in ${atRisk.join(' and ')}: run ${order}`;
  if (others.length === 0)
    return `${causes}None of the hosts in sync has ${last}. If you cannot get them back, ${accept}`;
  const mayHaveData = others.filter((name) => !isEmpty(serviceOf(input.roster.get(name), service)));
  const copies = others.flatMap((host) => {
    const { data = NO_DATA } = serviceOf(input.roster.get(host), service) ?? {};
    // A Redis without data reports 0.0, followed by a number that only breaks ties.
    return compareServiceData(data, '0.1') < 0 ? [] : [{ host, data }];
  });
  if (mayHaveData.length === 0 && copies.length > 0) {
    const doubt = `the data on ${hostsIn(copies).join(' and ')} may lack ${last}`;
    return `${causes}${service}: ${doubt}. ${describeNewest(copies)}To continue, ${accept}`;
  }
  if (mayHaveData.length === 0) {
    const gone = `${last} may have existed only on ${others.join(' and ')}, where the data is gone`;
    return `${causes}${service}: ${gone}. If you cannot get it back, ${accept}`;
  }
  const absent = mayHaveData.filter((name) => !isHeard(name, input));
  const cure =
    absent.length > 0
      ? `bring ${absent.join(' and ')} back with koi-runner running`
      : `get ${service} running there again`;
  const wait = `${service} is waiting for ${mayHaveData.join(' and ')}: ${last} may exist only there`;
  return `${causes}${wait}. To keep them, ${cure}. If that is impossible, ${accept}`;
}

/** Says which copy has the most data, with a trailing space. Empty if there is only one copy. */
function describeNewest(copies: readonly DataPoint[]): string {
  if (copies.length < 2) return '';
  const highest = highestPoint(copies)?.data;
  const newest = hostsIn(copies.filter(({ data }) => data === highest));
  return newest.length === copies.length
    ? 'As far as koi can tell, these copies are equally new. '
    : `The copy on ${newest.join(' and ')} is the newest. `;
}

function describeDoubted(service: string, hosts: readonly string[]): string {
  const restarted = `${service} on ${hosts.join(' and ')} was restarted during or just after maintenance`;
  return `${restarted}, so it may have older data, and koi has not seen it catch up since`;
}

export function describeSetBack(service: string, { host, data, reported }: SetBack): string {
  const less = `has less data on disk (${data}) than it reported earlier (${reported})`;
  return `${service} on ${host} ${less}, perhaps because it was restored from a snapshot`;
}
