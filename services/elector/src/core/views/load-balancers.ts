// Finds the hosts that would not answer load balancers as master, although other hosts do. Load balancers may ask
// any elector about any host, so a host without a listener only gets a warning.
import { describeNoAnswer } from '../choice/listener-failure.ts';
import type { ViewSource } from './view-source.ts';

/** The entry of `runner.differs` by which a host has no listener on purpose. */
const MEANT = 'http';

/**
 * Returns warnings about hosts whose HTTP listener has failed, or that have none for load balancers although another
 * host does.
 */
export function listenerWarnings(source: ViewSource): readonly string[] {
  return [...failedListeners(source), ...missingListeners(source)];
}

/** Returns a warning for each failed listener, even on a witness or a passive host: Prometheus asks them all. */
function failedListeners({ roster, peers, options, now }: ViewSource): readonly string[] {
  const ofElectors = options.electors.flatMap(({ name }) => {
    const peer = peers.find(name);
    const isSilent = peer !== undefined && !peers.heard(peer, now);
    const problem = peers.conditionOf(name)?.httpProblem;
    return problem && !isSilent ? describeNoAnswer(name, problem) : [];
  });
  const ofRunners = roster
    .all()
    .filter((entry) => roster.heard(entry, now))
    .flatMap(({ name, report: { httpProblem } }) =>
      httpProblem ? `Prometheus gets no answer from ${name}: ${httpProblem}` : [],
    );
  return [...ofElectors, ...ofRunners];
}

function missingListeners({ roster, peers, options, now }: ViewSource): readonly string[] {
  const hosts = roster
    .all()
    .filter((entry) => roster.heard(entry, now))
    .filter(({ report }) => report.mode === 'active')
    .map(({ name, report }) => ({ name, report, condition: peers.conditionOf(name) }));
  const model = hosts.find(
    ({ condition }) => condition?.http === 'network' && condition.httpProblem === '',
  );
  return hosts.flatMap(({ name, report, condition }) => {
    if (condition?.httpProblem) return [];
    if (model === undefined || condition?.http === 'network') return [];
    const votes = options.electors.some((elector) => elector.name === name);
    // Nothing is known about the listener of an elector that has not sent a heartbeat yet.
    if (votes && condition === undefined) return [];
    if ([report, model.report].some(({ differs }) => differs?.includes(MEANT))) return [];
    const remedy = votes
      ? 'set http.listen in its koi.yaml and restart its koi-elector, or'
      : `point them at /hosts/${name}/primary on another host, and`;
    return `${model.name} answers load balancers, but ${name} does not: ${remedy} add ${MEANT} to its runner.differs`;
  });
}
