// K1: finds the secrets in the checks of a new service, so that koi protects its file, and keeps them out of the plan
// and of command lines.

import { contentIfValid, parseYaml } from '@koi/lib/config/yaml-parser';
import { type CheckSecrets, secretsOfChecks } from '@koi/lib/services/check-secrets';
import type { Written } from '@koi/lib/services/host-inventory';
import { checkSetting } from '@koi/lib/settings/check-setting';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';

/** The argument with which `add-service-step` reads its request from the standard input. */
export const FROM_INPUT = '-';

/** Returns a service's settings without its checks, for a step that does not need them. */
export function withoutChecks({ status: _, ...settings }: Written): Written {
  return settings;
}

/** The same for the text of a koi-service.yaml. */
export function textWithoutChecks(text: string): string {
  const document = parseYaml(text, SERVICE_FILE);
  const checks = [
    ['status', 'master'],
    ['status', 'standby'],
  ].filter((path) => document.hasIn(path));
  for (const path of checks) document.deleteIn(path);
  return checks.length === 0 ? text : document.toString();
}

/**
 * Returns the secrets of the checks in the text of a koi-service.yaml. All of an invalid check is treated as secret,
 * and so is all of a text that cannot be parsed.
 */
export function secretsInText(text: string): CheckSecrets {
  const content = contentIfValid(text);
  if (content === undefined) return { credentials: [text], values: [] };
  const status = Object(Object(content).status);
  const all = [status.master, status.standby].filter(Boolean).map((written): CheckSecrets => {
    const result = checkSetting['~standard'].validate(written);
    if (result instanceof Promise) throw new Error('the schema of a check does not wait');
    if (!result.issues) return secretsOfChecks({ master: result.value });
    return { credentials: [], values: [JSON.stringify(written)] };
  });
  return {
    credentials: all.flatMap(({ credentials }) => credentials),
    values: all.flatMap(({ values }) => values),
  };
}
