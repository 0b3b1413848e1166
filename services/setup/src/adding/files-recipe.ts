// The recipe for the agent `files`: the host with the live files comes first, and the others copy it.
import { formatBytes } from '@koi/lib/base/byte-size';
import { orderWarning } from '@koi/lib/services/files-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import { countOfFiles } from '../hosts/files-services.ts';
import { type AddingStep, requestStep } from './adding-work.ts';
import { type Draft, withAgent } from './service-draft.ts';
import {
  installSteps,
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';
import { orderOf } from './start-order.ts';
import { textInForce } from './typed-settings.ts';

/** A host clearly has the live files if it has so many times those of each other host. */
const CLEAR_LEAD = 2;

function contentOf({ inventory }: Target) {
  return inventory.directories ?? { missing: [], files: 0, bytes: 0 };
}

function describeContent(host: Target): string {
  const { files, bytes } = contentOf(host);
  return `${host.name} has ${countOfFiles(files)} (${formatBytes(BigInt(bytes))})`;
}

function applicationsOf({ others, group }: Draft) {
  return others.filter((one) => one.group === group && orderOf(one.written) === 'after');
}

/** Whether a host has clearly more than another, or the same, as after a new installation. */
function covers(host: Target, rival: Target): boolean {
  const [own, other] = [contentOf(host), contentOf(rival)];
  if (own.files === other.files && own.bytes === other.bytes)
    return own.missing.length <= other.missing.length;
  return own.files >= CLEAR_LEAD * other.files && own.bytes >= other.bytes;
}

function chooseFirst({
  draft,
  targets,
  promoted,
  usual,
  home,
  master,
  residents,
}: Situation): Target {
  const named = promoted ?? targets.find(({ name }) => name === draft.settings['first-host']);
  if (named !== undefined) return named;
  const preferred = contentOf(home).files > 0 ? home : usual;
  const fullest = [preferred, ...targets].find((host) =>
    targets.every((rival) => covers(host, rival)),
  );
  // If only others have files, they may be those of an application that koi does not run yet.
  const isInUse = contentOf(usual).files > 0 || fullest === usual;
  const first = applicationsOf(draft).length === 0 ? fullest : isInUse && usual;
  if (first) return first;
  throw refused(
    `koi cannot tell which host has the right files: ${targets.map(describeContent).join(', ')}`,
    residents.length === 0
      ? 'choose one with first-host=HOST. That host becomes master, ' +
          'and files that differ on the other hosts are set aside'
      : `if the application runs on the master, add first-host=${master || 'HOST'}. ` +
          'Files that differ on the other hosts are then set aside',
    ...(residents.length === 0
      ? []
      : ['otherwise make its host the master first, with `koi-admin promote`']),
  );
}

function requireDirectories(first: Target, { targets }: Situation): void {
  const [path] = first.hasService ? [] : contentOf(first).missing;
  if (path === undefined) return;
  const holders = targets.filter((host) => !contentOf(host).missing.includes(path));
  if (holders.length === 0)
    throw refused(
      `${path} does not exist on any host`,
      `correct the path, or create it on ${first.name}`,
    );
  throw refused(
    `koi would copy the files from ${first.name} to the other hosts, but ${path} exists only on ${namesOf(holders)}`,
    `copy it to ${first.name}, or name another host with first-host=HOST`,
  );
}

function choosePort({ draft: { agent, settings, others, existing }, targets }: Situation): number {
  let port = Number(textInForce(agent, settings, 'port'));
  if (existing !== undefined) return port;
  const used = [
    ...withAgent(others, agent.name).map(({ written }) =>
      Number(textInForce(agent, written, 'port')),
    ),
    ...targets.flatMap(({ inventory }) => inventory.ports),
  ];
  if ('port' in settings && used.includes(port))
    throw refused(
      `port ${port} is already in use`,
      'leave out port=, so that koi chooses a free one',
    );
  while (used.includes(port)) port += 1;
  return port;
}

function rsyncSteps(host: Target): readonly AddingStep[] {
  const missing = installSteps(host);
  if (missing.length > 0 || !host.inventory.directories?.lacksRsync) return missing;
  return [requestStep(host, { kind: 'install-rsync' }, `upgrades rsync on ${host.name}`)];
}

/** Returns the part of the `add-service` plan that is specific to directories. */
export function filesRecipe(situation: Situation): Recipe {
  const { draft, usual } = situation;
  const first = chooseFirst(situation);
  requireDirectories(first, situation);
  const port = choosePort(situation);
  const isUsualPort = `${port}` === textInForce(draft.agent, {}, 'port');
  const newcomers = newcomersOf(situation);
  const filled = newcomers.filter((host) => host !== first && contentOf(host).files > 0);
  return {
    first,
    ...(!('first-host' in draft.settings) && {
      whyFirst: `the files seem to be in use on ${first.name}, which has the most`,
      otherwise: `to use the files of ${usual.name}, and set the others aside, add first-host=${usual.name}`,
    }),
    port,
    found: { 'first-host': first.name, ...(!isUsualPort && { port: `${port}` }) },
    remarks: [
      `koi copies the files from ${first.name} to the other hosts over TCP port ${port}, ` +
        "which must be open in each host's firewall",
      ...filled.map(
        (host) =>
          `${describeContent(host)}: any that are missing or different on ${first.name} are set aside`,
      ),
      ...applicationsOf(draft).flatMap((one) => orderWarning(draft, one) ?? []),
    ],
    preparation: newcomers.flatMap(rsyncSteps),
    tried: newcomers,
    advice:
      filled.length === 0
        ? []
        : [
            `Run \`koi-setup restore-files ${draft.name} --all --dry-run\` ` +
              `to see whether koi has set any files aside on ${namesOf(filled)}.`,
          ],
  };
}
