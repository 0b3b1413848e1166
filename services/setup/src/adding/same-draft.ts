// Decides the key `same` of a new service, from what was typed and what its first host proposes.
import type { SameSetting } from '@koi/lib/base/service-action';
import { isWithin, tidyPath } from '@koi/lib/services/file-directories';
import {
  type AgentFacts,
  type InstalledService,
  type Inventory,
  listIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';

/** The value of `same=` that declines the proposal. */
export const NO_PROPOSAL = 'none';

type Surveyed = Readonly<{ inventory: Pick<Inventory, 'same'> }>;

function sameIn(written: Written): SameSetting {
  const same = Object(written['same']);
  return { packages: listIn(same, 'packages'), paths: listIn(same, 'paths').map(tidyPath) };
}

/**
 * Returns the settings with the proposal added to the typed packages and paths. It leaves out what another service
 * compares or copies already.
 */
export function withSameKey(
  settings: Written,
  { agent, others }: Readonly<{ agent: AgentFacts; others: readonly InstalledService[] }>,
  first: Surveyed,
): Written {
  if (agent.settings.some(({ name }) => name === 'same')) return settings;
  const { same: _, ...rest } = settings;
  if (settings['same'] === NO_PROPOSAL) return rest;
  const proposal = first.inventory.same ?? { packages: [], paths: [] };
  const written = others.map((one) => one.written);
  const copied = [...written, { ...settings, agent: agent.name }]
    .filter((one) => one['agent'] === 'files')
    .flatMap((one) => listIn(one, 'directory').map(tidyPath));
  const taken = written.map(sameIn);
  const typed = sameIn(settings);
  const covered = [...copied, ...[...taken, typed].flatMap(({ paths }) => paths)];
  const paths = proposal.paths.filter((path) => !covered.some((one) => isWithin(path, one)));
  // A service needs the packages of its own paths, to tell an upgrade from a missing file.
  const named = [...(paths.length === 0 ? taken : []), typed].flatMap(({ packages }) => packages);
  const lists = Object.entries({
    packages: [...typed.packages, ...proposal.packages.filter((name) => !named.includes(name))],
    paths: [...typed.paths, ...paths],
  });
  return { ...rest, same: Object.fromEntries(lists.filter(([, list]) => list.length > 0)) };
}

/**
 * Throws if a described service has no key `same`, although its first host proposes paths in `settings`. Its file
 * reaches the hosts as it is, so READY would say nothing about its configuration.
 */
export function requireSameKey(name: string, described: Written, settings: Written): void {
  const { packages, paths } = sameIn(settings);
  if ('same' in described || paths.length === 0) return;
  throw refused(
    `the ${SERVICE_FILE} of ${name} does not say which files must be the same on all hosts, ` +
      'so koi could be READY although a standby has another configuration',
    `add the line \`same: { packages: [${packages.join(', ')}], paths: [${paths.join(', ')}] }\``,
    'or add `same: { paths: [] }` if there is nothing to compare',
  );
}

/** Whether an existing service's key `same` includes everything that was typed, as it does if a command is repeated. */
export function hasTypedSame(typed: Written, present: Written): boolean {
  if (typed['same'] === NO_PROPOSAL) return present['same'] === undefined;
  const [wanted, found] = [sameIn(typed), sameIn(present)];
  return (
    wanted.packages.every((name) => found.packages.includes(name)) &&
    wanted.paths.every((path) => found.paths.includes(path))
  );
}
