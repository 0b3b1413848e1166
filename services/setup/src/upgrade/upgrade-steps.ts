// The kinds of steps in the plans of a major upgrade. upgrade-interpreter.ts says what each one does.
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import type { StepOf } from '../hosts/setup-steps.ts';
import type { Side } from './upgrade-course.ts';

type Names = readonly string[];

/** These steps hand their findings to the next ones, and Ctrl-C ends the command before any of them. */
export type ConversionWork = { readonly upgrade: Upgrade } & (
  | { readonly kind: 'prepare'; readonly standbys: Names }
  | { readonly kind: 'demote'; readonly group: string }
  /** `needsStandby`: commits need a standby besides the way back. */
  | { readonly kind: 'compare'; readonly standbys: Names; readonly needsStandby: boolean }
  | { readonly kind: 'convert' }
  /** `epoch`: that of the old primary. */
  | { readonly kind: 'link'; readonly epoch: bigint }
  | { readonly kind: 'note-open'; readonly standbys: Names }
);

/** These steps need nothing but what the hosts have stored. Each host stores `upgrade` before it works. */
export type SwitchWork = { readonly upgrade: Upgrade } & (
  | {
      readonly kind: 'open';
      /** The hosts in sync that have not stored the stage yet. */
      readonly unaware: Names;
      readonly names: Names;
    }
  /** `keeper` keeps the old data, `ready` need only the new stage, and `later` still have the old version. */
  | {
      readonly kind: 'note-upgraded';
      readonly keeper: string | undefined;
      readonly ready: Names;
      readonly later: Names;
    }
  | { readonly kind: 'tend' }
  | { readonly kind: 'release'; readonly names: Names }
  /** Fails unless the primary has this version. The watchers may have promoted the other one. */
  | { readonly kind: 'require-version'; readonly side: Side }
  /** `demotes`: the new version may be the primary. */
  | { readonly kind: 'undo'; readonly names: Names; readonly demotes: boolean }
  | { readonly kind: 'note-gone-back'; readonly names: Names; readonly result: string }
  | { readonly kind: 'give-up-way-back'; readonly names: Names }
  | { readonly kind: 'bring-along'; readonly name: string }
  | { readonly kind: 'clean'; readonly names: Names }
);

export type AdoptionWork = {
  readonly names: Names;
  readonly group: string;
  readonly ungrouped: boolean;
} & (
  | { readonly kind: 'stop-services' }
  /** `identity`: what the cluster calls its database. */
  | ({ readonly kind: 'adopt'; readonly identity: string } & Pick<
      Upgrade,
      'service' | 'primary' | 'moves'
    >)
);

/** Ends the manual mode in which the command has put the group, and waits for a primary. */
export interface Serve {
  readonly kind: 'serve';
  readonly service: string;
  /** The hosts that may be promoted, the best first. None: koi chooses. */
  readonly candidates: Names;
  readonly acceptsLoss: boolean;
}

/** Starts the watchers. It fails only if one of `needed` has none. */
export interface Watching {
  readonly kind: 'watch';
  readonly upgrade: Upgrade;
  readonly acceptsLoss: boolean;
  readonly needed: Names;
}

export type UpgradeWork =
  | Watching
  | ConversionWork
  | SwitchWork
  | AdoptionWork
  | Serve
  | { readonly kind: 'await-stopped'; readonly service: string; readonly names: Names }
  | { readonly kind: 'await-ready'; readonly names: Names }
  /** Prints what `tend` has found, and then these tasks. */
  | { readonly kind: 'list-tasks'; readonly tasks: readonly string[] };

export type Step = StepOf<UpgradeWork>;

/** Returns the step that waits until these hosts are ready. */
export function untilReady(names: Names): Step {
  const title = `waits until ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} ready`;
  return { kind: 'await-ready', title, names };
}
