// What a recipe gets and returns. A recipe is the part of the plan that depends on the agent.

import type { Inventory, Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Member } from '../hosts/cluster-survey.ts';
import { type AddingStep, requestStep } from './adding-work.ts';
import type { Listener } from './address-listeners.ts';
import type { Draft } from './service-draft.ts';

/** A host that is to have the service. */
export interface Target extends Member {
  readonly inventory: Inventory;
  readonly hasAgent: boolean;
  readonly hasService: boolean;
  /** Where the other hosts reach it. */
  readonly address: string;
}

export interface Situation {
  readonly draft: Draft;
  readonly targets: readonly Target[];
  /** The host that starts with the service unless another has a claim: the master, if that is possible. */
  readonly usual: Target;
  /** The host on which the service is promoted already. */
  readonly promoted: Target | undefined;
  /** Only for a virtual address: the database servers of its group, and why others could not be asked. */
  readonly listeners: readonly Listener[];
  readonly unasked: readonly string[];
  readonly maintenance: boolean;
  readonly isDryRun: boolean;
}

export interface Recipe {
  /** The host that has to be the first master. */
  readonly first?: Target | undefined;
  /** The settings that the hosts have shown. */
  readonly found?: Written;
  /** What people have to know before anything is changed. */
  readonly remarks?: readonly string[];
  /** The logins that stop working. People have to agree. */
  readonly losses?: readonly string[];
  /** After these steps the hosts are asked again. */
  readonly preparation?: readonly AddingStep[];
  /** These come before the checks. */
  readonly configuration?: readonly AddingStep[];
  /** After those steps, these hosts get the files of `source`. */
  readonly blank?: { readonly source: Target; readonly hosts: readonly Target[] };
  /** These come after the checks. */
  readonly takeover?: readonly AddingStep[];
  /** On these hosts the agent's dry run must succeed, although the service has no data. */
  readonly tried?: readonly Target[];
  readonly database?: {
    /** The hosts reach each other there. */
    readonly port: number;
    /** The hosts that have data of their own, or of a standby. */
    readonly keepers: readonly Target[];
    /** The hosts whose server is not installed yet, so that nobody can try its files. */
    readonly serverless: readonly Target[];
    /** The standbys that can compare their data with those of the first host only when koi runs its server. */
    readonly latecomers: readonly Target[];
  };
  /** How clients connect, and what else they need. */
  readonly connection?: string;
  readonly advice?: readonly string[];
}

export function newcomersOf({ targets }: Situation): readonly Target[] {
  return targets.filter(({ hasService }) => !hasService);
}

export function namesOf(hosts: readonly { readonly name: string }[]): string {
  return hosts.map(({ name }) => name).join(', ');
}

/** Installs these packages, and those that the host's inventory asks for. `version`: that of the first one. */
export function installSteps(host: Target, wanted: readonly string[] = [], version = '') {
  const { name, inventory } = host;
  const packages = [
    ...new Set([...wanted, ...(inventory.packages ?? []), ...inventory.unfinished]),
  ];
  if (packages.length === 0) return [];
  const [first, ...more] = packages;
  const list = [version === '' ? first : `${first} ${version}`, ...more].join(', ');
  if (inventory.installer === undefined)
    throw refused(`${name} lacks ${list}, and has neither apt-get nor dnf`, 'install that there');
  return [requestStep(host, { kind: 'install', packages, version }, `installs ${list} on ${name}`)];
}
