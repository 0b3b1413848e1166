// M16: adds to the view of the cluster why a service waits on its way between groups, and what to do.
import { MAIN, roleIn } from '../choice/group-charter.ts';
import { servicesInDirectory } from '../choice/move-rules.ts';
import { placeOf } from '../choice/service-homes.ts';
import type { Charter } from '../facts/charter.ts';
import { reasonFrom, textsOf, unplanned } from '../facts/reason.ts';
import type { ClusterView, GroupView } from '../facts/view.ts';

/** Returns the view in which each unfinished move is the first reason against READY of the groups concerned. */
export function withMoves(view: ClusterView, charter: Charter | undefined): ClusterView {
  if (charter === undefined || view.leader === undefined || view.maintenance) return view;
  const all = [{ ...view, name: MAIN }, ...(view.groups ?? [])];
  const waiting = new Set(all.flatMap(heardReports).flatMap(({ report }) => report.waiting ?? []));
  if (waiting.size === 0) return view;
  const moves = [...waiting].map((service) => ({
    service,
    ...describeMove(service, all, charter),
  }));
  const amend = <View extends ClusterView>(own: View, group: string): View => {
    const concerned = moves.filter(({ groups }) => groups.includes(group));
    if (concerned.length === 0) return own;
    const runs = concerned.every(({ service }) => isPromotedIn(all, service));
    const impact = runs ? (own.reasons[0]?.impact ?? 'risky-failover') : 'not-serving';
    const reasons = [
      ...concerned.map(({ service, text }) =>
        reasonFrom(impact, unplanned('service-moves', text, { service })),
      ),
      ...own.reasons,
    ];
    return {
      ...own,
      reasons,
      blocked: textsOf(reasons),
      successor: undefined,
      takeover: undefined,
    };
  };
  const groups = view.groups?.map((group) => amend(group, group.name));
  return { ...amend(view, MAIN), ...(groups && { groups }) };
}

function heardReports({ runners }: GroupView) {
  return runners.flatMap(({ name: host, state, report }) =>
    state === 'disconnected' || report === undefined ? [] : { host, report },
  );
}

function isPromotedIn(all: readonly GroupView[], service: string): boolean {
  return all
    .flatMap(heardReports)
    .some(({ report }) =>
      report.services.some((one) => one.name === service && one.state === 'promoted'),
    );
}

/** Returns a sentence about a service that waits, and the groups that it concerns. */
function describeMove(service: string, all: readonly GroupView[], charter: Charter) {
  const places = all.flatMap((group) => {
    const hosts = heardReports(group)
      .filter(({ report }) => servicesInDirectory(report).includes(service))
      .map(({ host }) => host);
    return hosts.length === 0 ? [] : { group: group.name, hosts };
  });
  const groups = places.map(({ group }) => group);
  if (places.length > 1) {
    const found = places.map(({ group, hosts }) => `${placeOf(group)} on ${hosts.join(', ')}`);
    const runs = isPromotedIn(all, service);
    const remedy = `${runs ? '' : 'it will not run anywhere until you '}put it into the same group on all hosts`;
    return { groups, text: `${service} is ${found.join(' and ')}: ${remedy}` };
  }
  const { group = MAIN, hosts = [] } = places[0] ?? {};
  const { cause, source = group } = causeOfWait(service, group, hosts, charter);
  return {
    groups: [group, source],
    text: `service ${service} will start ${placeOf(group)} when ${cause}`,
  };
}

/** Says what a service waits for that all heard hosts have in one group, and in which other group that is. */
function causeOfWait(service: string, group: string, hosts: readonly string[], charter: Charter) {
  const home = charter.homes?.find((one) => one.service === service);
  if (home === undefined) return { cause: 'the masters of all groups have reported' };
  if (home.stage === 'arriving') return { cause: 'its master has stepped down for an election' };
  if (home.stage !== 'leaving' && home.group === group)
    return { cause: 'its host has stopped it in the old group' };
  const source = home.stage === 'leaving' ? home.from : home.group;
  const { master = 'the last master', inSync } = roleIn(charter, source);
  const members = inSync.find((set) => set.service === service)?.members ?? [];
  const missing = members.filter((host) => !hosts.includes(host)).join(', ');
  if (home.stage === 'leaving' || missing === '')
    return {
      source,
      cause: `${master} has released it ${placeOf(source)}, or is confirmed to be down`,
    };
  const remedy = `move it on ${missing} too, or move it back on ${hosts.join(', ')}`;
  return { source, cause: `the hosts in sync also have it there: ${remedy}` };
}
