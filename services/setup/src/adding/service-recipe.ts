// What a recipe gets and returns. A recipe is the part of the plan that depends on the agent.

import type { Inventory, Risk, Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Member } from '../hosts/cluster-survey.ts';
import type { VolumeFacts } from '../hosts/volume-request.ts';
import { type AddingStep, requestStep } from './adding-work.ts';
import type { Listener } from './address-listeners.ts';
import type { Draft } from './service-draft.ts';

/** A host that gets the service, or has it already. */
export interface Target extends Member {
  readonly inventory: Inventory;
  readonly hasAgent: boolean;
  readonly hasService: boolean;
  /** Where the other hosts reach it. */
  readonly address: string;
}

/** What the survey has found for a volume. */
export interface VolumeSurvey {
  /** The hosts that have a copy, or will get one. */
  readonly holders: readonly Holder[];
  /** A random UUID, which is used unless an interrupted command has chosen one. */
  readonly newId: string;
  readonly isManual: boolean;
}

export interface Holder {
  readonly host: Target;
  readonly name: string;
  readonly facts: VolumeFacts;
}

/** The input of a recipe: the drafted service and the state of its hosts. */
export interface Situation {
  readonly draft: Draft;
  readonly targets: readonly Target[];
  /** The default host for the service's first start: the present master, if possible. */
  readonly usual: Target;
  /** The host that keeps an application which runs on several. Unlike `usual`, it does not spread new groups. */
  readonly home: Target;
  /** The master of the service's group. Empty: it has none. */
  readonly master: string;
  /** The names of the services that a change of that master would move. */
  readonly residents: readonly string[];
  /** The host on which the service is promoted already. */
  readonly promoted: Target | undefined;
  /** The name of the host that was chosen already: for several units together, or before koi installed a server. */
  readonly firstHost?: string;
  /** Only for a virtual address: the database servers of its group, and why others could not be asked. */
  readonly listeners: readonly Listener[];
  readonly unasked: readonly string[];
  /** Whether a service of the group waits for a restart, as after an interrupted command. */
  readonly awaitsRestart: boolean;
  /** Only for the agent `drbd`. */
  readonly volume?: VolumeSurvey | undefined;
  readonly maintenance: boolean;
  readonly isDryRun: boolean;
}

/** The part of the plan that depends on the agent. */
export interface Recipe {
  /** The host that has to be the first master. */
  readonly first?: Target | undefined;
  /** What the service has on that host, and how the user can start it elsewhere. Both are for a refusal. */
  readonly whyFirst?: string | undefined;
  readonly otherwise?: string | undefined;
  /** The settings that were found on the hosts. */
  readonly found?: Written;
  /** What the user has to know before anything is changed. */
  readonly remarks?: readonly string[];
  /** The logins that stop working. The user has to confirm them. */
  readonly losses?: readonly string[];
  /** The kinds of data that koi would destroy, and whose loss the settings do not accept yet. */
  readonly risks?: readonly Risk[];
  /** Why koi will not be READY until the user has done what `advice` says. */
  readonly unfinished?: string | undefined;
  /** Steps that install or create what is missing. Afterwards the hosts are surveyed again. */
  readonly preparation?: readonly AddingStep[];
  /** The steps that run before the checks. */
  readonly configuration?: readonly AddingStep[];
  /** The unconfigured hosts, which get the files of `source` after the steps of `configuration`. */
  readonly blank?: { readonly source: Target; readonly hosts: readonly Target[] };
  /** The steps that run after the checks, and before the service starts. */
  readonly takeover?: readonly AddingStep[];
  /** The steps that run on the other hosts once the service works on the first, and what to do if it does not. */
  readonly lateTakeover?: {
    readonly steps: readonly AddingStep[];
    readonly fallback?: string | undefined;
  };
  /** On these hosts the agent's dry run must succeed, although the service is no database. */
  readonly tried?: readonly Target[];
  /** The port on which the hosts reach each other, if the service is no database. */
  readonly port?: number;
  readonly volume?: {
    /** Whether the group has no master after `takeover`, so that the plan has to promote the first host. */
    readonly isDemoted: boolean;
    /** The steps that run once the service works on the first host. */
    readonly closing: readonly AddingStep[];
  };
  readonly database?: {
    /** The port on which the servers reach each other. */
    readonly port: number;
    /** Whether the first host's server has more than accounts. */
    readonly hasUserData: boolean;
    /** The hosts that have data of their own, or of a standby. */
    readonly keepers: readonly Target[];
    /** The hosts whose server is not installed yet, so that its configuration cannot be checked. */
    readonly serverless: readonly Target[];
    /** The standbys that can compare their data with those of the first host only when koi runs its server. */
    readonly latecomers: readonly Target[];
  };
  /** How clients connect, and what else they need. */
  readonly connection?: string;
  readonly advice?: readonly string[];
}

/** Returns the target hosts that do not have the service yet. */
export function newcomersOf({ targets }: Situation): readonly Target[] {
  return targets.filter(({ hasService }) => !hasService);
}

/** Returns the names, separated by commas. */
export function namesOf(hosts: readonly { readonly name: string }[]): string {
  return hosts.map(({ name }) => name).join(', ');
}

/**
 * Returns the step that installs the `wanted` packages and those that the host's inventory lists as missing, or no step
 * if there are none. `version`: that of the first package. Throws if the host has no known package manager.
 */
export function installSteps(host: Target, wanted: readonly string[] = [], version = '') {
  const { name, inventory } = host;
  const packages = [
    ...new Set([...wanted, ...(inventory.packages ?? []), ...inventory.unfinished]),
  ];
  if (packages.length === 0) return [];
  const [first, ...more] = packages;
  const list = [version === '' ? first : `${first} ${version}`, ...more].join(', ');
  if (inventory.installer === undefined)
    throw refused(
      `${name} needs ${list}, but koi found neither apt-get nor dnf there to install packages`,
      'install it on that host',
    );
  return [requestStep(host, { kind: 'install', packages, version }, `installs ${list} on ${name}`)];
}
