// The steps of a hand-back, and its description for people.
//
// In maintenance nobody is elected. Meanwhile the service leaves the services directory of each standby, and last that
// of the primary. So from that moment on no other host can become the primary. After maintenance koi stops all servers,
// and only then does systemd get them.

import type { HandBackRequest, HostService } from '@koi/lib/services/hand-back';
import { isDatabase } from '@koi/lib/settings/databases';
import type { StepOf } from '../hosts/setup-steps.ts';
import { type Departure, type DepartureChoice, releaseOf } from './departure-choice.ts';

export type HandBackWork =
  /** It is repeated while the host answers that something is missing. */
  | { readonly kind: 'request'; readonly host: string; readonly request: HandBackRequest }
  | { readonly kind: 'maintenance'; readonly isOn: boolean }
  /**
   * Moves the services out of the host's services directory. Fails if another host has been elected since the plan was
   * made.
   */
  | ({ readonly kind: 'withdraw' } & HostDepartures)
  /** Waits until koi has stopped the services on the host, and gives them to systemd. */
  | ({ readonly kind: 'release' } & HostDepartures)
  | { readonly kind: 'forget'; readonly service: string };

/** The services that one host deals with in one step. */
export interface HostDepartures {
  readonly host: string;
  readonly departures: readonly Departure[];
}

export type Step = StepOf<HandBackWork>;

const FOLLOWS_WITHIN = 120_000;

const IN_MAINTENANCE =
  'the cluster may still be in maintenance, in which case no failover is possible';

function standbysAmong(hosts: readonly string[], { handover }: Departure): readonly string[] {
  return hosts.filter((host) => host !== handover.primary);
}

function primaryAmong(hosts: readonly string[], { handover }: Departure): readonly string[] {
  return hosts.filter((host) => host === handover.primary);
}

/** Returns the names of the services that one host hands back in one step. */
export function servicesOf({ departures }: HostDepartures): string[] {
  return departures.map(({ handover }) => handover.service);
}

function listOf(share: HostDepartures): string {
  return servicesOf(share).join(', ');
}

/**
 * Groups the departing services by host. `hostsOf` selects the hosts of each service, and the hosts come in the order
 * in which it first names them.
 */
export function departuresByHost(
  departures: readonly Departure[],
  hostsOf: (departure: Departure) => readonly string[],
): readonly HostDepartures[] {
  return [...new Set(departures.flatMap(hostsOf))].map((host) => ({
    host,
    departures: departures.filter((one) => hostsOf(one).includes(host)),
  }));
}

/**
 * Returns the remaining steps of a hand-back. They withdraw the services from koi in maintenance, the primary last, and
 * then give them to systemd, the primary first.
 */
export function stepsOf({ departures, hasMaintenance }: DepartureChoice): readonly Step[] {
  const needsMaintenance = departures.some(({ installed }) => installed.length > 0);
  const shares = (hostsOf: (departure: Departure) => readonly string[]) =>
    departuresByHost(departures, hostsOf);
  const isPooler = (one: Departure) => releaseOf(one).runsOn === 'everywhere';
  return [
    ...shares(({ unreleased }) => unreleased).map(noteStep),
    ...(needsMaintenance ? [maintenance(true)] : []),
    ...shares((one) => standbysAmong(one.installed, one)).map(withdrawStep),
    ...shares((one) => primaryAmong(one.installed, one)).map(withdrawStep),
    ...(needsMaintenance || hasMaintenance ? [maintenance(false)] : []),
    // Primaries and poolers come first, since clients wait for them.
    ...shares((one) => (isPooler(one) ? one.unreleased : primaryAmong(one.unreleased, one))).map(
      releaseStep,
    ),
    ...shares((one) => (isPooler(one) ? [] : standbysAmong(one.unreleased, one))).map(releaseStep),
    ...departures.map(forgetStep),
    ...shares(({ handover }) => [handover.primary]).map(closeStep),
    ...shares(followersOf).map(awaitFollowerStep),
  ];
}

function noteStep(share: HostDepartures): Step {
  const { host, departures } = share;
  const request = { step: 'note', handovers: departures.map(({ handover }) => handover) } as const;
  return { kind: 'request', host, request, title: `prepares ${listOf(share)} on ${host}` };
}

function maintenance(isOn: boolean): Step {
  const title = isOn
    ? 'turns maintenance on'
    : 'turns maintenance off, so that koi stops the services';
  const leaves = isOn
    ? IN_MAINTENANCE
    : `${IN_MAINTENANCE}. Once maintenance is off, the services are down`;
  return { kind: 'maintenance', isOn, title, leaves };
}

function withdrawStep(share: HostDepartures): Step {
  const title = `removes ${listOf(share)} from koi's services on ${share.host}`;
  return { kind: 'withdraw', ...share, title, leaves: IN_MAINTENANCE };
}

function releaseStep(share: HostDepartures): Step {
  const { host, departures } = share;
  const started = listOf({ host, departures: departures.filter((one) => runsOn(host, one)) });
  const mayHaveUnits = (one: Departure) =>
    !runsOn(host, one) && one.handover.keepsStandbys && releaseOf(one).runsOn === 'standby-units';
  const partial = listOf({ host, departures: departures.filter(mayHaveUnits) });
  const title =
    started === ''
      ? `leaves ${listOf(share)} stopped on ${host}${partial && ', except for any units that run on standbys'}`
      : `starts ${started} on ${host} under systemd${partial && `, and any standby units of ${partial}`}`;
  return { kind: 'release', ...share, title, leaves: `${listOf(share)} may be down on ${host}` };
}

/** Whether systemd starts the service on this host. */
function runsOn(host: string, departure: Departure): boolean {
  const { primary, keepsStandbys } = departure.handover;
  return {
    nowhere: false,
    primary: host === primary,
    'standby-units': host === primary,
    'kept-standbys': host === primary || keepsStandbys,
    everywhere: true,
  }[releaseOf(departure).runsOn];
}

function forgetStep({ handover: { service } }: Departure): Step {
  return { kind: 'forget', service, title: `makes the cluster forget ${service}` };
}

function closeStep(share: HostDepartures): Step {
  const { host } = share;
  const request = { step: 'close', services: servicesOf(share) } as const;
  return {
    kind: 'request',
    host,
    request,
    title: `records on ${host} that the hand-back is complete`,
  };
}

function followersOf(departure: Departure): readonly string[] {
  const { agent, handover, unreleased } = departure;
  return handover.keepsStandbys && isDatabase(agent) ? standbysAmong(unreleased, departure) : [];
}

function awaitFollowerStep(share: HostDepartures): Step {
  const { host } = share;
  return {
    kind: 'request',
    host,
    request: { step: 'follows', services: servicesOf(share) },
    title: `waits until ${host} is replicating`,
    leaves:
      'the hand-back is complete, and the primary is accepting writes. ' +
      `Check the server's log on ${host} for the cause`,
    limit: FOLLOWS_WITHIN,
  };
}

/** Returns sentences for the user on what the hand-back does to one service on its primary and its standbys. */
export function describeDeparture(departure: Departure): readonly string[] {
  const { handover } = departure;
  const standbys = standbysAmong(handover.hosts, departure).join(', ');
  return releaseOf(departure)
    .describe({ ...handover, standbys })
    .map((sentence) => `${handover.service}: ${sentence}`);
}

/** Returns a warning for the user about a service that is not handed back, and stays with koi. */
export function describeStaying(service: HostService): string {
  const { name } = service;
  return (
    releaseOf(service).describeStaying?.(name) ??
    `koi still manages ${name}, which stops when you uninstall koi`
  );
}
