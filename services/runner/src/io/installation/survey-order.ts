// What koi-runner asks koi-compare, and what it gets back. Both are serialized by V8, since they are mostly bytes.
import type { SameSetting } from '@koi/lib/base/service-action';
import type { PlacedService } from '@koi/lib/installation/managed-paths';
import type { Survey } from '@koi/lib/installation/survey';
import type { PackagedPlaces } from '@koi/lib/installation/unit-files';
import type { UnitFiles } from '@koi/lib/installation/unit-scope';
import type { Check } from '@koi/lib/protocol/service-health';

/** The manifest of a service's master. */
export interface MasterManifest {
  readonly host: string;
  readonly digest: string;
  readonly manifest: Uint8Array;
  /** The previous master, if this one differed from it when it took over, and has not changed since. Otherwise ''. */
  readonly unlikeHost: string;
}

export interface SurveyOrder {
  readonly service: string;
  readonly same: SameSetting;
  /** The host's `runner.differs`. */
  readonly differs: readonly string[];
  /** The host's services in all groups. What they manage is left out of the scope. */
  readonly neighbours: readonly PlacedService[];
  readonly earlier: Survey | undefined;
  readonly packaged: PackagedPlaces | undefined;
  /** The unit files of the last master, if they still count although `master` is undefined. */
  readonly inherited: UnitFiles | undefined;
  /** Undefined: this host is master, or has no manifest of the master. */
  readonly master: MasterManifest | undefined;
  /** Whether koi-runner has the checks for `earlier` and `master` already. */
  readonly hasChecks: boolean;
}

export type SurveyResult =
  | { readonly kind: 'unchanged' }
  | { readonly kind: 'failed'; readonly problem: string }
  | {
      readonly kind: 'surveyed';
      readonly survey: Survey;
      readonly packaged: PackagedPlaces;
      readonly inherited: UnitFiles | undefined;
      /** The checks that need no other host. */
      readonly own: readonly Check[];
      /** Undefined: the order had no manifest of the master. */
      readonly compared: readonly Check[] | undefined;
    };
