// Adds a service's systemd units to what its key `same` compares.
import type { SameSetting } from '../base/service-action.ts';
import { agentNameOf } from '../settings/agent-folders.ts';
import { fullTimerName, fullUnitName } from './unit-name.ts';

interface Settings {
  readonly agent: string;
  readonly isLocalAgent?: boolean | undefined;
  readonly variables: Readonly<Record<string, string>>;
  readonly same?: SameSetting | undefined;
}

/** Returns what is compared for a service: its key `same`, and its units. Undefined: nothing. */
export function comparedFor(settings: Settings): SameSetting | undefined {
  const namesIn = (key: string) => settings.variables[`KOI_SET_${key}`]?.split(/\s+/) ?? [];
  const named = {
    'systemd-unit': ['UNIT', 'BASE_UNIT', 'TRIGGERS'].flatMap(namesIn).map(fullUnitName),
    'systemd-timer': namesIn('UNIT').map(fullTimerName),
  }[agentNameOf(settings)];
  // systemctl would also accept a pattern. The agent reports such a name.
  const units = named?.filter((name) => /^\w[\w:.@\\-]*(?<!@)\.\w+$/.test(name)) ?? [];
  return units.length === 0 ? settings.same : { packages: [], paths: [], ...settings.same, units };
}
