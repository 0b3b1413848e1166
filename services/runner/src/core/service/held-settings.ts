// Decides which settings a running service keeps when its koi-service.yaml changes. Its scripts have to find and stop
// what they have started, so some settings wait for its restart.
import type { ScriptSettings, ServiceDefinition } from '../facts/service-definition.ts';

/** Returns the agent and script variables from a service's koi-service.yaml, or undefined if the service has none. */
export function settingsOf({ place }: ServiceDefinition): ScriptSettings | undefined {
  return place?.kind === 'directory' ? place.settings : undefined;
}

/**
 * Returns an agent's identity for comparisons: the name of a shipped agent, since an upgrade may move it, or the path
 * of a local one, since it may have the same name. Empty without an agent.
 */
export function agentOf(settings: ScriptSettings | undefined): string {
  if (settings?.isLocalAgent) return settings.agent;
  return settings?.agent.split('/').at(-1) ?? '';
}

/**
 * Returns the names of the changed settings that take effect only after a restart. `held` are the settings with which
 * the service was started, `wanted` those in its files now.
 */
export function pendingSettings(
  held: ScriptSettings,
  wanted: ScriptSettings | undefined,
): readonly string[] {
  if (agentOf(held) === '') return [];
  if (agentOf(held) !== agentOf(wanted)) return ['agent'];
  return Object.entries(wanted?.restart ?? {})
    .filter(
      ([, variable]) =>
        variable in held.variables && held.variables[variable] !== wanted?.variables[variable],
    )
    .map(([name]) => name);
}

/**
 * Returns the settings for the scripts of a running service: `wanted`, except that settings which need a restart keep
 * their values from `held`, with which it was started. If the agent has changed, all of `held` stays.
 */
export function settingsInForce(
  held: ScriptSettings,
  wanted: ScriptSettings | undefined,
): ScriptSettings {
  if (wanted === undefined || agentOf(held) !== agentOf(wanted)) return held;
  const kept = Object.values(wanted.restart ?? {});
  const old = Object.entries(held.variables).filter(([variable]) => kept.includes(variable));
  return { ...wanted, variables: { ...wanted.variables, ...Object.fromEntries(old) } };
}
