// K1: finds the secrets in the checks of a new service, so that koi protects its file, and keeps them out of the plan
// and of command lines.
import { type CheckSecrets, secretsOfChecks } from '@koi/lib/services/check-secrets';
import type { Written } from '@koi/lib/services/host-inventory';
import { checkSetting } from '@koi/lib/settings/check-setting';
import { parseDocument } from 'yaml';

/** The argument with which `add-service-step` reads its request from the standard input. */
export const FROM_INPUT = '-';

/** Returns a service's settings without its checks, for a step that does not need them. */
export function withoutChecks({ status: _, ...settings }: Written): Written {
  return settings;
}

/** The same for the text of a koi-service.yaml. */
export function textWithoutChecks(text: string): string {
  const document = parseDocument(text, { schema: 'failsafe' });
  const checks = [
    ['status', 'master'],
    ['status', 'standby'],
  ].filter((path) => document.hasIn(path));
  for (const path of checks) document.deleteIn(path);
  return checks.length === 0 ? text : document.toString();
}

/**
 * Returns the secrets of the checks in the text of a koi-service.yaml. All of an invalid check is treated as secret.
 */
export function secretsInText(text: string): CheckSecrets {
  const document = parseDocument(text, { schema: 'failsafe' });
  const status = document.errors.length === 0 ? Object(Object(document.toJS()).status) : {};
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
