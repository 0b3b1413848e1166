// The settings of a call, and the further facts that a database needs beside its invocation.
import type { DataPoint } from '@koi/lib/protocol/in-sync-set';
import type { SettingValue } from '@koi/lib/settings/setting';
import * as v from 'valibot';
import type { Master } from '../core/facts/invocation.ts';

/** The settings by their names in agent.yaml, in camel case (`firstHost`). A setting without a value is absent. */
export type SettingValues = Readonly<Record<string, SettingValue>>;

export interface CallSettings {
  /** The service's settings, not yet validated. `settingsOf` gives them their types. */
  readonly values: SettingValues;
  /** The first line of the file in `password-file`. Empty if that cannot be read. */
  readonly password: string;
  /** The master, even if it is this host or its address is not known. */
  readonly master: Master | undefined;
  /** Only for a proxy: the services that are promoted on the master. */
  readonly masterPromoted: readonly string[];
  /** In `before-demote`: the host that will take over. Empty: the master has to step down anyway. */
  readonly successor: string;
  /** In a status: the leader waits for it to judge an order that would make this master step down (M15). */
  readonly mayStepDown: boolean;
  /** The data that the master needs (D4), with the position in koi's form. */
  readonly needed: DataPoint | undefined;
}

/** Parses a service's settings with one of the schemas in agent-settings.ts. Throws if the values do not fit it. */
export function settingsOf<Settings>(
  schema: v.GenericSchema<unknown, Settings>,
  values: unknown,
): Settings {
  const { success, output, issues } = v.safeParse(schema, values);
  if (success) return output;
  const [issue] = issues;
  const remedy = 'agent.yaml does not match this program, so reinstall koi';
  throw new Error(`the setting ${v.getDotPath(issue)} is not ${issue.expected}: ${remedy}`);
}
