// Tries the electors' ports before a daemon depends on them. Otherwise a firewall would look like a dead host.
import { assert } from '@koi/lib/base/assert';
import type { Duration } from '@koi/lib/base/time';
import { hostOf, readAddress } from '@koi/lib/config/config-address';
import { refused } from '@koi/lib/terminal/command-failure';
import type { PortTrial } from '../own-host/port-trial.ts';
import type { ElectorList } from './cluster-survey.ts';
import { runs } from './host-facts.ts';
import type { Requester } from './host-request.ts';
import type { PortsWork, Step } from './host-work.ts';
import { type Outcome, outcomeOfAll } from './setup-steps.ts';

const TRIAL_MAX: Duration = 6_000;

/** The shortest time for which the tests of all hosts must overlap. */
const OVERLAP_MIN: Duration = 1_000;

/** Returns the step that tests whether the hosts reach the electors' ports. */
export function portTrial(work: Omit<PortsWork, 'kind'>): Step {
  return {
    kind: 'try-ports',
    ...work,
    title: "checks that the hosts can reach the electors' port",
  };
}

function placeOf(address: string) {
  const read = readAddress(address);
  assert(typeof read !== 'string', 'koi.yaml has valid addresses');
  return { address: read.host, port: read.port };
}

/**
 * Returns for each host where it listens and connects in the test. Only connections from or to a newcomer are tried. A
 * newcomer that will vote listens in its elector's place.
 */
function trialsOf({ newcomers, members }: PortsWork, list: ElectorList) {
  const hosts = [...newcomers, ...members];
  const addressOf = (name: string) => list.find((one) => one.name === name)?.address;
  const targets = [...newcomers, ...members.filter(({ facts }) => runs(facts, 'elector'))];
  return hosts.flatMap((host) => {
    const { name, facts } = host;
    const isNew = newcomers.includes(host);
    const peers = (isNew ? targets : newcomers).flatMap((one) => {
      const address = one === host ? undefined : addressOf(one.name);
      return address === undefined ? [] : { name: one.name, ...placeOf(address) };
    });
    const listed = isNew ? addressOf(name) : undefined;
    // A router may forward the listed address to another port.
    const isKept = facts.config?.electors.some(({ address }) => address === listed);
    const own = (isKept && facts.config?.elector.listen) || listed;
    const callers = hosts.filter((one) => one !== host).map((one) => hostOf(addressOf(one.name)));
    const listener = own && callers.length > 0 ? { ...placeOf(own), callers } : undefined;
    return peers.length > 0 || listener ? { host, trial: { name, peers, listener } } : [];
  });
}

async function listOf(
  executor: Requester,
  { list, newcomers: [first] }: PortsWork,
): Promise<ElectorList> {
  if (list !== undefined || first === undefined) return list ?? [];
  const facts = await executor.facts(first);
  if (typeof facts === 'string') throw refused(facts, 'run the same command again to continue');
  return facts.config?.electors ?? [];
}

/**
 * Tests the connections to the electors' ports from and to the new hosts, on all hosts at once. The outcome is `failed`
 * if one is blocked.
 */
export async function tryPorts(executor: Requester, work: PortsWork): Promise<Outcome> {
  const trials = trialsOf(work, await listOf(executor, work));
  const attempt = async (limit: Duration): Promise<Outcome> => {
    const answers = await Promise.all(
      trials.map(({ host, trial }) =>
        executor.request({
          host,
          command: ['try-port'],
          body: { ...trial, limit } satisfies PortTrial,
        }),
      ),
    );
    return outcomeOfAll(answers);
  };
  const start = executor.clock.now();
  const outcome = await attempt(TRIAL_MAX);
  const took = Math.ceil(executor.clock.now() - start);
  // After a slow login, one host may have begun when the others had given up.
  const mayHaveMissed = took > 2 * TRIAL_MAX - OVERLAP_MIN;
  return outcome.kind === 'failed' && mayHaveMissed ? await attempt(took) : outcome;
}
