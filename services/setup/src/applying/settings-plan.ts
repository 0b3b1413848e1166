// Plans the changes to the hosts' koi.yaml: the protocol times, the watchdog, and the other settings.

import { type Cluster, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { stringify } from 'yaml';
import { namesOf } from '../adding/service-recipe.ts';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { diffOfTexts } from '../hosts/file-diff.ts';
import { requireLosslessStepDown } from '../hosts/host-readiness.ts';
import { whyOtherWatchdog } from '../hosts/host-watchdogs.ts';
import type { Daemon } from '../hosts/host-work.ts';
import {
  changedKeys,
  contentOf,
  type HostSettings,
  settingsOfText,
} from '../own-host/host-settings.ts';
import { differingKeys, resolveTimes, spellTimes } from '../own-host/wanted-times.ts';
import { CLUSTER_FILE, mayBeMaster, type WantedHost } from './cluster-file.ts';
import type { ClusterState, FoundHost } from './cluster-state.ts';
import type { Description } from './description.ts';
import { guardMajority, isUnfounded } from './host-plan.ts';
import { changing, joinPlans, masterLast, obstructed, type Plan, refusalOf } from './plan.ts';
import { withheldWebhooks, withoutWebhooks, withWebhooksOf } from './withheld-webhooks.ts';

/** Shows a change in terms of koi.yaml. The file's comments and layout are no difference, so they are left out. */
function diffOn({ name }: FoundHost, before: object, after: object) {
  const textOf = (content: object) =>
    Object.keys(content).length === 0
      ? ''
      : stringify(content, { schema: 'failsafe', lineWidth: 0 });
  return diffOfTexts(name, CONFIG_FILE, textOf(before), textOf(after));
}

/** `isResumed`: an interrupted command may have written the times, and not yet restarted the daemons. */
export function planTimes(
  { times }: Description,
  state: ClusterState,
  isResumed: boolean,
): Partial<Plan> {
  if (times === undefined) return {};
  const { hosts } = state;
  const wanted = resolveTimes(times, hosts.filter((one) => one.wanted.votes).length);
  // `init` writes the preset.
  const isNew = isUnfounded(state);
  const files = hosts.flatMap((host) => {
    const present = host.facts.config?.timing;
    if (present === undefined || differingKeys(present, wanted).length === 0) return [];
    return diffOn(host, { timing: spellTimes(present) }, { timing: spellTimes(wanted) });
  });
  if (isNew ? Object.keys(times).length === 1 : files.length === 0 && !isResumed) return {};
  const title = 'changes the timeouts on all hosts, with no failover for a few seconds';
  return changing(
    { kind: 'set-times', times },
    title,
    hosts.map(({ name }) => name),
    { files },
  );
}

export function planWatchdog(
  { watchdog: device }: Description,
  { hosts, cluster }: ClusterState,
): Partial<Plan> {
  if (device === undefined) return {};
  const differing = hosts.filter(({ name, wanted, isMember, facts }) => {
    if (wanted.isWitness) return false;
    const present = facts.config?.runner.watchdog;
    // A new host gets a watchdog if the others have one.
    if (!isMember || !cluster?.leader) return device !== false || present !== undefined;
    const isWritten =
      typeof device === 'string' ? present === device : device === (present !== undefined);
    return !isWritten || whyOtherWatchdog(cluster, name, present) !== undefined;
  });
  if (differing.length === 0) return {};
  const section = (watchdog: string | false | undefined) =>
    watchdog ? { runner: { watchdog } } : {};
  const files = differing.flatMap((host) => {
    const present = host.facts.config?.runner.watchdog;
    const wanted = device === true ? (present ?? 'the device that koi chooses') : device;
    return (wanted || undefined) === present ? [] : diffOn(host, section(present), section(wanted));
  });
  const title = device
    ? `sets up a watchdog on ${namesOf(differing)}, which resets a master that cannot stop its services in time`
    : `removes the watchdog on ${namesOf(differing)}`;
  return changing(
    { kind: 'watchdog', device },
    title,
    differing.map(({ name }) => name),
    { files },
  );
}

/** Returns the settings that a host should have, given those that it has. */
export function settingsFor(
  { keepsOthers }: Description,
  { settings }: WantedHost,
  present: HostSettings,
) {
  // Silence is never the default, so a file that says nothing about notifications does not turn them off.
  const kept = Object.entries(present).filter(([key]) => keepsOthers || key === 'notify');
  return withWebhooksOf(present, { ...Object.fromEntries(kept), ...settings });
}

/** Returns the daemons that have to restart for these keys. A reload applies all other keys. */
export function restartsFor(keys: readonly string[], { votes }: WantedHost): readonly Daemon[] {
  const has = (key: string) => keys.includes(key);
  return [
    ...(votes && (has('preempt') || has('http')) ? (['elector'] as const) : []),
    ...(has('runner.fence') || (!votes && has('http')) ? (['runner'] as const) : []),
  ];
}

/** A master that becomes passive steps down, whether or not another host can take over without a loss. */
function guardStepDown(cluster: Cluster, name: string): Partial<Plan> {
  if (cluster.verdict?.state === VerdictState.READY)
    return refusalOf(() => requireLosslessStepDown(cluster, name), `or leave ${name} active`);
  return obstructed(
    `${name} would give up its role as master, although koi is not READY`,
    'run `koi-setup status` to see why, and repair that first',
  );
}

function planHostSettings(description: Description, state: ClusterState, host: FoundHost) {
  const { hosts, cluster } = state;
  const { name, wanted: role, facts, isMember } = host;
  // A new host gets a copy of another host's file, and it is not known yet of which one.
  const model = facts.config === undefined ? hosts.find((one) => one.isMember) : host;
  const present = settingsOfText(model?.facts.configText ?? '');
  const wanted = settingsFor(description, role, present);
  const keys = changedKeys(present, wanted);
  const isCopy = !isMember && !(role.votes && isUnfounded(state));
  if (keys.length === 0 && !isCopy) return {};
  const [unknown] = withheldWebhooks(wanted);
  if (unknown !== undefined)
    return obstructed(
      `notify.${unknown} is withheld in ${CLUSTER_FILE}, but ${name} has no address for it`,
      'write file:/etc/koi/webhook there, and put the address into that file with `koi-setup notify`',
    );
  const shown = (settings: HostSettings) => contentOf(withoutWebhooks(settings));
  const lost = (cluster ? groupsIn(cluster) : []).filter(
    ({ master, group }) => master === name && !mayBeMaster(role, group),
  );
  const voters = hosts.filter((one) => one.wanted.votes).length;
  return joinPlans(
    changing(
      { kind: 'settings' },
      isMember ? `changes ${keys.join(', ')} on ${name}` : `gives ${name} its settings`,
      [name],
      {
        effect: lost.length > 0 ? 'switchover' : 'nothing',
        files: keys.length === 0 ? [] : [diffOn(host, shown(present), shown(wanted))],
      },
    ),
    cluster !== undefined && lost.length > 0 ? guardStepDown(cluster, name) : {},
    restartsFor(keys, role).includes('elector')
      ? guardMajority(cluster, voters, `the change on ${name}`)
      : {},
  );
}

export function planSettings(description: Description, state: ClusterState): Plan {
  const hosts = masterLast(state.hosts, state.cluster);
  return joinPlans(...hosts.map((host) => planHostSettings(description, state, host)));
}
